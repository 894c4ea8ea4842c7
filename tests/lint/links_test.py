#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What the project's Markdown files name is there: [text](path#anchor), `folder/file.c`, `some_function`.
The manual's links also hold where it is installed, without the sources.
"""
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
MANUAL = ("README.md", "docs", "examples")  # as meson.build installs it

FENCE = re.compile(r"^[ \t]*(```|~~~).*?^[ \t]*\1[ \t]*$", re.MULTILINE | re.DOTALL)
CODE = re.compile(r"`+[^`]+`+")
LINK = re.compile(r"!?\[[^\]]*\]\(\s*<?([^)\s>]+)>?[^)]*\)")
REFERENCE = re.compile(r"^ {0,3}\[[^\]]+\]: *(\S+)", re.MULTILINE)
HEADING = re.compile(r"^#{1,6}[ \t]+(.+?)[ \t]*#*$", re.MULTILINE)
ELSEWHERE = re.compile(r"[a-z][a-z0-9+.-]*:", re.IGNORECASE)
SOURCE = re.compile(r"`((?:[\w.-]+/)+[\w.-]+\.(?:c|h|py|md|proto|in))`")
IDENTIFIER = re.compile(r"`(\w*[a-zA-Z]\w*_\w+)(?:\(\))?`")  # with an underscore: others may be anybody's


def files(root, ending=""):
    """Of the sources: not of builds, nor of hidden folders."""
    for top in sorted(root.iterdir()):
        if not top.name.startswith((".", "build")):
            found = [top] if top.is_file() else sorted(top.rglob("*"))
            yield from (path for path in found if path.is_file() and path.name.endswith(ending))


def blank(match):
    """As many lines as before, so that places stay right."""
    return "\n" * match[0].count("\n")


def anchors(text):
    """What the headings are called in links, as GitHub and others make it."""
    seen, names = {}, set()
    for heading in HEADING.findall(FENCE.sub(blank, text)):
        title = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        name = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
        count = seen[name] = seen.get(name, -1) + 1
        names.add(f"{name}-{count}" if count else name)
    return names


def dead_links(path, root):
    """Yields (offset, what is wrong)."""
    text = FENCE.sub(blank, path.read_text())
    plain = CODE.sub(lambda match: "`" * len(match[0]), text)
    for match in [*LINK.finditer(plain), *REFERENCE.finditer(plain)]:
        if ELSEWHERE.match(match[1]):
            continue
        name, _, anchor = match[1].partition("#")
        target = (path.parent / name).resolve() if name else path
        if not target.exists() or root not in (target, *target.parents):
            yield text.count("\n", 0, match.start()), f"{match[1]} is not there"
        elif anchor and (not target.is_file() or anchor not in anchors(target.read_text())):
            yield text.count("\n", 0, match.start()), f"{match[1]}: no such heading"


def words_of(root):
    """Of all sources, and their files' names."""
    words = set()
    for path in files(root):
        words.add(path.stem)
        if path.suffix != ".md":
            words.update(re.findall(r"\w+_\w+", path.read_text(errors="replace")))
    return words


def lost_names(path, root, names, words):
    """names: of all sources, from the root. A README may leave out the folders that are plain from where it stands."""
    text = FENCE.sub(blank, path.read_text())
    for match in IDENTIFIER.finditer(text):
        if match[1] not in words:
            yield text.count("\n", 0, match.start()), f"no source has `{match[1]}`"
    for match in SOURCE.finditer(text):
        target = os.path.normpath(path.relative_to(root).parent / match[1])
        if target not in names and not any(f"/{name}".endswith(f"/{match[1]}") for name in names):
            yield text.count("\n", 0, match.start()), f"there is no file `{match[1]}`"


def faults(root):
    """Lines "FILE:LINE: what is wrong"."""
    names, words = [str(path.relative_to(root)) for path in files(root)], words_of(root)
    return [f"{path.relative_to(root)}:{line + 1}: {what}" for path in files(root, ".md")
            for line, what in sorted([*dead_links(path, root), *lost_names(path, root, names, words)])]


def dead_links_below(root):
    """Lines as those of faults()."""
    return [f"{path.relative_to(root)}:{line + 1}: {what}" for path in files(root, ".md") for line, what in dead_links(path, root)]


class LinksTest(unittest.TestCase):
    def test_the_manual_stands_alone(self):
        installed = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        for name in MANUAL:
            copy = shutil.copytree if (ROOT / name).is_dir() else shutil.copy
            copy(ROOT / name, installed / name)
        self.assertEqual(dead_links_below(installed), [])

    def test_all_lead_somewhere(self):
        self.assertEqual(faults(ROOT), [])

    def test_it_looks_at_the_readmes(self):
        found = {str(path.relative_to(ROOT)) for path in files(ROOT, ".md")}
        self.assertLess({"README.md", "control/README.md", "agent/README.md"}, found)


class SelfTest(unittest.TestCase):
    """That it finds what it is there for."""

    def check(self, text):
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder).resolve()
            for name, content in {"README.md": text, "a/b.c": "int b_count(void);", "build/c.c": "int c_count;",
                                  "a/README.md": "# Top\n## Who, and `why`?\n## Top\n```\n# no\n```\n"}.items():
                (root / name).parent.mkdir(exist_ok=True)
                (root / name).write_text(content)
            return faults(root)

    def test_good_ones(self):
        for text in ("[x](a/)", "[x](a/README.md)", "[x](a/README.md#who-and-why)", "[x](a/README.md#top-1)", "`a/b.c`",
                     "`b_count()`", "[x](https://example.com/none#none)", "# Here\n[x](#here)", "`[x](none)`",
                     "```\n[x](none)\n```"):
            with self.subTest(text=text):
                self.assertEqual(self.check(text), [])

    def test_dead_ones(self):
        for text in ("[x](b/)", "[x](a/b.md)", "[x](a/README.md#who)", "[x](a/README.md#no)", "[x](#none)", "[x](../)",
                     "[x]: a/none", "`a/c.c`", "`build/c.c`", "`b/b.c`", "`c_count`"):
            with self.subTest(text=text):
                found = self.check(f"one\n\n```\ntwo\n```\n{text}\n")
                self.assertEqual(len(found), 1, found)
                self.assertTrue(found[0].startswith("README.md:6: "), found)


if __name__ == "__main__":
    sys.exit(unittest.main())
