#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""bpf/skeleton.py drops records of the line info. The verifier must still name the line that clang gave to each instruction."""
import bisect
import os
import pathlib
import struct
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "bpf"))
import skeleton  # noqa: E402

BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
COLUMN_BITS = 10


def tables(elf):
    """The func info and the line info."""
    start = skeleton.section_at(elf, b".BTF.ext")
    header_size, functions_at, functions_length, lines_at, lines_length = struct.unpack_from("<4x5I", elf, start)
    return (skeleton.read_tables(elf, start + header_size + functions_at, functions_length, skeleton.FUNC_INFO),
            skeleton.read_tables(elf, start + header_size + lines_at, lines_length, skeleton.LINE_INFO))


def place(record):
    _, file, _, position = record
    return file, position >> COLUMN_BITS


class LineInfoTest(unittest.TestCase):
    def test_each_instruction_keeps_its_line(self):
        elf = bytearray((BUILD / "bpf/tc.bpf.o").read_bytes())
        functions, before = tables(elf)
        skeleton.shorten_line_info(elf)
        _, after = tables(elf)

        self.assertEqual(before.keys(), after.keys())
        self.assertLess(sum(map(len, after.values())), sum(map(len, before.values())))
        for section, records in before.items():
            offsets = [record[0] for record in after[section]]
            self.assertLessEqual({offset for offset, _ in functions[section]}, set(offsets), "each function starts with a record")
            for record in records:
                if place(record)[1] != 0:
                    in_force = after[section][bisect.bisect_right(offsets, record[0]) - 1]
                    self.assertEqual(place(in_force), place(record))


if __name__ == "__main__":
    unittest.main()
