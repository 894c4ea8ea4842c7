# SPDX-License-Identifier: BSD-2-Clause
"""Runs the rows of one site, all at the same time."""
import asyncio
import dataclasses
import json
import re
import resource
import subprocess
import time
import traceback

from lab import CommandError, Lab
from lab.tools import BUILD

from . import cover, rules
from .keys import KEYS, REQUIRED, word_of
from .premises import Site
from .service import Failure, Service

FAILED = "failed"
OBSTACLES = (Failure, OSError, RuntimeError, CommandError, subprocess.TimeoutExpired)
# Other keys need these, or the schema does. A control without another key must load.
NEEDED = (*REQUIRED, "addresses", "families", "forward", "port.protocol")


@dataclasses.dataclass
class Result:
    """outcome: as cover.py has them, or FAILED. detail: the product's message, or what went wrong."""
    row: cover.Row
    outcome: str
    detail: str = ""


def run(rows, build=BUILD):
    """Returns their results, and prints one line."""
    mode, hook = rows[0].site
    began = time.monotonic()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Lab(hosts=3, routed=True, ipv6=True, watch_loops=False) as lab:
        trial = Trial(Site(lab, mode, hook, build))
        try:
            asyncio.run(trial.play(rows))
        except OBSTACLES as error:
            for row in rows:
                trial.results.setdefault(row, Result(row, FAILED, f"the site has stopped: {error}"))
        results = [trial.results[row] for row in rows]
        failed = sum(result.outcome == FAILED for result in results)
        logs = f"; the logs are in {lab.keep_logs(BUILD / 'pairs', f'{mode}-{hook}')}" if failed else ""
    print(f"{mode}/{hook}: {len(rows)} rows, {failed} failed, {time.monotonic() - began:.0f} s{logs}", flush=True)
    return results


def names_a_key(row, message):
    """One of the row's pairs. Labels have hyphens, and prose has blanks."""
    keys = rules.completed({row.key, *row.partners}) & set(KEYS) - set(REQUIRED)
    return any(re.search(rf"\b{word_of(key).replace('_', '[-_ ]')}\b", message) for key in keys)


class Trial:
    def __init__(self, site):
        self.site = site
        self.results = {}

    def _note(self, text):
        with open(self.site.lab.dir / "timeline.log", "a") as log:
            print(time.strftime("%T"), text, file=log)

    def _conclude(self, service, outcome, detail=""):
        self.results[service.row] = Result(service.row, outcome, detail)
        self._note(f"{service.name} {outcome}: {service.row}: {detail}\n  {json.dumps(service.entry())}")

    async def play(self, rows):
        site = self.site
        self._note("the nodes start")
        site.start()
        couples = []
        for row in rows:
            service = Service(site, row)
            if service.is_meant_to_work:
                couples.append((service, Service(site, row, original=service)))
            else:
                self._offer(service)
        services = [service for couple in couples for service in couple]
        try:
            await self._probe_all(couples, await self._start(services))
        finally:
            for service in services:
                service.flows.close()
                for backend in service.backends.values():
                    backend.close()

    def _offer(self, service):
        """A row that cannot work."""
        row = service.row
        is_loaded, said = self.site.offer(service)
        if not is_loaded and row.expected == cover.REFUSED and names_a_key(row, said):
            self._conclude(service, cover.REFUSED, said)
        elif not is_loaded:
            self._conclude(service, FAILED, f"it should be {row.expected} by name, but: {said}")
        elif row.expected == cover.WARNED and (warning := re.search(rf"(?i).*warning.*\b{word_of(row.key)}\b.*", said)):
            self._conclude(service, cover.WARNED, warning[0])
        else:
            self._conclude(service, FAILED, f"it should be {row.expected}, but is accepted in silence")

    async def _start(self, services):
        """Returns the refusals, by service."""
        site = self.site
        site.network.give_servers({service.front4 for service in services if service.is_direct})
        listed = [service for service in services if not service.has("tasks")]
        for service in listed:
            await service.kind.start()
        refusals = await asyncio.to_thread(site.admit, listed)
        of_tasks = [service for service in services if service.has("tasks")]
        for service in of_tasks:
            if refusal := await asyncio.to_thread(service.kind.create):
                refusals[service] = refusal
        await asyncio.gather(*(service.kind.start() for service in of_tasks if service not in refusals))
        await asyncio.to_thread(site.settle)
        return refusals

    async def _probe_all(self, couples, refusals):
        self._note(f"the probes begin; {self.site.holder.name} holds the addresses")
        tasks = [asyncio.create_task(self._judge(*couple, refusals)) for couple in couples]
        for couple in couples:
            for service in couple:
                await service.awaits_failover.wait()
        if any(service.has("after") for service, _ in couples):
            self._note("the failover begins")
            await self.site.fail_over()
            self._note(f"{self.site.holder.name} holds the addresses")
        await asyncio.gather(*tasks)
        try:
            self.site.confirm_hook()
        except OBSTACLES:
            self.results.clear()
            raise

    async def _judge(self, service, control, refusals):
        control_is_ready = asyncio.Event()
        effect, control_effect = await asyncio.gather(*(_observe(one, refusals, control_is_ready) for one in (service, control)))
        if effect is False:
            self._conclude(service, FAILED, f"{service.name}: the key has no effect")
        elif effect is not True:
            self._conclude(service, FAILED, f"{service.name}: {effect}")
        elif control_effect is True:
            self._conclude(service, FAILED, f"{control.name}: the probe passes without the key")
        elif control_effect is not False:
            self._conclude(service, FAILED, f"{control.name}, without the key: {control_effect}")
        else:
            self._conclude(service, cover.WORKS)


async def _observe(service, refusals, control_is_ready):
    """Whether the effect shows, or else a text."""
    try:
        if service in refusals and service.is_control and service.row.key in NEEDED:
            return False
        if service in refusals:
            return f"refused: {refusals[service]}"
        await _wait_ready(service)
        if service.is_control:
            control_is_ready.set()
        await control_is_ready.wait()  # else a backend that is only late would pass for one that the key keeps out
        return bool(await _probe(service))
    except OBSTACLES as error:
        calls = [frame.name for frame in traceback.extract_tb(error.__traceback__) if "/pairs/" in frame.filename]
        return f"{error!r} in {' > '.join(calls[1:])}"
    finally:
        if service.is_control:
            control_is_ready.set()
        service.is_done = True
        service.awaits_failover.set()
        service.flows.close()


async def _wait_ready(service):
    key = service.row.key
    awaits = KEYS[key].awaits
    if awaits == "none":
        return
    has_all = awaits == "all" or (service.is_control and key != "server.name")
    await service.wait_serving(len(service.serving) if has_all else 1)
    if service.has("port.protocol") and key != "port.protocol" and not service.drops_replies:
        await service.wait_serving(1, udp=True)


async def _probe(service):
    key = KEYS[service.row.key]
    if key.spans or service.has("before"):
        return await key.probe(service)
    if service.survives and not service.is_control:
        await _survive(service)
    await service.failover()
    await _wait_ready(service)
    return await key.probe(service)


async def _survive(service):
    await service.wait_serving(1)
    with await service.open() as flow:
        first = flow.answer
        await service.failover()
        if await flow.ask() != first:
            raise Failure("the connection has changed at the failover")
