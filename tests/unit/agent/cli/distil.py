#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
distil.py GOLDEN WORDS DOCKER > recordings.json

Makes what cli_test.py replays. Of recordings of docker's CLI and a real swarm (GOLDEN: a folder with a JSON
file for each command) it takes the commands that `fairlead` has. Commands that wait for a service are asked
again of docker's CLI (the program DOCKER) with a server that replays, because of their many polls only
three were recorded. So are the command lines in WORDS, about the cluster of WORLD below.

Parts that are there more than once are told once, in "parts"; {"$": 5} is the sixth of them.
"""
import collections
import json
import pathlib
import re
import shlex
import sys
import tempfile
import time
from email.utils import parsedate_to_datetime

import replay

COMMANDS = {"swarm", "node", "service", "network", "secret", "config", "ps", "logs", "inspect", "stop", "kill",
            "images", "image", "pull", "pause", "unpause", "restart", "rename", "rm", "wait", "top", "diff", "tag", "load", "rmi", "volume", "info", "version", "events", "container"}
OTHERS = {"push", "history"}  # of image and container
ENDLESS = {"service_create_badimage"}  # somebody pressed Ctrl-C
STDIN = {"secret_create": "abc", "secret_create_dup": "abc", "config_create": "abc"}
# Places that nobody needs to know.
TOLD = [("/lab/nodes/Master/data", "/var/lib/docker"), ("registry-1.docker.io", "registry.example"),
        ("https://index.docker.io", "https://index.example")]
PART_MIN = 80

# A cluster, out of recordings: whose reply each path gets.
WORLD = {
    "GET /info": "info_swarm", "GET /version": "version", "GET /nodes": "node_ls_3mgr",
    "GET /services": "seed_service_ls", "GET /networks": "network_ls_stack", "GET /swarm": "swarm_join_token_worker",
    "GET /swarm/unlockkey": "swarm_unlock_key", "GET /tasks": "service_ps_drained", "GET /secrets": "secret_ls",
    "GET /configs": "config_ls", "GET /containers/json": "ps_all_nts", "GET /images/json": "images",
    "GET /volumes": "volume_ls",
}
# What is made or changed.
CHANGES = [["POST", "/services/create", None, 201, {"ID": "newservice"}],
           ["POST", "/networks/create", None, 201, {"Id": "newnetwork", "Warning": ""}],
           ["POST", "/secrets/create", None, 201, {"ID": "newsecret"}],
           ["POST", "/configs/create", None, 201, {"ID": "newconfig"}],
           ["POST", "/volumes/create", None, 201, {"Name": "newvolume"}],
           ["POST", "/swarm/init", None, 200, "vyhn81jk97qz1ntt1z0uxy0u4"],
           ["POST", "/swarm/join", None, 200, None], ["POST", "/swarm/leave", None, 200, None],
           ["POST", "/swarm/update", None, 200, None],
           *(["POST", f"/containers/a/{word}", None, 204, None]
             for word in ("pause", "unpause", "restart", "rename", "stop", "kill")),
           ["POST", "/containers/a/wait", None, 200, {"StatusCode": 3}], ["DELETE", "/containers/a", None, 204, None],
           ["GET", "/containers/a/changes", None, 200, [{"Path": "/x", "Kind": 1}, {"Path": "/y", "Kind": 2}]],
           ["GET", "/containers/a/top", None, 200, {"Titles": ["PID", "COMMAND"], "Processes": [["1", "sh"], ["22", "sleep 1"]]}],
           ["POST", "/containers/prune", None, 200, {"ContainersDeleted": ["a", "b"], "SpaceReclaimed": 1234567}],
           ["POST", "/volumes/prune", None, 200, {"VolumesDeleted": ["v"], "SpaceReclaimed": 5}],
           ["POST", "/networks/prune", None, 200, {"NetworksDeleted": ["n"]}],
           ["POST", "/images/prune", None, 200, {"ImagesDeleted": [{"Untagged": "x:1"}, {"Deleted": "sha256:1"}],
                                                 "SpaceReclaimed": 1000}],
           ["POST", "/images/web/tag", None, 201, None]]


def exchanges_of(recording):
    for one in recording["exchanges"]:
        if one["method"] != "HEAD":
            path = re.sub(r"^/v[0-9.]+", "", one["path"])
            yield [one["method"], path, one.get("body"), one["status"], one.get("response")]


def reply_of(golden, name, path):
    return next(reply for _, own, _, status, reply in exchanges_of(golden[name])
                if own.partition("?")[0] == path and status == 200)


def world(golden):
    """Lists, and each of their things by ID and by name."""
    for request, name in WORLD.items():
        method, path = request.split()
        reply = reply_of(golden, name, path)
        yield [method, path, None, 200, reply]
        for one in reply if isinstance(reply, list) and path != "/containers/json" else []:
            spec = one.get("Spec", {})
            names = {one.get("ID"), one.get("Id"), one.get("Name"), spec.get("Name"),
                     one.get("Description", {}).get("Hostname")} - {None, ""}
            for own in names:
                yield ["GET", f"{path}/{own}", None, 200, one]
                yield ["POST", f"{path}/{own}/update", None, 200, {"Warnings": None}]
                yield ["DELETE", f"{path}/{own}", None, 204 if path in ("/networks", "/secrets", "/configs") else 200, None]
    yield ["GET", "/services/hp", None, 200, reply_of(golden, "service_inspect_hostport", "/services/hp")]
    yield ["GET", "/services/rich", None, 200, rich(reply_of(golden, "service_inspect_hostport", "/services/hp"))]
    yield ["POST", "/services/ftuen8t1zgtx6k0z1s2y8w5u8/update", None, 200, {"Warnings": None}]
    yield from CHANGES


def rich(service):
    """A service that has something of everything that can be changed."""
    service = json.loads(json.dumps(service))
    spec = service["Spec"]
    spec["Labels"] = {"l": "1", "m": "2"}
    spec["EndpointSpec"]["Ports"].append({"Protocol": "udp", "TargetPort": 53, "PublishedPort": 53,
                                          "PublishMode": "ingress"})
    task = spec["TaskTemplate"]
    task["Networks"] = [{"Target": "o9xziw2yay2whn2983id9ul28"}, {"Target": "uov2qy51qzztkjqcz48lvbhhc", "Aliases": ["al"]}]
    task["Placement"] = {"Constraints": ["c==1", "a==2"], "Preferences": [{"Spread": {"SpreadDescriptor": "x"}}]}
    task["Resources"]["Limits"] = {"NanoCPUs": 500000000, "MemoryBytes": 5000000}
    task["Resources"]["Reservations"]["GenericResources"] = [{"DiscreteResourceSpec": {"Kind": "gpu", "Value": 2}}]
    task["ContainerSpec"].update({
        "Args": ["x"], "Env": ["B=2", "A=1"], "Groups": ["g2", "g1"], "CapabilityDrop": ["CAP_CHOWN"],
        "Hosts": ["1.2.3.4 h1", "1.2.3.5 h2"],
        "DNSConfig": {"Nameservers": ["1.1.1.1"], "Search": ["s"], "Options": ["o"]},
        "Secrets": [{"File": {"Name": "s1", "UID": "0", "GID": "0", "Mode": 292}, "SecretID": "f4nzaa4yz88yfj1c4sjdcr6ad",
                     "SecretName": "wstack_s1"}],
        "Configs": [{"File": {"Name": "/c1", "UID": "0", "GID": "0", "Mode": 292}, "ConfigID": "3a9b6c5x3609fwg1tkw2sk1q8",
                     "ConfigName": "wstack_c1"}]})
    return service


def hurry(exchanges):
    """Services are watched for 5 s after they converged; 0.3 s will do."""
    for method, path, _, status, reply in exchanges:
        if method == "GET" and path.startswith("/services/") and status == 200:
            reply["Spec"].setdefault("UpdateConfig", {"Parallelism": 1, "FailureAction": "pause", "MaxFailureRatio": 0,
                                                      "Order": "stop-first"})["Monitor"] = 300000000


def again(docker, recording, exchanges=None):
    """Asks docker's CLI, and notes when and what it said."""
    with tempfile.TemporaryDirectory() as folder:
        now = time.time()
        code, out, err, asked = replay.ask(f"{folder}/socket", docker, recording, exchanges=exchanges)
    recording.update(now=now, rc=code, stdout=out, stderr=err, asked=asked)
    return recording


def from_golden(golden, docker):
    for name, old in golden.items():
        words = old["argv"][1:]
        if old["argv"][0] != "docker" or words[0] not in COMMANDS or (len(words) > 1 and words[1] in OTHERS) \
                or name in ENDLESS:
            continue
        exchanges = list(exchanges_of(old))
        date = old["exchanges"][-1]["resp_headers"]["Date"]
        new = {"name": name, "argv": words, "rc": old["rc"], "stdout": old["stdout"], "stderr": old["stderr"],
               "now": parsedate_to_datetime(date).timestamp(), "exchanges": exchanges}
        for _, path, body, *_ in exchanges:
            if path == "/swarm/unlock":
                new["stdin"] = body["UnlockKey"] + "\n"
        if name in STDIN:
            new["stdin"] = STDIN[name]
        if old["rc"] == 130:  # Ctrl-C; here the server ends the stream
            new["rc"] = 0
        if name == "image_load":
            new.update(argv=["load"], stdin="abc")
            exchanges[-1][2] = "<3 bytes>"
        if old["tty"]:
            new["tty"] = True
        if old["exchanges_total"] > len(old["exchanges"]):
            new["polled"] = True
            hurry(exchanges)
            again(docker, new)
        yield new


def count(value, seen):
    """How often each part is there; what is in a part that is told once counts once."""
    text = json.dumps(value)
    if len(text) < PART_MIN:
        return
    seen[text] += 1
    if seen[text] == 1:
        for one in value.values() if isinstance(value, dict) else value if isinstance(value, list) else []:
            count(one, seen)


def intern(value, seen, parts):
    """Replaces what is there more than once."""
    text = json.dumps(value)
    if len(text) < PART_MIN:
        return value
    if text in parts:
        return {"$": parts[text][0]}
    told = value
    if isinstance(value, dict):
        told = {key: intern(one, seen, parts) for key, one in value.items()}
    elif isinstance(value, list):
        told = [intern(one, seen, parts) for one in value]
    if seen[text] < 2:
        return told
    parts[text] = len(parts), told
    return {"$": parts[text][0]}


def read(path):
    text = path.read_text()
    for place, told in TOLD:
        text = text.replace(place, told)
    return json.loads(text)


def main(golden, words, docker):
    golden = {path.stem: read(path) for path in sorted(pathlib.Path(golden).glob("*.json")) if "argv" in read(path)}
    cluster = list(world(golden))
    recordings = list(from_golden(golden, docker))
    for line in pathlib.Path(words).read_text().splitlines():
        if line and not line.startswith("#"):
            recordings.append(again(docker, {"name": line, "argv": shlex.split(line), "stdin": "abc", "version": "1.50"},
                                    cluster))
    seen, parts = collections.Counter(), {}
    count([cluster, recordings], seen)
    cluster, recordings = intern(cluster, seen, parts), [intern(one, seen, parts) for one in recordings]
    print('{"parts": [')
    print(",\n".join(json.dumps(told) for _, told in parts.values()))
    print('], "world":')
    print(json.dumps(cluster))
    print(', "recordings": [')
    print(",\n".join(json.dumps(one) for one in recordings))
    print("]}")


if __name__ == "__main__":
    main(*sys.argv[1:])
