# SPDX-License-Identifier: BSD-2-Clause
"""One run: builds a site, plays a history under traffic, and has it judged."""
import contextlib
import subprocess
import time

from lab import CommandError, Lab
from lab.tools import BUILD

from . import ballast, faults, layouts, report
from .events import WATCH_S
from .judge import Judge
from .observers import Neighbour, Traffic
from .payloads import Payloads

LOGS = BUILD / "site"
# A daemon has ended, a command has failed, or a state was not reached.
OBSTACLES = (OSError, RuntimeError, CommandError, subprocess.TimeoutExpired)


def run(name, plan, play, takeover_s):
    """play(site) makes the history. Prints the timeline and the report. Returns both if the run has failed, else None."""
    layout = layouts.BY_NAME[plan.layout]
    with Lab(hosts=layout.size, routed=True, ipv6=plan.family != "4", watch_loops=False, xdp_queues=plan.rush > 0) as lab:
        site = layout(lab, plan)
        problems = []
        try:
            _play(site, play)
        except OBSTACLES as error:
            problems.append(f"STOPPED: {error}")
        judge = Judge(site.history, takeover_s)
        if not problems and not judge.is_sound():
            problems.append("UNSOUND: a control connection has failed, or there was no traffic")
        if not problems and not site.history.captured_records:
            problems.append("UNSOUND: the capture has no record")
        text = "\n".join([*report.lines(judge, site.origin), *problems])
        print(text)
        if not problems and not judge.excesses():
            return None
        (lab.dir / "report.log").write_text(f"{name} {plan}\n{text}\n")
        print(f"the logs are in {lab.keep_logs(LOGS, name)}")
        return (lab.dir / "timeline.log").read_text() + text


def _play(site, play):
    site.note(f"the site starts at {site.origin:.2f} of the monotonic clock")
    with contextlib.ExitStack() as stack:
        if site.plan.suppression:
            stack.enter_context(faults.suppression(site))
        site.found()
        site.settle()
        if site.plan.ballast:  # before the traffic, because its frames overflow the lab's links
            ballast.load(site, site.plan.ballast)
        stack.enter_context(_observed(site))
        time.sleep(WATCH_S)
        play(site)


@contextlib.contextmanager
def _observed(site):
    """Completes the history, also if it stops early."""
    source, = site.service.get("sources", [site.address])
    neighbours = [Neighbour(site.lab.router, site.address, site.holder.name)]
    neighbours += [Neighbour(server, source, site.holder.name) for server in site.farm.servers]
    payloads = Payloads(site.lab.client, site.address)
    traffic = Traffic(site.lab.client, site.address, site.server_addresses, site.plan.rush)
    try:
        yield
    finally:
        site.note("the traffic ends")
        site.history.connections = traffic.finish()
        site.history.captured_records, site.history.misdeliveries = payloads.check(site.history.connections)
        moves = [move for neighbour in neighbours for move in neighbour.moves()]
        site.history.moves = sorted(moves, key=lambda move: move.at)
