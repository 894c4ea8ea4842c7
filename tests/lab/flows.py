# SPDX-License-Identifier: BSD-2-Clause
"""Many connections at once from a machine, by the lab's C program flows."""
import dataclasses
import json

from .ports import check_bindable


@dataclasses.dataclass
class Flows:
    """
    answers: {first word of the body: how many}; errors: {what: how many}; again: UDP requests that were repeated;
    seconds: it took; late: handshakes of 200 ms or more; slowest_ms: the longest one.
    """
    answers: dict
    errors: dict
    again: int
    seconds: float
    late: int = 0
    slowest_ms: int = 0

    @property
    def failed(self):
        return sum(self.errors.values())


LOST_SHARE_MAX = 0.05  # of datagrams, on a busy machine


def too_many_lost(again, count):
    """Whether so many requests that were repeated, of so many, are a fault and not the machine's business."""
    return again > 1 + LOST_SHARE_MAX * count


def run_flows(machine, target, count, udp=False, parallel=256, sources=None, ports=None, timeout=20,
              attempts=1, path="/", wait_ms=5000, rate=0, seconds=0, closer=""):
    """
    Opens count flows to target ("ADDRESS:PORT"), each with one request, at most `parallel` at once.
    sources: (first, last) address, all local to the machine (Machine.own); ports: (first, last)
    source port. Both are walked in order, addresses first, so that a run can be repeated exactly.
    wait_ms: for one flow; UDP: for one of its attempts. Flows that do not end in time are "timeout"; where too many
    were answered only when asked again, these are an error, too: "lost". rate: new flows a second at most.
    seconds: no flow starts later. closer: "server", "client" or "half"; each answer is then checked against its request.
    """
    if ports and not sources:  # the kernel gives no socket one of the sources
        check_bindable(machine, *ports)
    command = [machine.lab.tools / "flows", "-n", count, "-c", parallel, "-t", timeout, "-a", attempts,
               "-w", wait_ms, "-g", path, "-r", rate, "-d", seconds, "-e", closer]
    command += ["-u"] if udp else []
    command += ["-s", "-".join(sources)] if sources else []
    command += ["-p", "{}-{}".format(*ports)] if ports else []
    result = machine.run([*command, target], timeout=timeout + 10)
    flows = Flows(**json.loads(result.stdout))
    if too_many_lost(flows.again, count):
        flows.errors["lost"] = flows.again
    return flows
