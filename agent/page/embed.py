#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""embed.py OUTPUT FILE...: each file as a text of C, named after it: page.css is page_css."""
import json
import pathlib
import sys

output, *files = map(pathlib.Path, sys.argv[1:])
texts = []
for file in files:
    lines = "\n".join(f"    {json.dumps(line, ensure_ascii=False)}" for line in file.read_text("utf-8").splitlines(keepends=True))
    texts.append(f"static const char {file.name.replace('.', '_')}[] =\n{lines};\n")
output.write_text("\n".join(texts), "utf-8")
