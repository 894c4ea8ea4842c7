#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The budget of each BPF program: its maps, its stack and its frames. Run this file to see the table.

The kernel allows 64 maps, 512 bytes and 8 frames. The budget is lower, so that the next feature finds room. The stack is
added up as Linux 6.1 does: each frame of a chain of calls in steps of 32 bytes. Newer kernels go in steps of 16 and take what
6.1 refuses. They also take loops that close without a jump, which 6.1 refuses as a "back-edge".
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
Needs = collections.namedtuple("Needs", "maps stack frames")
BUDGET = Needs(maps=48, stack=448, frames=7)
STEP = 32

# linux/bpf.h: classes and operations of instructions, and a call of the program's own function.
LD, LDX, ST, STX, ALU64, MOV, ADD, REGISTER = 0x00, 0x01, 0x02, 0x03, 0x07, 0xb0, 0x00, 0x08
CALL, OWN_FUNCTION, FRAME = 0x85, 1, 10
JUMPS, GOTO, EXIT = (0x05, 0x06), 0x05, 0x95
SYMBOLS, RELOCATIONS, FUNCTION, GLOBAL = 2, 9, 2, 1  # of ELF

Section = collections.namedtuple("Section", "name kind flags address offset size link info align entry")
Symbol = collections.namedtuple("Symbol", "name info other section value size")


class Object:
    """An ELF file's functions. calls: {function: {functions}}; frames: {function: bytes}; maps: {function: {maps}}"""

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
        self._titles = [self._text(self._sections[names].offset + section.name) for section in self._sections]
        self.programs = [self._name(symbol) for symbol in self._functions.values() if self._titles[symbol.section] != ".text"]
        self.frames, self.calls, self.maps = {}, {}, {}
        for symbol in self._functions.values():
            self._read(symbol)

    def _text(self, start):
        return self._data[start:self._data.index(0, start)].decode()

    def _name(self, symbol):
        return self._text(self._names + symbol.name)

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
        section, lowest, calls, maps = self._sections[function.section], 0, set(), set()
        known = {FRAME: 0}  # registers that point into the frame, and where
        for at in range(function.value, function.value + function.size, 8):
            code, registers, offset, value = struct.unpack_from("<BBhi", self._data, section.offset + at)
            target, source, kind = registers & 15, registers >> 4, code & 7
            if code == CALL:
                if source == OWN_FUNCTION:
                    calls.add(self._called(function.section, at, value))
                known = {register: place for register, place in known.items() if register > 5}
            elif symbol := self._moved.get((function.section, at)):  # a section of variables is one map
                maps.add(self._name(symbol) if self._titles[symbol.section] == ".maps" else self._titles[symbol.section])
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
        self.frames[name], self.calls[name], self.maps[name] = -lowest, calls, maps - {".text"}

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

    def reached_maps(self, name):
        return self.maps[name].union(*map(self.reached_maps, self.calls[name]))

    def needs(self, program):
        """libbpf binds .rodata to each program, also to one that reads no constant."""
        maps = self.reached_maps(program) | ({".rodata"} & set(self._titles))
        return Needs(len(maps), self.deepest(program)[0], len(self.longest(program)))

    def excess(self, program, budget):
        """A line for each part of the budget that the program exceeds."""
        details = (" ".join(sorted(self.reached_maps(program))), " > ".join(self.deepest(program)[1]),
                   " > ".join(self.longest(program)))
        return [f"{program}: {part} {needed} of {allowed}: {detail}"
                for part, needed, allowed, detail in zip(Needs._fields, self.needs(program), budget, details) if needed > allowed]

    def strong_functions(self):
        """The global functions that are not weak. The compiler knows more about their calls than the verifier does."""
        return [self._name(symbol) for symbol in self._functions.values()
                if symbol.info >> 4 == GLOBAL and self._titles[symbol.section] == ".text"]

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


class BudgetTest(unittest.TestCase):
    maxDiff = None

    def test_programs_fit(self):
        objects = sorted((BUILD / "bpf").glob("*.bpf.o"))
        self.assertTrue(objects, f"{BUILD}/bpf has no objects: build first")
        print(f"\n{'OBJECT':16}{'PROGRAM':24}MAPS STACK FRAMES")
        for path in objects:
            found = Object(path.read_bytes())
            for program in found.programs:
                print("{:16}{:24}{:4}{:6}{:7}".format(path.name.removesuffix(".bpf.o"), program, *found.needs(program)))
            with self.subTest(object=path.name):
                self.assertEqual(bool(found.programs), path.name != "maps.bpf.o")
                self.assertEqual([line for program in found.programs for line in found.excess(program, BUDGET)], [])
                self.assertEqual(found.refused_loops(), [], "the compiler enters this loop in its middle: rephrase it")
                if path.name != "probe.bpf.o":  # its function is only there to be replaced
                    self.assertEqual(found.strong_functions(), [], "declare these with lb_global")
        print("{:40}{:4}{:6}{:7}".format("budget", *BUDGET))

    def test_socket_hooks_use_no_scratch_space(self):
        """A packet can interrupt them, and would overwrite it."""
        found = Object((BUILD / "bpf/socket.bpf.o").read_bytes())
        self.assertIn("fl_config", found.reached_maps("fl_connect4"))
        self.assertEqual([program for program in found.programs if "fl_cpu" in found.reached_maps(program)], [])


# Frames of known sizes: a top that calls another object's section, which calls a static function beside it.
# The top and the leaf share one map, and the leaf has another.
SOURCE = """
static int (*use)(const char *, unsigned int) = (void *)6;
__attribute__((section(".maps"))) char shared[8], own[8], unused[8];
static __attribute__((noinline)) int leaf(int n)
{{ char room[{leaf}]; room[0] = n; return use(room, {leaf}) + use(shared, 0) + use(own, 0); }}
__attribute__((noinline)) int middle(int n) {{ char room[{middle}]; room[0] = n; return use(room, {middle}) + leaf(n); }}
__attribute__((section("xdp"))) int top(int *n)
{{ char room[{top}]; room[0] = *n; return use(room, {top}) + middle(*n) + use(shared, 0); }}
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
        self.assertEqual(found.programs, ["top"])
        self.assertEqual(found.strong_functions(), ["middle"])
        self.assertEqual(found.excess("top", Needs(maps=2, stack=512, frames=3)), [])
        self.assertEqual(found.excess("top", Needs(maps=1, stack=512, frames=2)),
                         ["top: maps 2 of 1: own shared", "top: frames 3 of 2: top > middle > leaf"])

    def test_overflow_by_steps(self):
        """504 bytes, as newer kernels take them; 544 for 6.1."""
        found = self.compiled(top=264, middle=144, leaf=96)
        self.assertEqual(found.excess("top", Needs(2, 512, 3)), ["top: stack 544 of 512: top 264 > middle 144 > leaf 96"])

    def test_loops(self):
        add, unequal = (ALU64 | ADD, 0), 0x55
        self.assertFalse(has_refused_loop([add, add, (unequal, -3), (EXIT, 0)]))
        self.assertTrue(has_refused_loop([(GOTO, 1), add, add, (unequal, -3), (EXIT, 0)]))

    def test_overflow_below(self):
        found = self.compiled(top=8, middle=264, leaf=264)
        self.assertEqual(found.needs("top").stack, 32 + 288 + 288)


if __name__ == "__main__":
    sys.exit(unittest.main())
