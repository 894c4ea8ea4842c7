#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
histories_test.py PROGRAM [COUNT]

Plays the histories of histories.c: among today's nodes, beside nodes of 9bc188d2, and with faults planted in the rules.
"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]
sys.path.insert(0, str(ROOT / "tests"))
from lab import releases  # noqa: E402

PROGRAM = sys.argv[1]
COUNT = int(sys.argv[2]) if len(sys.argv) > 2 else 1000
SEED = os.environ.get("FL_SEED", "1")
EARLIER = "9bc188d2"
RULES = ROOT / "lbtables/announce"

# The file, its text, the faulty text, and the promise that must break.
PLANTED = {
    "a standby needs no witness": ("standby.c", "if (link->is_confirmed &&", "if (true ||", "the address stays"),
    "nobody vouches": ("standby.c", "if (is_vouched_for(e, s))", "if (false)", "the address stays"),
    "the oldest copies win": ("standing.c", "bid->copies_age_ms < other", "bid->copies_age_ms > other", "the successor has the flows"),
    "a live holder is relieved without its flows": ("standby.c", "if (!gets_flows(e, entry) &&", "if (false &&", "the address stays"),
    "a deaf holder goes on claiming": ("holder.c", "return e->facts.node_count &&", "return false &&", "a successor serves in time"),
    "the side without the router wins": ("holder.c", "if (witness_has_lost_router(a->link))", "if (false)", "a former holder leaves"),
    "an old configuration keeps its route": ("election.c", "keeps_route || e->is_behind", "keeps_route", "only nodes with the change"),
    "a successor awaits no copies": ("handover.c", "if (!former ||", "if (true ||", "the successor opens no UDP flow"),
    "verdicts from isolation count": ("election.c", "= is_cut_off(e, entry)", "= false", "the successor refuses no client"),
}


def play(program, seed, count, *more):
    return subprocess.run([program, seed, str(count), *more], stdout=subprocess.PIPE, text=True)


class HistoriesTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def compile(self, *arguments):
        subprocess.run(["cc", "-O1", "-D_GNU_SOURCE", "-DLB_NO_FORCED_INLINE", *arguments], cwd=self.folder, check=True)

    def expect_budgets(self, count, *more):
        played = play(PROGRAM, SEED, count, *more)
        print(played.stdout, end="")
        self.assertEqual(played.returncode, 0)

    def test_histories_keep_their_budgets(self):
        self.expect_budgets(COUNT)

    @unittest.skipIf(releases.why_missing(EARLIER), "the earlier release is not in this checkout")
    def test_nodes_of_the_earlier_release_take_part(self):
        sources = subprocess.check_output(["git", "-C", ROOT, "archive", EARLIER, "lbtables"])
        subprocess.run(["tar", "-x"], input=sources, cwd=self.folder, check=True)
        self.compile("-I.", "-shared", "-fPIC", "-Wl,-Bsymbolic", "-o", "earlier.so", HERE / "earlier.c", "lbtables/announce/announce.c")
        self.expect_budgets(COUNT // 4, self.folder / "earlier.so")

    def test_planted_faults_are_caught(self):
        sources = [*RULES.glob("*.c"), HERE / "histories.c", HERE / "network.c", HERE / "nodes.c"]
        self.compile(f"-I{ROOT}", "-c", *sources)
        for fault, (name, text, faulty, promise) in PLANTED.items():
            with self.subTest(fault):
                rules = (RULES / name).read_text()
                self.assertEqual(rules.count(text), 1)
                (self.folder / name).write_text(rules.replace(text, faulty))
                self.compile(f"-I{ROOT}", "-o", "faulty", name, *(f"{source.stem}.o" for source in sources if source.name != name))
                played = play(self.folder / "faulty", "1", 5000)
                print(f"{fault}: {played.stdout}", end="")
                self.assertIn(f"breaks the promise: {promise}", played.stdout)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
