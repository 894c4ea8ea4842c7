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

Record = tuple[int, ...]

FUNC_INFO = struct.Struct("<2I")  # the instruction's offset, and the type
LINE_INFO = struct.Struct("<4I")  # the instruction's offset, the file, the source text, and line_col
TABLE_HEADER = struct.Struct("<2I")  # the section's name, and the number of records
LINES_LENGTH_AT = 20  # line_info_len in the header of .BTF.ext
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


def read_tables(elf: bytearray, at: int, length: int, record: struct.Struct) -> dict[int, list[Record]]:
    """A part of .BTF.ext: the records of each section, by the offset of its name. The kernel's btf.rst has the format."""
    end = at + length
    if struct.unpack_from("<I", elf, at) != (record.size,):
        sys.exit("skeleton.py: .BTF.ext has records of an unknown size")
    at += 4
    tables = {}
    while at < end:
        name, count = TABLE_HEADER.unpack_from(elf, at)
        at += TABLE_HEADER.size
        tables[name] = list(record.iter_unpack(elf[at:at + count * record.size]))
        at += count * record.size
    return tables


def shorten(lines: list[Record], functions: list[Record]) -> list[Record]:
    """
    A record holds until the next one, so only a new line needs one. Line 0 is none: clang gives it to code that serves
    several lines. The kernel also wants a record at the start of each function.
    The records have no source text (meson.build). Linux 6.1 prints only that, so each gets its file's name in its place.
    """
    starts = {offset for offset, _ in functions}
    kept: list[Record] = []
    for offset, file, _, position in lines:
        line = position & ~COLUMN_MASK
        place = (file, file, line)
        if offset in starts or (line != 0 and place != kept[-1][1:]):
            kept.append((offset, *place))
    return kept


def shorten_line_info(elf: bytearray) -> list[tuple[int, int]]:
    """In place. Returns (offset, count) of each section's records."""
    if b".BTF.ext\0" not in elf:  # it has no program
        return [(0, 0)]
    start = section_at(elf, b".BTF.ext")
    header_size, functions_at, functions_length, lines_at, lines_length = struct.unpack_from("<4x5I", elf, start)
    body = start + header_size
    functions = read_tables(elf, body + functions_at, functions_length, FUNC_INFO)
    first = body + lines_at
    shorter, runs = struct.pack("<I", LINE_INFO.size), []
    for name, lines in read_tables(elf, first, lines_length, LINE_INFO).items():
        kept = shorten(lines, functions[name])
        shorter += TABLE_HEADER.pack(name, len(kept))
        runs.append((first + len(shorter), len(kept)))
        shorter += b"".join(LINE_INFO.pack(*line) for line in kept)
    elf[first:first + lines_length] = shorter.ljust(lines_length, b"\0")
    struct.pack_into("<I", elf, start + LINES_LENGTH_AT, len(shorter))
    return runs


def pack(elf: bytearray) -> bytes:
    first, count = max(shorten_line_info(elf), key=lambda run: run[1])
    previous = 0
    for at in range(first, first + count * LINE_INFO.size, LINE_INFO.size):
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
