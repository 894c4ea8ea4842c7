#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The shell blocks of the manual, for the tests that run them. `manual.py RUNNER` prints one runner's blocks as a script.

A block whose first line is "# on host1 and host2" runs on these machines of the lab. Every other block needs a whole
machine, and ELSEWHERE must name its runner.

A text block that follows a block with no prose between them is its sample output, which proofreader.py compares.
"""
import contextlib
import dataclasses
import json
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = ("README.md", "docs/install.md", "docs/servers.md", "docs/tutorial-cluster.md", "docs/tutorial-static-pair.md", "docs/namespaces.md",
         "docs/tutorial-containers.md", "docs/privileges.md", "docs/remote.md")
# A page may use no other language, or a block marked "bash" would escape the tests.
LANGUAGES = ("sh", "text", "json", "ini")
PART = re.compile(r"^#+ (?P<heading>[^\n]+)$|^(?P<indent> *)(?P<fence>```|~~~)(?P<language>[^\n]*)\n(?P<text>.*?)^ *(?P=fence)$",
                  re.MULTILINE | re.DOTALL)
WHERE = re.compile(r"# on ((?:host|client|server)\d(?:(?:, | and )(?:host|client|server)\d)*)\b")
# Runner: the sections (page, heading) that it runs, in this order.
ELSEWHERE = {
    "quickstart": [("README.md", "Try it")],  # e2e/manual_test.py, outside the lab
    "ci": [("README.md", "Run the tests")],   # .ci/run
    "package": [("docs/install.md", "Build and install the package")],
    "balancer": [("docs/install.md", "Install only the load balancer")],
    "source": [("docs/install.md", "Install from source")],
    "release": [("docs/install.md", "Make a release")],
    "archive": [("docs/install.md", "Install the archive")],
    "user": [("docs/privileges.md", "As an ordinary user")],
    "machines": [("docs/install.md", "Install the package on further nodes"), ("docs/install.md", "Start the daemon")],
}


@dataclasses.dataclass(frozen=True)
class Block:
    page: str
    line: int
    heading: str
    language: str
    text: str
    sample: str | None = None

    @property
    def machines(self):
        """The names of the lab's machines that it runs on; none if it needs a whole machine."""
        where = WHERE.match(self.text) if self.language == "sh" else None
        return re.split(", | and ", where[1]) if where else []

    def __str__(self):
        return f"{self.page}:{self.line} ({self.heading})"


def parse(page, text):
    heading, found, last_end = "", [], 0
    for part in PART.finditer(text):
        if part["heading"]:
            heading = part["heading"]
            continue
        block = Block(page, text.count("\n", 0, part.start()) + 1, heading, part["language"],
                      re.sub(f"(?m)^{part['indent']}", "", part["text"]))
        follows_a_block = found and text[last_end:part.start()].isspace()
        if follows_a_block and block.language == "text":
            found[-1] = dataclasses.replace(found[-1], sample=block.text)
        found.append(block)
        last_end = part.end()
    return found


def blocks(page):
    return parse(page, (ROOT / page).read_text())


def mesh_files(pattern="*.md"):
    """Every whole mesh file in the blocks of these pages."""
    found = []
    for page in sorted({ROOT / "README.md", *ROOT.glob("docs/*.md")}):
        for part in PART.finditer(page.read_text() if page.match(pattern) else ""):
            text = re.sub(r"\$KEY|\$\(openssl[^)]*\)", "0123456789abcdef" * 2, part["text"] or "")
            for start in re.finditer(r"^ *(?={)", text, re.MULTILINE):
                with contextlib.suppress(ValueError):
                    found.append(json.JSONDecoder().raw_decode(text, start.end())[0])
    return [mesh for mesh in found if "services" in mesh]


def script(runner):
    """The blocks of a runner. A block that stands on two pages runs once."""
    texts = []
    for page, heading in ELSEWHERE[runner]:
        found = [block.text for block in blocks(page) if (block.heading, block.language) == (heading, "sh")]
        if not found:
            raise LookupError(f'{page} has no shell block under "{heading}"')
        texts += found
    return "".join(dict.fromkeys(texts))


def unclaimed(found):
    """The blocks that no test runs."""
    claimed = {section for sections in ELSEWHERE.values() for section in sections}
    return [block for block in found if block.language not in LANGUAGES
            or (block.language == "sh" and not block.machines and (block.page, block.heading) not in claimed)]


if __name__ == "__main__":
    print(script(sys.argv[1]), end="")


def table(page, heading):
    """The rows below a heading, by the columns' names."""
    text = (ROOT / "docs" / page).read_text().split(f"# {heading}\n")[1]
    head, _, *rows = (line.strip("|").split("|") for line in re.search(r"(?m)(^\|.*\n)+", text)[0].splitlines())
    return [{name.strip(): cell.strip() for name, cell in zip(head, row, strict=True)} for row in rows]
