# SPDX-License-Identifier: BSD-2-Clause
"""Managers of an earlier build apply the history, keep it in their snapshots, and have it whole after their upgrade."""
import base64

from lab import wait_for
from lab.meshes import SETTLE_S, found_cluster
from lab.servers import HTTP, Farm, service
from lab.tools import BUILD


def force_snapshots(lab):
    """By over 4 MiB of log, because earlier builds ignore --snapshot-interval."""
    engine, data = lab.hosts[0].engine, base64.b64encode(bytes(450_000)).decode()
    for number in range(10):
        status, reply = engine.ask("POST", "/configs/create", {"Name": f"ballast{number}", "Data": data})
        assert status == 201, reply
    first = engine.get("/configs/ballast0")["Version"]["Index"]
    wait_for(lambda: all(host.engine.snapshot_index() >= first for host in lab.hosts), SETTLE_S, "each manager has a new snapshot")


def play(lab, before):
    """Returns what went wrong."""
    found_cluster(lab, managers=3)
    first, second, third = lab.hosts
    farm, wrong = Farm(lab), []
    one, two = (farm.add(name).start() for name in ("one", "two"))

    def ask(host, method, path, body=None):
        status, reply = host.engine.ask(method, f"/fairlead/{path}", body, SETTLE_S)
        assert status == 200, reply
        return reply

    def file(name, port, target):
        return {"services": [service(name, port, target, [one], check={"type": "tcp"})]}

    def restart(host, build):
        host.engine.stop()
        host.use_build(build)
        host.engine.start()
        wait_for(lambda: host.engine.ask("PUT", "/fairlead/mesh", {"services": []}, SETTLE_S)[0] == 200, SETTLE_S, f"{host.name} is back")

    def expect(what, found, expected):
        if found != expected:
            wrong.append(f"history: {what} is {found}, and not {expected}")

    ask(first, "PUT", "mesh", file("web", 8000, HTTP))
    ask(first, "PATCH", f"servers/{one.ip}", {"weight": 2})
    stored = ask(first, "GET", "mesh")
    restart(third, BUILD)
    expect("the earlier build's state", ask(third, "GET", "mesh"), stored)
    wait_for(lambda: ask(third, "GET", "status")["level"] == "ok", SETTLE_S, "the status is green beside earlier nodes")
    expect("the nodes' status", [node["state"] for node in ask(third, "GET", "status")["nodes"]], ["older", "older", "ready"])
    expect("the answer to a verified apply", third.engine.ask("PUT", "/fairlead/mesh?verify", file("web", 8000, 81), SETTLE_S)[0], 409)
    ask(third, "PUT", "mesh", file("web", 8000, 81))
    ask(third, "PUT", f"services/web/servers/{two.ip}", {})
    for port in range(8001, 8011):
        ask(first, "PUT", "mesh", file("unrecorded", port, HTTP))
    history = ask(third, "GET", "history")
    expect("the number of changes", len(history), 4)
    force_snapshots(lab)
    restart(third, before)
    for host in second, first, third:
        restart(host, BUILD)
        expect(f"that of {host.name}", ask(host, "GET", "history"), history)
    ask(first, "POST", "rollback")
    unrecorded, web = ask(second, "GET", "mesh")["services"]
    stored["services"][0]["backends"].append(two.backend())
    expect("the state after a rollback", (web, unrecorded["ports"][0]["published"]), (stored["services"][0], 8010))
    return wrong
