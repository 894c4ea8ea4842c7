#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What a real swarm was asked, asked again: same status, same words, same shape of the reply?

    conformance_test.py HANDLERS-TOY        a node whose cluster is in one process
    conformance_test.py --socket SOCKET     a daemon; it must be in no swarm, and is in none afterwards

Says how many replies conform, and each difference. Those in differences.txt are meant; others, and those in it
that are no more, are failures.
"""
import json
import pathlib
import re
import shutil
import sys
import tempfile
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "unit/control/engine/cluster"))

from bed import Api, Toy, eventually  # noqa: E402
from distil import class_of  # noqa: E402
from shape import differences, shape_of  # noqa: E402

TOKEN = re.compile(r"<(\w+):(?:<service:)?([^<>]*)>+|<gone>")
SETTLED = {"running", "complete", "shutdown", "failed", "rejected", "orphaned", "pending"}
VERSION = "/v1.41"  # of the API: what it was recorded with


def is_settled(task):
    """One that was replaced before it had an address stays new."""
    return task["Status"]["State"] in SETTLED or (task["Status"]["State"], task["DesiredState"]) == ("new", "shutdown")


def has_its_ports(service):
    return service["Endpoint"]["Spec"].get("Ports") == service["Spec"].get("EndpointSpec", {}).get("Ports")


class Replay:
    """is_toy: the node can be made what a step needs; else such steps are left out."""

    def __init__(self, api, is_toy):
        self.api, self.is_toy = api, is_toy
        self.ids = {}  # ours, by what they are of
        self.passed_over = 0

    def find(self, match):
        """The id that stands for a recorded one; of what is no more, the one that it had, or any."""
        kind, name = match[1], match[2]
        if kind == "task":
            status, found = self.api.ask("GET", "/tasks?filters=" + urllib.parse.quote(json.dumps({"service": [name]})))
            found = found[0] if status == 200 and found else None
        elif kind:
            if name == "Master":
                name = self.api.get("/info")["Name"]
            status, found = self.api.ask("GET", f"/{kind}s/{name}")
            found = found if status == 200 else None
        else:
            found = None
        if found:
            self.ids[match[0]] = found.get("ID") or found["Id"]
        return self.ids.setdefault(match[0], f"{len(self.ids):025}")

    def resolve(self, value):
        return json.loads(TOKEN.sub(self.find, json.dumps(value)))

    def anonymous(self, text):
        for token, known in self.ids.items():
            text = text.replace(known, token)
        return text

    def version(self, path):
        target = "/swarm" if path.startswith("/swarm") else path.split("/update")[0]
        return str(self.api.get(target)["Version"]["Index"])

    def is_at_rest(self):
        """A change is answered before its consequences are stored: subnets, ports, tasks. The recordings were made after them."""
        status, services = self.api.ask("GET", "/services")
        if status != 200:
            return True
        tasks = self.api.get("/tasks")
        served = {task["ServiceID"] for task in tasks}
        return (all(map(is_settled, tasks))
                and all(service["ID"] in served and has_its_ports(service) for service in services)
                and all(network["Options"] for network in self.api.get("/networks") if network["Driver"] == "overlay"))

    def become(self, needs, over=False):
        kind, _, name = (needs or "").partition(":")
        if kind == "down":
            self.api.ask("POST", f"/toy/node?name={name}&state={'ready' if over else 'down'}")
        elif kind == "leaderless":
            self.api.ask("POST", f"/toy/leader?has={int(over)}")
        elif kind in ("worker", "locked"):
            self.api.ask("POST", f"/toy/state?is={'manager' if over else kind}")

    def can(self, step):
        if self.is_toy or (step.get("needs", "inactive") == "inactive" and "worker" not in step["path"]):
            return True
        self.passed_over += 1
        return False

    def ask(self, step):
        eventually(self.is_at_rest, f"the swarm is at rest before {step['from']}")
        path = self.resolve(step["path"])
        if path.startswith("/nodes/Master"):
            path = path.replace("Master", self.api.get("/info")["Name"])
        body = self.resolve(step["body"]) if "body" in step else None
        versioned = path
        if "version=N" in path:
            path = versioned.replace("version=N", "version=" + self.version(path))
        self.become(step.get("needs"))
        answer = self.api.ask(step["method"], VERSION + urllib.parse.quote(path, safe="/?&=:,"), body)
        while versioned != path and step["status"] == 200 and "out of sequence" in str(answer[1]):
            # An update that is under way has changed the service meanwhile: a user would try again.
            path = versioned.replace("version=N", "version=" + self.version(versioned))
            answer = self.api.ask(step["method"], VERSION + urllib.parse.quote(path, safe="/?&=:,"), body)
        self.become(step.get("needs"), over=True)
        return answer

    def compare(self, step, shapes):
        status, reply = self.ask(step)
        if status != step["status"]:
            yield f"status {status}, {self.anonymous(json.dumps(reply))}, not {step['status']}"
        elif "message" in step:
            if reply["message"] != self.resolve(step["message"]):
                yield f"\"{self.anonymous(reply['message'])}\", not \"{step['message']}\""
        elif isinstance(reply, (dict, list)):
            if step["path"].startswith("/info"):
                reply = {"Swarm": reply["Swarm"]}
            yield from differences(shapes.get(class_of(step["method"], step["path"])), shape_of(reply))


def known_differences():
    known = {}
    for line in (HERE / "differences.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            what, _, why = line.partition(" -- ")
            known[what] = why
    return known


def run(api, is_toy):
    recordings = json.loads((HERE / "recordings.json").read_text())
    replay = Replay(api, is_toy)
    known, found = known_differences(), {}
    steps = [step for step in recordings["steps"] if replay.can(step)]
    conform = 0
    for step in steps:
        name = class_of(step["method"], step["path"])
        different = [f"{name}: {what}" for what in replay.compare(step, recordings["shapes"])]
        conform += not different
        for what in different:
            found.setdefault(what, step["from"])
    new = [what for what in found if what not in known]
    print(f"{conform} of {len(steps)} replies conform; {replay.passed_over} requests were left out")
    for what, where in found.items():
        print(f"{'known' if what in known else 'NEW'}: {what}    ({where})")
    gone = [what for what in known if what not in found] if is_toy else []
    for what in gone:
        print(f"GONE, take it out of differences.txt: {what}")
    return 1 if new or gone else 0


def main(program, socket=None):
    if program == "--socket":
        return run(Api(socket), False)
    folder = tempfile.mkdtemp(prefix="conformance")
    toy = Toy(program, folder, "worker1", "worker2")
    try:
        return run(toy, True)
    finally:
        status = toy.end()
        print(toy.said(), end="")
        toy.log.close()
        shutil.rmtree(folder)
        assert status == 0, status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
