#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`mesh_man.py VERSION` prints fairlead-mesh.json(5): the page of mesh_page.py in roff. It knows only the Markdown that this page uses."""
import re
import sys
from collections.abc import Iterator

import mesh_page
from mesh_keys import without_links

HEAD = r""".TH FAIRLEAD\-MESH.JSON 5 "" "Fairlead {version}" "File Formats"
.ds AD l
.ad l
.nr HY 0
.nh
.SH NAME
fairlead\-mesh.json \- the configuration of a Fairlead load balancer
.SH DESCRIPTION"""
FOOT = r""".SH SEE ALSO
.BR fairlead\-balancer (8),
and in the package fairlead
.BR fairleadd (8)
and
.BR fairlead (1)
.PP
The pages whose names end in .md are in /usr/share/doc/fairlead/docs."""
BLOCK = re.compile(r"```.*?```|(?:[^\n]+\n?)+", re.DOTALL)
ESCAPES = str.maketrans({"\\": r"\e", "-": r"\-", "'": r"\(aq", "^": r"\(ha", "~": r"\(ti"})
TITLE_COLUMNS = 17


def escaped(line: str) -> str:
    """With a first character that keeps a dot from starting a request."""
    return r"\&" + line.translate(ESCAPES)


def prose(markdown: str) -> str:
    text = escaped(without_links(" ".join(markdown.split())))
    return re.sub(r"`([^`]+)`", r"\\fB\1\\fR", text)


def fact(bullet: str) -> Iterator[str]:
    title, _, rest = bullet.removeprefix("- **").partition("**")
    lines = [prose(line) for line in rest.split("\n  - ") if line]
    yield from (f".TP {TITLE_COLUMNS}", title)
    if title == "Values:":
        yield from (f".in +2n\n.ti -2n\n{line}\n.in" for line in lines)
    else:
        yield "\n.br\n".join(lines)


def roff(block: str) -> Iterator[str]:
    if block.startswith("```"):
        yield from (".PP", ".EX", *map(escaped, block.splitlines()[1:-1]), ".EE")
    elif block.startswith("## "):
        yield f".SH {block[3:].upper()}"
    elif block.startswith("### "):
        yield f".SS {block[4:]}"
    elif block.startswith("- **"):
        yield from (".PP", ".PD 0")
        for bullet in re.split(r"\n(?=- )", block):
            yield from fact(bullet)
        yield ".PD"
    else:
        yield from (".PP", prose(block))


def man_page(version: str) -> str:
    blocks = BLOCK.findall("\n\n".join(mesh_page.blocks()))
    body = [line for block in blocks for line in roff(block.strip())]
    return "\n".join([HEAD.format(version=version), *body, FOOT])


if __name__ == "__main__":
    print(man_page(sys.argv[1]))
