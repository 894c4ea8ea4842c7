#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
No assert() of the product has a side effect, because a build with -DNDEBUG would lose it.
"""
import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
FOLDERS = ("lbtables", "bpf", "dataplane", "raft", "control", "agent", "perf")
# The functions that an assertion may call. Add one only if it changes nothing.
PURE = set("""
    SSL_is_init_finished at cluster_ca_rotates inflights_full is_among is_empty is_id link_queue_size list_is_empty memcmp
    raft_log_last raft_members_valid sizeof strcmp strlen words_for
""".split())

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'""", re.DOTALL)
CHANGE = re.compile(r"\+\+|--|<<=|>>=|(?<![=!<>])=(?!=)")
CALL = re.compile(r"(\w+)\s*\(")


def assertions(source):
    """Yields (line, condition)."""
    code = COMMENT_OR_LITERAL.sub(lambda match: "\n" * match[0].count("\n"), source)
    for match in re.finditer(r"\bassert\s*\(", code):
        end, depth = match.end(), 1
        while depth:
            depth += {"(": 1, ")": -1}.get(code[end], 0)
            end += 1
        yield code.count("\n", 0, match.start()) + 1, code[match.end():end - 1]


def side_effects(source):
    """Yields (line, the operator or function)."""
    for line, condition in assertions(source):
        for effect in CHANGE.findall(condition) + [name for name in CALL.findall(condition) if name not in PURE]:
            yield line, effect


class AssertsTest(unittest.TestCase):
    def test_product_has_no_side_effect_in_assert(self):
        paths = [path for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*.[ch]"))]
        self.assertTrue(paths)
        self.assertEqual([f"{path.relative_to(ROOT)}:{line}: {effect} in assert(); move it out, or list a pure function in PURE"
                          for path in paths for line, effect in side_effects(path.read_text())], [])


class SelfTest(unittest.TestCase):
    def test_side_effects_are_found(self):
        for condition, effect in (("!setns(\nhome, 0)", "setns"), ("i++ < n", "++"), ("--n", "--"), ("(a = b)", "="),
                                  ("a |= 1", "="), ("a <<= 1", "<<="), ("strlen(next(a))", "next")):
            with self.subTest(condition=condition):
                self.assertEqual(list(side_effects(f"/*\n*/ assert({condition});")), [(2, effect)])

    def test_pure_conditions_pass(self):
        for source in ("assert(a == b && c != d && e <= f && g >= strlen(h));", 'assert(!"f(x) = (");', "assert(c != ')');",
                       "/* assert(f()) */", "_Static_assert(f(1), 0);", "assert(a); f(a++);"):
            with self.subTest(source=source):
                self.assertEqual(list(side_effects(source)), [])


if __name__ == "__main__":
    sys.exit(unittest.main())
