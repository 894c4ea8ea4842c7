#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
failures_test.py FAIRLEAD CLOCK: no command of `fairlead` takes a daemon's error for a success.

Recorded commands that went well are run again, once for each of their requests, which then fails.
"""
import concurrent.futures
import os
import re
import sys
import tempfile

import cli_test
import replay

TROUBLE = "the daemon is in trouble"
# "COMMAND: REQUEST" that the command can do without: a digest, a warning, a name in place of an ID.
DISPENSABLE = re.compile(r"/distribution/|^(network rm|service inspect): GET /networks/|"
                         r" ps: GET /services/|^service ps: GET /nodes/|^service logs: GET /(nodes|tasks)/\*$")


def shape(method, path):
    """Without the object's name, and the query."""
    return f"{method} " + re.sub(r"^/(?!swarm)(\w+)/(?!create$|prune$|json$)[^/]+", r"/\1/*", path.partition("?")[0])


def trials(recordings):
    """{name: (recording, method, path)}: each kind of request of each command, once."""
    found = {}
    for recording in recordings:
        words = recording["argv"]
        if recording["rc"] or recording.get("tty") or recording["name"] in cli_test.differences():
            continue
        for method, path, _ in cli_test.expected(recording)["requests"]:
            found.setdefault(f"{' '.join(words[:2])}: {shape(method, path)}", (recording, method, path))
    return found


def main(program, clock):
    world, recordings = cli_test.load()

    def complaint(number, trial):
        name, (recording, method, path) = trial
        others = [one for one in recording.get("exchanges", world) if (one[0], replay.readable(one[1])) != (method, path)]
        failure = [method, path, None, 500, {"message": TROUBLE}]
        code, out, err, _ = replay.ask(f"{folder}/{number}", program, recording, cli_test.environment(clock, recording["now"]),
                                       [failure, *others])
        is_good = code == 0 if DISPENSABLE.search(name) else code == 1 and TROUBLE in out + err
        return None if is_good and "Sanitizer" not in err else f"not ok - {name}: exit {code} {err[:300]!r}"

    every = trials(recordings)
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(4) as pool:
        wrong = list(filter(None, pool.map(complaint, range(len(every)), every.items())))
    print(*wrong, f"{len(every)} requests failed, {len(wrong)} not as they should", sep="\n")
    return bool(wrong) or len(every) < 100


if __name__ == "__main__":
    sys.exit(main(*map(os.path.abspath, sys.argv[1:])))
