#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The runner chooses the right tests, and its lists name tests and folders that exist."""
import importlib
import pathlib
import sys
import unittest

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS), str(TESTS / "e2e"), str(TESTS / "fault")]
from runner import night, quick  # noqa: E402
from runner.choice import Choice, is_listed  # noqa: E402


def lab_tests():
    for group in ("e2e", "fault"):
        for path in (TESTS / group).glob("*_test.py"):
            for cases in unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(path.stem)):
                yield from (f"{group}/{case.id()}" for case in cases)


class ListsTest(unittest.TestCase):
    def test_entries_name_tests(self):
        names = list(lab_tests())
        entries = [*night.TESTS, *quick.ALWAYS, *(entry for area in quick.AREAS.values() for entry in area)]
        self.assertEqual([entry for entry in entries if is_listed(entry, ("e2e", "fault"))
                          and not any(is_listed(name, [entry]) for name in names)], [])

    def test_quick_names_folders(self):
        self.assertEqual([folder for folder in (*quick.AREAS, *quick.ASIDE_SOURCES) if not (TESTS.parent / folder).is_dir()], [])


class ChoiceTest(unittest.TestCase):
    def test_an_entry_ends_at_a_slash_or_a_dot(self):
        choice = Choice(("unit/ring", "e2e"), ("e2e/page_test.Browser*",))
        for name, is_chosen in (("unit/ring", True), ("unit/ring_rebuild", False), ("e2e/page_test.PageTest.test_a", True),
                                ("e2e/page_test.BrowserTest.test_a", False)):
            self.assertEqual(name in choice, is_chosen, name)

    def test_a_file_runs_if_one_of_its_tests_may(self):
        choice = Choice(("e2e/a_test.A.test_a", "fault"), ("fault/b_test", "fault/c_test.C"))
        self.assertEqual([file for file in ("e2e/a_test", "e2e/b_test", "fault/b_test", "fault/c_test") if choice.reaches(file)],
                         ["e2e/a_test", "fault/c_test"])


if __name__ == "__main__":
    unittest.main()
