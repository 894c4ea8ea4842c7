#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A real Prometheus with the shipped files watches a balancer of ordinary servers. tests/nightly/alerts goes on from here."""
import contextlib
import json
import shutil
import subprocess
import sys
import unittest
import urllib.parse

from metrics_stack_test import FOLDER, queries
from premises import Premises, body_of
from support import Http, wait_for
from lab import flood
from lab.servers import HTTP, VIP, service

WAIT_S = 90


class Watched(Premises):
    mode, watch_loops = "tc", False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = shutil.copytree(FOLDER / "prometheus", cls.lab.dir / "prometheus")
        (folder / "static/nodes.yml").write_text("- targets: [127.0.0.1:9323]")
        cls.node.start_daemon({"services": [cls.web()]}, ("--metrics-addr", "127.0.0.1:9323"), timeout=WAIT_S)
        cls.node.popen(["prometheus", f"--config.file={folder}/balancers.yml", f"--storage.tsdb.path={folder}/data"], stderr=subprocess.DEVNULL)

    @classmethod
    def web(cls, *more):
        return service("web", HTTP, HTTP, [cls.one, *more], addresses=[VIP], check={"type": "tcp"})

    def serve(self, services):
        """Without a key, which would say that other balancers run the file too."""
        self.node.reload({"services": services}, timeout=WAIT_S)

    def ask(self, query):
        said = body_of(self.node, "127.0.0.1", 9090, f"/api/v1/query?query={urllib.parse.quote(query)}", timeout=WAIT_S) or ""
        return json.loads(said)["data"]["result"] if said.startswith('{"status":"success"') else []

    def flood(self, port, rate, seconds):
        process = self.client.popen([sys.executable, flood.__file__, VIP, port, rate * seconds, seconds], stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)


class StaticTest(Watched, unittest.TestCase):
    dashboards = ("mesh", "service", "node", "servers")

    def test_panels_and_figures_under_a_flood(self):
        self.serve([self.web(self.two.backend(port=9))])
        for _ in range(20):
            self.enterContext(Http(self.client, VIP, HTTP)).whoami()
        self.flood(HTTP, 500, 4)

        def empty():
            return [panel for name in self.dashboards for panel, query in queries(FOLDER / f"grafana/dashboards/{name}.json") if not self.ask(query)]

        def figures():
            return [round(float(found["value"][1])) for query in ("service:fairlead_open_connections:sum", "sum(fairlead_service_usable_servers)",
                                                                  "fairlead_service_source_ports_used_ratio * 31744 / 100") for found in self.ask(query)]

        def counts():
            lines = self.one.output(f"ss -Htn state connected sport = :{HTTP}").splitlines()
            return [sum(line.startswith("ESTAB") for line in lines), 1, round(len(lines) / 100)]
        with contextlib.suppress(TimeoutError):
            wait_for(lambda: figures() == counts() == [20, 1, 20], WAIT_S / 2, "the figures are the server's", every=1)
        self.assertEqual((figures(), counts()), ([20, 1, 20],) * 2)
        self.repeat(lambda: body_of(self.client, VIP), 0.2)
        with contextlib.suppress(TimeoutError):
            wait_for(lambda: not empty(), WAIT_S / 2, "all panels have data", every=2)
        self.assertEqual(empty(), [])
        self.assertEqual([found["metric"]["name"] for found in self.ask("task:fairlead_failing:info")], [f"{self.two.ip}:9"])


class ClusterTest(StaticTest):
    managers, dashboards = 1, (*StaticTest.dashboards, "control-plane")


if __name__ == "__main__":
    unittest.main()
