# SPDX-License-Identifier: BSD-2-Clause
"""The routes of a running daemon, read from its own tables, so that a test of all routes needs no list of them."""
import os
import pathlib
import re

METHODS = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
TEXT = re.compile(rb"([ -~]{0,200})\0")


def _program_image(pid):
    """{address: bytes} of the readable parts of its executable, as they are loaded."""
    program, parts = os.readlink(f"/proc/{pid}/exe"), {}
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            span, permissions, *rest = line.split(maxsplit=5)
            if rest[-1] == program and permissions.startswith("r"):
                start, end = (int(number, 16) for number in span.split("-"))
                parts[start] = os.pread(memory.fileno(), end - start, start)
    return parts


def of_process(pid):
    """The pairs of a method and a pattern with which a struct api_route begins."""
    image = _program_image(pid)
    lowest, highest = min(image), max(start + len(part) for start, part in image.items())

    def text_at(address):
        for start, part in image.items():
            if start <= address < start + len(part):
                found = TEXT.match(part, address - start)
                return found[1].decode() if found else ""
        return ""

    routes = set()
    for part in image.values():
        words = memoryview(part).cast("P")
        for method, pattern, name in zip(words, words[1:], words[2:], strict=False):
            if lowest <= method < highest and text_at(method) in METHODS and text_at(pattern).startswith("/") and text_at(name):
                routes.add((text_at(method), text_at(pattern)))
    return sorted(routes)
