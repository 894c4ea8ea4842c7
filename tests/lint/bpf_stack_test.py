#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The stack of the BPF programs as Linux 6.1 adds it up: each frame of a chain of calls in steps of 32 bytes, 512 in all.
Newer kernels, those of developers' machines among them, go in steps of 16 and take what 6.1 refuses.
They also take loops that close without a jump, which 6.1 refuses as a "back-edge".
"""
import collections
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
STACK_MAX, STEP, FRAMES_MAX = 512, 32, 8

# linux/bpf.h: classes and operations of instructions, and a call of the program's own function.
LD, LDX, ST, STX, ALU64, MOV, ADD, REGISTER = 0x00, 0x01, 0x02, 0x03, 0x07, 0xb0, 0x00, 0x08
CALL, OWN_FUNCTION, FRAME = 0x85, 1, 10
JUMPS, GOTO, EXIT = (0x05, 0x06), 0x05, 0x95
SYMBOLS, RELOCATIONS, FUNCTION = 2, 9, 2  # of ELF

Section = collections.namedtuple("Section", "name kind flags address offset size link info align entry")
Symbol = collections.namedtuple("Symbol", "name info other section value size")


class Object:
    """An ELF file's functions. calls: {function: {functions}}; frames: {function: bytes}"""

    def __init__(self, data):
        self._data = data
        at, = struct.unpack_from("<Q", data, 40)
        size, count, names = struct.unpack_from("<HHH", data, 58)
        self._sections = [Section(*struct.unpack_from("<IIQQQQIIQQ", data, at + size * i)) for i in range(count)]
        table = next(section for section in self._sections if section.kind == SYMBOLS)
        self._symbols = [Symbol(*struct.unpack_from("<IBBHQQ", data, table.offset + at))
                         for at in range(0, table.size, 24)]
        self._names = self._sections[table.link].offset
        self._functions = {(symbol.section, symbol.value): symbol for symbol in self._symbols
                           if symbol.info & 15 == FUNCTION}
        self._moved = self._relocations()
        self.frames, self.calls = {}, {}
        for symbol in self._functions.values():
            self._read(symbol)

    def _name(self, symbol):
        start = self._names + symbol.name
        return self._data[start:self._data.index(0, start)].decode()

    def _relocations(self):
        """{(section, offset): symbol}"""
        found = {}
        for section in self._sections:
            for at in range(0, section.size if section.kind == RELOCATIONS else 0, 16):
                offset, info = struct.unpack_from("<QQ", self._data, section.offset + at)
                found[section.info, offset] = self._symbols[info >> 32]
        return found

    def _read(self, function):
        """Follows copies of the frame pointer through the instructions, as they are written."""
        section, lowest, calls = self._sections[function.section], 0, set()
        known = {FRAME: 0}  # registers that point into the frame, and where
        for at in range(function.value, function.value + function.size, 8):
            code, registers, offset, value = struct.unpack_from("<BBhi", self._data, section.offset + at)
            target, source, kind = registers & 15, registers >> 4, code & 7
            if code == CALL:
                if source == OWN_FUNCTION:
                    calls.add(self._called(function.section, at, value))
                known = {register: place for register, place in known.items() if register > 5}
            elif kind in (ST, STX) and target in known:
                lowest = min(lowest, known[target] + offset)
            elif kind == LDX and source in known:
                lowest = min(lowest, known[source] + offset)
            if code == ALU64 | MOV | REGISTER and source in known:
                known[target] = known[source]
            elif code == ALU64 | ADD and target in known:
                known[target] += value
                lowest = min(lowest, known[target])
            elif kind not in (ST, STX, 5, 6) and target != FRAME:  # not a store, not a jump: it writes target
                known.pop(target, None)
        name = self._name(function)
        self.frames[name], self.calls[name] = -lowest, calls

    def _called(self, section, at, value):
        symbol = self._moved.get((section, at))
        if symbol is None:
            place = section, at + 8 * (value + 1)
        elif symbol.info & 15 == FUNCTION:
            return self._name(symbol)
        else:  # a section
            place = symbol.section, symbol.value + 8 * (value + 1)
        return self._name(self._functions[place])

    def deepest(self, name):
        """(bytes, ["FUNCTION FRAME", ...]) of the chain of calls from a function on that needs most."""
        below = max((self.deepest(called) for called in self.calls[name]), default=(0, []))
        frame = max(self.frames[name], 1)
        return (frame + STEP - 1) // STEP * STEP + below[0], [f"{name} {self.frames[name]}", *below[1]]

    def longest(self, name):
        """The functions of the longest chain of calls from a function on."""
        return [name, *max((self.longest(called) for called in self.calls[name]), key=len, default=[])]

    def too_deep(self):
        chains = [self.deepest(name) for name in self.frames]
        return [f"{size} bytes: {' > '.join(chain)}" for size, chain in chains if size > STACK_MAX]

    def refused_loops(self):
        """The functions that have one."""
        return [self._name(symbol) for symbol in self._functions.values() if has_refused_loop(
            [struct.unpack_from("<Bxh", self._data, self._sections[symbol.section].offset + at)
             for at in range(symbol.value, symbol.value + symbol.size, 8)])]


def has_refused_loop(instructions):
    """As 6.1's check_cfg: depth first, the next instruction before a jump's target. instructions: [(code, offset)]"""
    path, on_path, seen = [0], {0}, {0}
    while path:
        at = path[-1]
        code, offset = instructions[at]
        jumps = code & 7 in JUMPS and code not in (CALL, EXIT)
        following = ([] if code in (EXIT, GOTO) else [at + 1]) + ([at + 1 + offset] if jumps else [])
        if new := [place for place in following if place not in seen]:
            path.append(new[0])
            on_path.add(new[0])
            seen.add(new[0])
        elif not jumps and on_path.intersection(following):
            return True
        else:
            on_path.remove(path.pop())
    return False


class StackTest(unittest.TestCase):
    def test_programs_fit(self):
        objects = sorted((BUILD / "bpf").glob("*.bpf.o"))
        self.assertTrue(objects, f"{BUILD}/bpf has no objects: build first")
        for path in objects:
            with self.subTest(object=path.name):
                found = Object(path.read_bytes())
                self.assertEqual(found.too_deep(), [])
                self.assertEqual([chain for chain in map(found.longest, found.frames) if len(chain) > FRAMES_MAX], [])
                self.assertEqual(found.refused_loops(), [], "the compiler enters this loop in its middle: rephrase it")


# Frames of known sizes: a top that calls another object's section, which calls a static function beside it.
SOURCE = """
static int (*use)(const char *, unsigned int) = (void *)6;
static __attribute__((noinline)) int leaf(int n) {{ char room[{leaf}]; room[0] = n; return use(room, {leaf}); }}
__attribute__((noinline)) int middle(int n) {{ char room[{middle}]; room[0] = n; return use(room, {middle}) + leaf(n); }}
__attribute__((section("xdp"))) int top(int *n)
{{ char room[{top}]; room[0] = *n; return use(room, {top}) + middle(*n); }}
"""


class SelfTest(unittest.TestCase):
    """That it sees an overflow."""

    def compiled(self, **frames):
        compiler = next(filter(shutil.which, ("clang-16", "clang-19", "clang")))
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / "frames.o"
            subprocess.run([compiler, "-target", "bpf", "-mcpu=v3", "-O2", "-x", "c", "-", "-c", "-o", path],
                           input=SOURCE.format(**frames).encode(), check=True)
            return Object(path.read_bytes())

    def test_full_stack(self):
        found = self.compiled(top=256, middle=160, leaf=96)
        self.assertEqual(found.deepest("top"), (512, ["top 256", "middle 160", "leaf 96"]))
        self.assertEqual(found.too_deep(), [])
        self.assertEqual(found.longest("top"), ["top", "middle", "leaf"])

    def test_overflow_by_steps(self):
        """504 bytes, as newer kernels take them; 544 for 6.1."""
        found = self.compiled(top=264, middle=144, leaf=96)
        self.assertEqual(found.too_deep(), ["544 bytes: top 264 > middle 144 > leaf 96"])

    def test_loops(self):
        add, unequal = (ALU64 | ADD, 0), 0x55
        self.assertFalse(has_refused_loop([add, add, (unequal, -3), (EXIT, 0)]))
        self.assertTrue(has_refused_loop([(GOTO, 1), add, add, (unequal, -3), (EXIT, 0)]))

    def test_overflow_below(self):
        found = self.compiled(top=8, middle=264, leaf=264)
        self.assertEqual(len(found.too_deep()), 2, found.too_deep())


if __name__ == "__main__":
    sys.exit(unittest.main())
