#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The test of pairs (tests/pairs/README.md) against the schema and docs/features.md, without a lab."""
import os
import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests"))
from lab.mesh_reference import SCHEMA  # noqa: E402
from pairs import cover, features, rules  # noqa: E402
from pairs.keys import KEYS  # noqa: E402

DEFINITIONS = SCHEMA["definitions"]
PREFIXES = {"service": "", "port": "port.", "server": "server."}


class PairsLintTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.array = cover.make(int(os.environ.get("FL_SEED", 1)))
        cls.expected = {(row.key, partner): row.expected for row in cls.array.rows for partner in row.partners}

    def test_each_key_has_a_probe(self):
        listed = {prefix + key for name, prefix in PREFIXES.items() for key in DEFINITIONS[name]["properties"]}
        probed = {row.key.partition("=")[0] for row in self.array.rows if row.expected == cover.WORKS}
        self.assertEqual(listed | {"server.name"}, probed, "give each key a probe in tests/pairs/keys.py")

    def test_each_way_of_forwarding_is_a_circumstance(self):
        self.assertCountEqual(DEFINITIONS["service"]["properties"]["forward"]["enum"], rules.FORWARDS)

    def test_the_rules_name_only_facts(self):
        self.assertEqual(rules.named_facts() - {*KEYS, *rules.CIRCUMSTANCES}, set())

    def test_each_pair_has_a_row_or_a_reason(self):
        required = [(key, partner) for key in KEYS for partner in cover.partners_of(key)]
        self.assertCountEqual([*self.expected, *self.array.unobservable], required)

    def test_a_refusal_decides_one_pair(self):
        for row in self.array.rows:
            self.assertLessEqual(row.partners, row.facts)
            if row.expected != cover.WORKS:
                self.assertEqual(len(row.partners), 1, str(row))

    def test_a_printed_row_can_be_run(self):
        for row in self.array.rows:
            self.assertEqual(cover.Row.parse(str(row)).facts, row.facts)

    def test_the_page_says_what_the_array_demands(self):
        outcomes = self.expected | dict.fromkeys(self.array.unobservable, cover.UNOBSERVABLE)
        self.assertEqual(features.claims().keys() - outcomes.keys(), set())
        self.assertEqual(features.differences(outcomes), [])

    def test_another_outcome_differs_from_the_page(self):
        self.assertEqual(len(features.differences({("eject", "dr"): cover.WORKS, ("eject", "cluster"): cover.REFUSED})), 2)


if __name__ == "__main__":
    unittest.main()
