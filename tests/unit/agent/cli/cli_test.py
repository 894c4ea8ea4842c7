#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
cli_test.py FAIRLEAD CLOCK [-k NAME]: `fairlead` says and asks what docker's CLI did.

Each command of recordings.json is run against a server that answers as it did then. Exit code, stdout, stderr and
all requests have to be the same. Differences that are meant stand in differences.txt with their reason.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import replay

HERE = pathlib.Path(__file__).parent
# Recordings tell the second; the part of it decides whether something was 5 or 6 seconds ago.
CLOCK_STEPS = [0.5, *(step / 20 for step in range(0, 30))]
# What each program says of itself.
OWN = [(r"(?m)^( Version: +)\S+(?=\n( API| Context))", r"\1own"), (r"(?m)^ (Go version|Git commit|Built): .*\n(?=.*\n)", "")]


def whole(value, parts):
    """With the parts that are told elsewhere."""
    if isinstance(value, dict):
        if list(value) == ["$"]:
            return parts[value["$"]]
        return {key: whole(one, parts) for key, one in value.items()}
    return [whole(one, parts) for one in value] if isinstance(value, list) else value


def load():
    data = json.loads((HERE / "recordings.json").read_text())
    parts = []
    for part in data["parts"]:  # each is made of earlier ones
        parts.append(whole(part, parts))
    return whole(data["world"], parts), whole(data["recordings"], parts)


def differences():
    lines = [line for line in (HERE / "differences.txt").read_text().splitlines() if line and line[0] != "#"]
    return dict(line.split("\t", 1) for line in lines)


def without_repeats(text):
    """How often a state was polled is chance."""
    lines = re.split(r"(?<=\n)|(?<=B)(?=\033)", text)
    return "".join(line for i, line in enumerate(lines) if not i or line != lines[i - 1])


def comparable(recording, said):
    code, out, err, asked = said
    if recording.get("polled"):
        out, asked = without_repeats(out), [one for i, one in enumerate(asked) if one not in asked[:i]]
    for pattern, text in OWN:
        out = re.sub(pattern, text, out)
    # Only fairlead warns of flags without effect, and for that it asks for the daemon's info.
    err = re.sub(r"(?m)^warning: --\S+ has no effect .*\n", "", err)
    if recording["argv"][:2] in (["swarm", "init"], ["swarm", "update"]):
        asked = [one for one in asked if one[:2] != ["GET", "/info"]]
    return {"exit code": code, "stdout": out, "stderr": err, "requests": asked}


def expected(recording):
    asked = recording.get("asked")
    if asked is None:
        asked = [[method, replay.readable(path), body] for method, path, body, *_ in recording["exchanges"]]
    return comparable(recording, (recording["rc"], recording["stdout"], recording["stderr"], asked))


def environment(clock, now):
    return {"LD_PRELOAD": clock, "FIXED_CLOCK": repr(now), "GCOV_PREFIX": os.environ.get("GCOV_PREFIX", ""),
            "ASAN_OPTIONS": "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")}


def run(socket, program, clock, recording, world):
    """What differs: {"stdout": (docker's, ours)}; empty if nothing does."""
    wanted, best = expected(recording), None
    for step in [0] if "asked" in recording else CLOCK_STEPS:
        env = environment(clock, recording["now"] + step)
        said = comparable(recording, replay.ask(socket, program, recording, env, None if "exchanges" in recording else world))
        best = {key: (wanted[key], said[key]) for key in wanted if wanted[key] != said[key]}
        if not best or set(best) != {"stdout"}:
            break
    return best


def tell(name, found):
    print(f"not ok - {name}")
    for key, (docker, own) in found.items():
        if key == "requests":
            for i in range(max(len(docker), len(own))):
                pair = [json.dumps(one[i]) if i < len(one) else "-" for one in (docker, own)]
                if pair[0] != pair[1]:
                    print(f"#   request {i + 1}\n#     docker   {pair[0][:1500]}\n#     fairlead {pair[1][:1500]}")
        else:
            print(f"#   {key}\n#     docker   {docker!r:.1500}\n#     fairlead {own!r:.1500}")


def groups_say_what_they_have(program):
    """As docker 28.2 does: who asks for help reads it on stdout, who forgot the command the same on stderr; 0 both times."""
    asked, forgot = (subprocess.run([program, "service", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
                     for words in (["--help"], []))
    return ((asked.returncode, asked.stderr, forgot.returncode, forgot.stdout) == (0, "", 0, "") and asked.stdout == forgot.stderr
            and "  create      Create a new service" in asked.stdout)


def main(fairlead, clock, *options):
    only = options[1] if options else ""
    world, recordings = load()
    meant, same, listed, wrong = differences(), 0, 0, 0
    # Sanitizers make each start long: they are shown every eighth.
    every = 8 if "FL_SANITIZED" in os.environ else 1
    recordings = [recording for recording in recordings if only in recording["name"]][::every]
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(4) as pool:
        program = f"{folder}/docker"  # it calls itself as it is called
        os.symlink(os.path.abspath(fairlead), program)
        if not groups_say_what_they_have(program):
            print("not ok - docker service, docker service --help")
            wrong += 1
        results = pool.map(lambda at: run(f"{folder}/{at[0]}", program, os.path.abspath(clock), at[1], world),
                           enumerate(recordings))
        for recording, found in zip(recordings, results):
            name = recording["name"]
            if bool(found) == (name in meant):
                same, listed = same + (not found), listed + bool(found)
                continue
            wrong += 1
            if found:
                tell(name, found)
            else:
                print(f"not ok - {name}: differences.txt has it, but there is no difference")
    print(f"{same} of {same + listed + wrong} commands as docker's CLI, {listed} differ as meant, {wrong} wrong")
    return bool(wrong)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
