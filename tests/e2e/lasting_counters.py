# SPDX-License-Identifier: BSD-2-Clause
"""The counters that outlive a daemon: those of `fairlead counters`, and most of those in /metrics."""
import json
import re
import time

from metrics_test import PORT, Page

METRICS = ("--metrics-addr", f"127.0.0.1:{PORT}")
PAGE_KEPT_S = 0.25  # the daemon repeats a page for 200 ms
# What a daemon counts in its own memory, from zero at each start.
OF_THE_PROCESS = re.compile(r"process_|engine_daemon_|swarm_|fairlead_(raft_|image_|service_task_|task_placement_)")


class Counters:
    def __init__(self, hosts, has_metrics):
        self._hosts, self._has_metrics = hosts, has_metrics

    def read(self):
        """{(host's name, reason): packets} and {(host's name, metric, label value ...): value}"""
        found = {(host.name, reason): packets for host in self._hosts
                 for reason, packets in json.loads(host.fairlead("counters", "--json")).items()}
        if self._has_metrics:
            time.sleep(PAGE_KEPT_S)
            found |= {(host.name, *key): value for host in self._hosts for key, value in _lasting(Page(host)).items()}
        return found

    def fallen_in(self, action):
        """Runs action(), and describes each counter that is lower afterwards, or gone."""
        before = self.read()
        action()
        after = self.read()
        return [f"{' '.join(key)} fell from {value:.0f} to {after.get(key)}" for key, value in before.items()
                if after.get(key, 0) < value]


def _lasting(page):
    families = {name for name in re.findall(r"^# TYPE (\w+) (?:counter|histogram)$", page.text, re.MULTILINE)
                if not OF_THE_PROCESS.match(name)}
    return {key: value for key, value in page.values.items() if re.sub("_(bucket|sum|count)$", "", key[0]) in families}
