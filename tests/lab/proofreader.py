# SPDX-License-Identifier: BSD-2-Clause
"""
A Reader that also holds a page's sample outputs to the product.

A sample is a text block right after a typed block (manual.py). It must equal the output of each machine that types the block,
apart from blanks and the parts that differ between runs. "..." stands for the rest of a line, or alone for any number of lines.
"""
import re

from . import manual
from .reader import PATIENCE_S, Reader
from .waiting import wait_for

MASK = "#"
# Below these headings a table counts traffic, or says which node holds an address.
VOLATILE_COLUMN = re.compile(r"\b(?:ACTIVE|INACTIVE|CONNECTIONS|BYTES IN|BYTES OUT|OPEN|NEW/S|FAILED/S|IN|OUT|HOLDS)\b")
FIGURE = re.compile(r"(?<!\S)(?:-|[\d.]+(?: [kMG]?B/s)?)(?!\S)")
VOLATILE = re.compile("|".join((
    r"\d{4}-\d\d-\d\dT[\d:]+Z",                # a time
    r"(?<= for )(?:\d+[hms])+",                # the age of a verdict
    r"(?<=lag )[\d.]+",                        # of the copied flows
    r"SWMTKN-\S+|\b[0-9a-z]{25}\b",            # a token, an ID
    r"host\d(?:, host\d)+",                    # nodes in the order of their IDs
    r"(?:holder|standby) +eth0 +host\d",       # which node holds, in `addresses`
    r"^ +\d+(?= \S+$)",                        # uniq -c
    r"(?<==> )\d+ @\[[\d.]+\]",                # promtool
)))


class WrongSample(AssertionError):
    pass


def mask_columns(line, columns):
    def mask(figure):
        is_volatile = any(figure.start() < end and start < figure.end() for start, end in columns)
        return MASK if is_volatile else figure[0]
    return FIGURE.sub(mask, line)


def masked(text):
    """The lines that are not empty, with single blanks. A table reaches from its headings to the next empty line."""
    lines, columns = [], []
    for line in text.splitlines():
        if line.isupper() or not line:
            columns = [heading.span() for heading in VOLATILE_COLUMN.finditer(line)]
        lines.append(" ".join(VOLATILE.sub(f" {MASK}", mask_columns(line, columns)).split()))
    return [line for line in lines if line]


def line_pattern(line):
    if line == "...":
        return r"(?:.*\n)*"
    if line.endswith(" ..."):
        return re.escape(line.removesuffix(" ...")) + r".*\n"
    return re.escape(line) + r"\n"


def fits(sample, output):
    pattern = "".join(map(line_pattern, masked(sample)))
    return bool(re.fullmatch(pattern, "".join(f"{line}\n" for line in masked(output))))


class Proofreader(Reader):
    def shell(self, machine, text, source):
        output = super().shell(machine, text, source)
        has_sample = isinstance(source, manual.Block) and source.sample is not None
        if has_sample and not fits(source.sample, output):
            raise WrongSample(f"{source} shows\n{source.sample}but {machine.name} printed\n{output}")
        return output

    def look(self, heading, count=1):
        """As run(), for blocks that change nothing: it repeats each until it succeeds and prints its sample."""
        for _ in range(count):
            output = self._repeat(heading)
        return output

    def _repeat(self, heading):
        left, failures = list(self.left), []

        def attempt():
            self.left = list(left)
            try:
                return [self.run(heading)]
            except AssertionError as failure:
                failures.append(failure)
                return None
        try:
            return wait_for(attempt, PATIENCE_S, f"{left[0]} prints its sample", every=0.5)[0]
        except TimeoutError:
            raise failures[-1] from None
