#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Prints docs/mesh-file.md, made of keys.toml."""
import textwrap
from collections.abc import Iterator

from mesh_keys import FORMS, INTRODUCTION, OBJECTS, Key, facts, keys_of, link

NOTICE = "<!-- Generated from keys.toml in the sources. Edit that file, and not this one. -->"
COLUMNS = 130


def wrapped(text: str, bullet: str = "") -> str:
    paragraphs = (textwrap.fill(paragraph, COLUMNS, initial_indent=bullet, subsequent_indent=" " * len(bullet),
                                break_long_words=False, break_on_hyphens=False) for paragraph in text.split("\n\n"))
    return "\n\n".join(paragraphs)


def bullets(key: Key) -> Iterator[str]:
    for title, lines in facts(key).items():
        if len(lines) == 1:
            yield wrapped(f"**{title}:** {lines[0]}", "- ")
        else:
            yield f"- **{title}:**"
            yield from (wrapped(line, "  - ") for line in lines)


def blocks() -> Iterator[str]:
    yield INTRODUCTION.strip()
    for form in FORMS.values():
        yield f"### {form['noun'][0].upper()}{form['noun'][1:]}"
        yield wrapped(form["text"])
    for name, described in OBJECTS.items():
        keys = keys_of(name)
        yield f"## {described['heading']}"
        yield wrapped(described["text"])
        yield wrapped("Keys: " + ", ".join(link(f"`{key.name}`", key.heading) for key in keys) + ".")
        for key in keys:
            yield f"### {key.heading}"
            yield wrapped(key.text)
            yield "\n".join(bullets(key))


def page() -> str:
    return "\n\n".join(["# The mesh file", NOTICE, *blocks()]) + "\n"


if __name__ == "__main__":
    print(page(), end="")
