# SPDX-License-Identifier: BSD-2-Clause
"""The tables of docs/features.md against the outcomes of pairs."""
import json

from lab import manual

from . import cover

PAGE = "features.md"
HEADINGS = ("Backends and modes", "Data planes and failover", "Ways of forwarding")
FACTS = {"XDP": "xdp", "DPDK": "dpdk", "IPv6": "ipv6", "failover": "after"}  # the columns that are not named after theirs
OTHER_COLUMNS = ("feature", "example", "in process")


def _title(row):
    """Without its link."""
    return row["feature"].lstrip("[").partition("]")[0]


def examples():
    """The keys of a service, by feature."""
    return {_title(row): json.loads("{" + row["example"].strip("`") + "}") for row in manual.table(PAGE, HEADINGS[0])}


def cells():
    """(feature, column, whether the page says that it works)"""
    for heading in HEADINGS:
        for row in manual.table(PAGE, heading):
            for column, text in row.items():
                yield _title(row), column.strip("`"), text != "no"


def claims():
    """By pair: whether the page says that it works."""
    keys = {title: "server.name" if "address" in example else next(iter(example)) for title, example in examples().items()}
    return {(keys[title], FACTS.get(column, column)): works for title, column, works in cells() if column not in OTHER_COLUMNS}


def differences(outcomes):
    """Among the pairs that have an outcome."""
    return [f"docs/{PAGE} says {'yes' if works else 'no'} to {' + '.join(pair)}, but its outcome is: {outcomes[pair]}"
            for pair, works in claims().items() if pair in outcomes and works != (outcomes[pair] == cover.WORKS)]
