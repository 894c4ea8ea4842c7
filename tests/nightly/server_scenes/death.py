# SPDX-License-Identifier: BSD-2-Clause
"""
One of three servers dies under load, and comes back. The times are those that a client sees: with the defaults, and where only the
health check takes a server out.
"""
import asyncio
import subprocess
import time

from lab import Lab, namespace, wait_for
from lab.servers import HTTP, Farm, service
from support import WEB

from . import report

INTERVAL_S, TIMEOUT_S, RISE, FALL = 2, 1, 2, 3
OUT_S = INTERVAL_S * FALL + TIMEOUT_S
BACK_S = INTERVAL_S * RISE + TIMEOUT_S
PROBE_EVERY_S, PROBE_PATIENCE_S = 0.01, 0.9  # less than a SYN's retransmission, which may reach another server
LOAD_RATE = 1000
CHECK_ALONE = {"retries": 0, "eject": "off"}
WHOLE_TABLES = {"limits": {"flows": 1 << 20}}  # checks wait while a table grows, and ejections do not


async def probe(address):
    """(when it began, the server's name or None)"""
    begin = time.monotonic()
    try:
        async with asyncio.timeout(PROBE_PATIENCE_S):
            reader, writer = await asyncio.open_connection(address, WEB)
            writer.write(b"GET / HTTP/1.0\r\n\r\n")
            answer = await reader.read()
            writer.close()
            return begin, answer.split()[-1].decode() if answer else None
    except OSError:
        return begin, None


async def probe_for(address, seconds):
    probes, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        probes.append(asyncio.create_task(probe(address)))
        await asyncio.sleep(PROBE_EVERY_S)
    return await asyncio.gather(*probes)


def after(lab, action, seconds):
    """Runs action, and probes for so long: [(seconds since, name or None)]."""
    action()
    begin = time.monotonic()
    probes = namespace.inside(lab.client.network, lambda: asyncio.run(probe_for(lab.host(1).ip, seconds)))
    return [(at - begin, name) for at, name in probes]


def die_and_return(setting, keys, mesh_keys):
    with Lab(hosts=1, watch_loops=False) as lab:
        node, farm = lab.host(1), Farm(lab)
        servers = [farm.add(f"web{n}").start() for n in (1, 2, 3)]
        check = {"type": "http", "interval": f"{INTERVAL_S}s", "timeout": f"{TIMEOUT_S}s", "rise": RISE, "fall": FALL}
        node.start_daemon({"services": [service("web", WEB, HTTP, servers, scheduler="rr", check=check, **keys)], **mesh_keys}, timeout=60)
        wait_for(lambda: len(lab.client.flows(f"{node.ip}:{WEB}", 9).answers) == 3, 30, "all servers answer")
        lab.client.popen([lab.tools / "flows", "-n", 100 * LOAD_RATE, "-r", LOAD_RATE, "-c", 4096, "-t", 100, f"{node.ip}:{WEB}"],
                         stdout=subprocess.DEVNULL)
        victim, passed = servers[0], True
        for how, die, revive in (("nginx stops", victim.programs.stop, victim.programs.start),
                                 ("cable pulled", lambda: victim.link(False), victim.link)):
            failed = [at for at, name in after(lab, die, OUT_S + 4) if not name]
            scene = f"death, {setting}, {how}"
            is_hidden = how == "nginx stops" and keys != CHECK_ALONE  # a retry follows a refusal at once
            passed &= report(scene, f"out after {max(failed, default=0):.1f} s, of at most {OUT_S}; {len(failed)} failed meanwhile",
                             not failed if is_hidden else bool(failed) and max(failed) <= OUT_S)
            probes = after(lab, revive, BACK_S + 4)
            back, lost = min((at for at, name in probes if name == victim.name), default=None), sum(not name for _, name in probes)
            passed &= report(scene, f"back after {back and round(back, 1)} s, of at most {BACK_S}; {lost} failed meanwhile",
                             back is not None and back <= BACK_S and not lost)
        return passed


def death(_options):
    return all([die_and_return("defaults", {}, {}), die_and_return("check alone", CHECK_ALONE, WHOLE_TABLES)])
