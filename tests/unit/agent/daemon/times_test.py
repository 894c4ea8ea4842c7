#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Times that users give and are given are in the right unit: times_test.py FAIRLEADD

A wait must not end early; a moment must lie between two looks at the clock. For containers.c, runtime_run.c, runtime_probe.c,
create_order.c, logs.c, events.c, event_hub.c, json.c, this_node.c and process.c.
"""
import contextlib
import datetime
import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import BoxTest, eventually, frames, main  # noqa: E402

BEGUN = int(time.time())


def seconds(moment):
    return datetime.datetime.fromisoformat(moment).timestamp() if isinstance(moment, str) else moment


class TimesTest(BoxTest):
    flags = ("--metrics-addr", "127.0.0.1:9323")

    def is_of_this_run(self, *moments):
        for moment in moments:
            self.assertTrue(BEGUN - 1 <= seconds(moment) <= time.time() + 1, moment)

    @contextlib.contextmanager
    def lasts(self, least_s):
        """Yields when that will be over."""
        end = time.time() + least_s
        yield end
        self.assertGreater(time.time(), end - least_s / 2)

    def test_moments_of_a_container(self):
        self.once("brief", "echo", "said")
        self.node.post("/containers/brief/wait")
        shown = self.node.get("/containers/brief/json")
        logged = frames(self.node.get("/containers/brief/logs?stdout=1&timestamps=1"))[0].split()[0]
        self.is_of_this_run(shown["Created"], shown["State"]["StartedAt"], logged, shown["State"]["FinishedAt"],
                            self.node.get("/containers/json?all=1")[0]["Created"])
        kept = json.loads(pathlib.Path(shown["LogPath"]).read_text())["time"]
        self.assertEqual(seconds(logged), seconds(kept))

    def test_moments_of_a_node(self):
        self.node.init()
        self.addCleanup(self.node.post, "/swarm/leave?force=1")
        page = self.node.inside("curl", "-s", "http://127.0.0.1:9323/metrics", capture_output=True, text=True).stdout
        started = next(float(line.split()[1]) for line in page.splitlines() if line.startswith("process_start_time_seconds"))
        self.is_of_this_run(started, self.node.get("/info")["SystemTime"], self.node.get("/swarm")["CreatedAt"],
                            *(network["Created"] for network in self.node.get("/networks")))
        self.node.serve("web", 1, self.node.name, "sh", "-c", "echo said; exec sleep 1000")
        logs = "/services/web/logs?stdout=1&timestamps=1"
        eventually(lambda: b"said" in (self.node.get(logs) or b""), "its task speaks")
        container = self.node.get("/containers/json")[0]["Id"]
        self.assertEqual(self.node.get(logs), self.node.get(f"/containers/{container}/logs?stdout=1&timestamps=1"))
        self.is_of_this_run(self.node.get("/tasks")[0]["Status"]["Timestamp"])

    def test_grace_is_in_seconds(self):
        self.once("deaf", "sleep", "1000")
        with self.lasts(1):
            self.node.post("/containers/deaf/stop?t=1")
        self.once("deaf-too", "sleep", "1000", StopTimeout=1)
        with self.lasts(1):
            self.node.post("/containers/deaf-too/stop")

    def test_followers_stay_until_the_moment_that_they_name(self):
        self.once("quiet", "sleep", "1000")
        with self.lasts(0.3) as end:
            self.node.get(f"/containers/quiet/logs?stdout=1&follow=1&until={end:.3f}")
        with self.lasts(0.3) as end:
            told = self.node.get(f"/events?since={BEGUN}&until={end:.3f}")
        for event in map(json.loads, told.splitlines()):
            self.is_of_this_run(event["time"], event["timeNano"] / 1e9)

    def test_health_checks_keep_their_times(self):
        self.once("slow", "sleep", "1000", Healthcheck={"Test": ["CMD", "sleep", "1000"], "Interval": 200_000_000, "Timeout": 300_000_000})

        def checks():
            return self.node.get("/containers/slow/json")["State"]["Health"]["Log"] or []
        eventually(lambda: len(checks()) >= 2, "it is checked twice")
        first, second = checks()[:2]
        self.assertIn("300 ms", first["Output"])
        self.assertGreater(seconds(second["End"]) - seconds(first["Start"]), 0.4)


if __name__ == "__main__":
    main()
