#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The manual names its actors and its versions."""
import re
import sys
import unittest

from links_test import CODE, FENCE, ROOT, files

PRONOUNS = ("who", "what", "whoever", "nobody", "somebody")
PER_THOUSAND_MAX = 5
UNNAMED_VERSION = re.compile(r"\b(?:previous|earlier|older)\s+release", re.IGNORECASE)


def pronouns_per_thousand(text):
    """Of the prose: code and the targets of links do not count."""
    prose = re.sub(r"\]\([^)]*\)", "", CODE.sub("", FENCE.sub("", text)))
    words = re.findall(r"[a-z]+", prose.lower())
    return 1000 * sum(word in PRONOUNS for word in words) / max(1, len(words))


class WordingTest(unittest.TestCase):
    def test_pages_have_few_vague_pronouns(self):
        pages = [ROOT / "README.md", *files(ROOT / "docs", ".md"), *files(ROOT / "examples", ".md")]
        self.assertIn(ROOT / "docs/install.md", pages)
        rates = {str(page.relative_to(ROOT)): pronouns_per_thousand(page.read_text()) for page in pages}
        self.assertEqual({name: round(rate, 1) for name, rate in rates.items() if rate > PER_THOUSAND_MAX}, {},
                         f"times in 1,000 words that a page says {', '.join(PRONOUNS)}: name the actor or the thing")

    def test_only_prose_is_counted(self):
        self.assertEqual(pronouns_per_thousand("Who has [the whole](a.md#what) `who`\n```\nnobody\n```\n"), 250)

    def test_only_the_changelog_has_versions(self):
        self.assertEqual([page.name for page in files(ROOT / "docs", ".md") if re.search(r"\s0\.\d+\.\d+\b(?!\.\d)", page.read_text())],
                         ["changelog.md"])

    def test_versions_are_named(self):
        self.assertEqual([str(page.relative_to(ROOT)) for page in files(ROOT, ".md")
                          if UNNAMED_VERSION.search(page.read_text())], [])


if __name__ == "__main__":
    sys.exit(unittest.main())
