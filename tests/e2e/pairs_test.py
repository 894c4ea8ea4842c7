#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A slice of the test of pairs (tests/pairs/README.md), and the column "in process" of docs/features.md."""
import json
import os
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
from lab import Lab  # noqa: E402
from lab.lab import KEY  # noqa: E402
from lab.tools import BUILD  # noqa: E402
from pairs import cover, features, modes, network, report, trial  # noqa: E402

SEED = int(os.environ.get("FL_SEED", 1))
FIXED_ROWS = (  # the product has failed in each
    "eject announced-source",
    "eject announced-source ipv6 after",
    "eject floating-source after",
    "eject floating-source ipv6 announce",
    "scheduler=fo",
    "gue_port gue server.name server.forward",
    "max_connections tasks",
    "ring_size tasks",
    "ring_size scheduler announced-source",
)


def fullest_rows(site):
    """For each key, the working row that decides the most pairs."""
    rows = [row for row in cover.make(SEED, [site]).rows if row.expected == cover.WORKS]
    return list({row.key: row for row in sorted(rows, key=lambda row: len(row.partners))}.values())


def example_file(example, is_for_servers):
    service = {"name": "a", "addresses": [network.FRONT], "ports": [{"published": 90}, {"published": 90, "protocol": "udp"}]}
    backend = {"address": "10.99.0.11"} if is_for_servers else {"node": "host2", "address": "10.2.0.2"}
    (backend if "address" in example else service).update(example)
    return {"key": KEY, "vips": [network.FRONT], "nodes": [{"name": f"host{n}", "vtep": f"10.99.0.{n}"} for n in (1, 2)],
            "services": [{**service, "backends": [backend]}]}


class PairsTest(unittest.TestCase):
    maxDiff = None

    def test_each_key_in_a_cluster(self):
        rows = fullest_rows(("cluster", "tc"))
        rows += [cover.Row.parse(f"{row} cluster tc") for row in FIXED_ROWS]
        if failures := report.failures(trial.run(rows)):
            self.fail("\n".join([f"FL_SEED={SEED}", *failures]))

    def test_keys_that_the_library_takes_in_process(self):
        page = {(title, column): works for title, column, works in features.cells()}
        examples = features.examples()
        files = [json.dumps(example_file(example, page[title, "servers"])) for title, example in examples.items()]
        with Lab(hosts=1, clients=0) as lab:
            answers = lab.host(1).output(modes.embedder_command(BUILD, "in-process", "host1"), input="\n".join(files))
        for title, answer in zip(examples, answers.splitlines(), strict=True):
            is_loaded, said = json.loads(answer)
            with self.subTest(title):
                self.assertEqual(is_loaded, page[title, "in process"], said)


if __name__ == "__main__":
    unittest.main()
