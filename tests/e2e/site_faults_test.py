#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""One round of the site test (tests/site/README.md) at README.md's three nodes."""
import pathlib
import sys
import unittest

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS), str(TESTS.parent)]
from tests.site import budgets, generator, servers, trial  # noqa: E402
from tests.site.events import event, suffer  # noqa: E402
from tests.site.plan import Plan  # noqa: E402

# The holder's daemon hangs, a server is taken out, the holder loses power, and a standby is deaf.
# New episodes or weights change what a seed draws.
SEED = 3847
LONGEST_FAULT_S = 12
SERVER_FAULT_S = 1.5


def play_round(site):
    for number in range(1, len(generator.ROWS) + 1):
        generator.play_episode(site, SEED, number, LONGEST_FAULT_S)
    # In place of the round's last episode, which would try only one of these.
    suffer(site, "a server hangs", budgets.SERVER, servers.hung(site, 1), SERVER_FAULT_S)
    with event(site, "all servers restart in turn", budgets.SERVER):
        servers.restart_all(site, generator.RESTART_S_MAX)
    suffer(site, "a server is silent", budgets.SERVER, servers.silent(site, 2), SERVER_FAULT_S)


class SiteFaultsTest(unittest.TestCase):
    def test_harm_stays_within_the_budgets(self):
        failure = trial.run(f"seed-{SEED}", Plan(hook="xdp", batches=True), play_round, budgets.LENIENT_TAKEOVER_S)
        if failure:
            self.fail(f"seed {SEED}\n{failure}")


if __name__ == "__main__":
    unittest.main()
