#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Prints bpftool's skeleton of a BPF object, with the object stripped and compressed as packed.h describes.

    skeleton.py BPFTOOL LLVM_STRIP OBJECT NAME
"""
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import zlib

LINE_INFO_BYTES = 16
COLUMN_MASK = 0x3ff  # of line_col. The verifier prints no columns, and they compress badly
BYTES_PER_ROW = 32


def strip(program: str, path: str) -> bytearray:
    """Without DWARF, jump labels and the relocations that libbpf ignores. BTF and line info stay."""
    with tempfile.TemporaryDirectory() as folder:
        stripped = pathlib.Path(folder) / "stripped.o"
        subprocess.run([program, "--strip-debug", "--remove-section=.rel.BTF.ext", "--remove-section=.llvm_addrsig",
                        "--wildcard", "--strip-symbol=LBB*", path, "-o", stripped], check=True)
        return bytearray(stripped.read_bytes())


def section_at(elf: bytearray, wanted: bytes) -> int:
    table, = struct.unpack_from("<Q", elf, 0x28)
    size, count, names = struct.unpack_from("<HHH", elf, 0x3a)
    sections: list[tuple[int, ...]] = [struct.unpack_from("<I20xQ", elf, table + size * i) for i in range(count)]
    return next(offset for name, offset in sections if elf.startswith(wanted + b"\0", sections[names][1] + name))


def line_runs(elf: bytearray) -> list[tuple[int, int]]:
    """(offset, count) of the line info of each section. The kernel's btf.rst has the format."""
    if b".BTF.ext\0" not in elf:  # it has no program
        return [(0, 0)]
    start = section_at(elf, b".BTF.ext")
    header_size, offset, length = struct.unpack_from("<4xI8xII", elf, start)
    at = start + header_size + offset
    end, runs = at + length, []
    if struct.unpack_from("<I", elf, at) != (LINE_INFO_BYTES,):
        sys.exit("skeleton.py: the line info has records of an unknown size")
    at += 4
    while at < end:
        count, = struct.unpack_from("<4xI", elf, at)
        runs.append((at + 8, count))
        at += 8 + count * LINE_INFO_BYTES
    return runs


def name_files(elf: bytearray, first: int, count: int) -> None:
    """The records have no source text (meson.build). Linux 6.1 prints only that, so each gets its file's name in its place."""
    for at in range(first, first + count * LINE_INFO_BYTES, LINE_INFO_BYTES):
        file, _, position = struct.unpack_from("<3I", elf, at + 4)
        struct.pack_into("<3I", elf, at + 4, file, file, position & ~COLUMN_MASK)


def pack(elf: bytearray) -> bytes:
    runs = line_runs(elf)
    for run in runs:
        name_files(elf, *run)
    first, count = max(runs, key=lambda run: run[1])
    previous = 0
    for at in range(first, first + count * LINE_INFO_BYTES, LINE_INFO_BYTES):
        offset, = struct.unpack_from("<I", elf, at)
        struct.pack_into("<I", elf, at, (offset - previous) % 2**32)
        previous = offset
    return struct.pack("<III", len(elf), first, count) + zlib.compress(elf, 9)


def replace(text: str, pattern: str, new: str) -> str:
    text, count = re.subn(pattern, lambda _: new, text, flags=re.DOTALL)
    if count != 1:
        sys.exit(f"skeleton.py: bpftool's skeleton has {count} matches of {pattern}, not one")
    return text


def main(bpftool: str, llvm_strip: str, path: str, name: str) -> None:
    packed = pack(strip(llvm_strip, path))
    rows = "\n".join('"\\x' + packed[at:at + BYTES_PER_ROW].hex(" ").replace(" ", "\\x") + '"'
                     for at in range(0, len(packed), BYTES_PER_ROW))
    text = subprocess.check_output([bpftool, "gen", "skeleton", path, "name", name], text=True)
    text = replace(text, r"#include <bpf/libbpf.h>", '#include "bpf/packed.h"')
    text = replace(text, r"bpf_object__open_skeleton\(", "packed_open_skeleton(")
    body = f"""{name}__elf_bytes(size_t *sz)
{{
\tstatic const char bytes[] __attribute__((section("fl_packed"))) =
{rows};

\t*sz = {len(packed)};
\treturn bytes;
}}
"""
    print(replace(text, name + r"__elf_bytes\(size_t \*sz\)\n\{\n.*?\n\}\n", body), end="")


if __name__ == "__main__":
    main(*sys.argv[1:])
