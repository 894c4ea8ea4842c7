#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
An operator's look at a load balancer with servers: curl on the node, the commands, the metrics and the live page.

    client1 --+-- host1 (and the namespace "app1") --+-- web1, web2; nothing listens at web2:81
"""
import json
import os
import pathlib
import signal
import unittest

from support import connect, make_socket, start_lab, wait_for
from metrics_test import PORT, Page
from lab.browser import Browser
from lab.servers import HTTP, Farm, service
from lab.tools import BUILD

PAGE = "127.0.0.1:9324"
WEB, NAT, APP = 8000, 8001, 8002
WAIT_S = 30
SCREENSHOTS = os.environ.get("FL_SCREENSHOTS")


class ServerViewsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1)
        cls.node, farm = cls.lab.host(1), Farm(cls.lab)
        cls.web1, cls.web2 = (farm.add(name).start(http=(HTTP, 8080), echo=(), lines=()) for name in ("web1", "web2"))
        backends = [cls.web1, cls.web2, cls.web2.backend(port=81), cls.web1.backend(port=8080, backup=True)]
        cls.mesh = cls.lab.mesh([cls.lab.service("app", APP, HTTP, [cls.node.task("app1")])])
        cls.mesh["services"] += [service("web", WEB, HTTP, backends, scheduler="rr", check={"type": "tcp"}),
                                 service("astray", NAT, HTTP, [cls.web1], forward="nat", hairpin=False)]
        cls.start()
        wanted = [("active", "up"), ("active", "up"), ("failed", "down"), ("standby", "up")]
        wait_for(lambda: [(row["state"], row["health"] and row["health"]["state"])
                          for row in cls.show("backends", "--service=web")] == wanted, WAIT_S, "each check has a result")

    @classmethod
    def start(cls):
        cls.node.start_daemon(cls.mesh, ["--metrics-addr", f"127.0.0.1:{PORT}", "--page-addr", PAGE], WAIT_S)

    @classmethod
    def show(cls, *words):
        return json.loads(cls.node.fairlead(*words, "--json"))

    def test_curl_on_the_node_is_balanced(self):
        answers = [self.node.curl(f"http://{host}:{WEB}/whoami").split()[0] for host in ("localhost", self.node.ip)]
        self.assertEqual(sorted(answers), ["web1", "web2"])

    def test_the_commands_need_no_daemon(self):
        self.assertEqual(self.node.kill_daemon(signal.SIGINT), 0)
        self.addCleanup(self.start)
        words = ("trace", "--src", f"{self.lab.client.ip}:40000", "--dst", f"host1:{WEB}")
        foretold, = {self.node.fairlead(*words).split("\n  server ")[-1].split()[0] for _ in range(2)}
        with connect(self.lab.client, self.node.ip, WEB) as held:
            client = "{}:{}".format(*held.getsockname())
            flow, = wait_for(lambda: [flow for flow in self.show("flows") if flow["client"] == client
                                      and flow["state"] == "established"], WAIT_S, "the flow is listed")
            self.assertEqual((flow["server"], flow["source"].split(":")[0]), (f"{foretold}:{HTTP}", self.node.ip))
            self.assertIn((foretold, 1), [(row["address"], row["active"]) for row in self.show("backends", "--service=web")])
        self.assertRegex(self.node.fairlead("backends"), rf"web +{self.web2.ip}:81 +fullnat +failed .* down for .*refused")
        self.assertGreater(self.show("counters")["server_reply"], 0)

    def test_the_doctor_finds_replies_that_bypass_the_node(self):
        with make_socket(self.lab.client) as one_syn:
            one_syn.setblocking(False)
            one_syn.connect_ex((self.node.ip, NAT))
        wait_for(lambda: any(flow["idle_seconds"] > 2 for flow in self.show("flows", "--service=astray")), WAIT_S, "it stalls")
        findings = json.loads(self.node.fairlead("doctor", "--json", check=False))["findings"]
        self.assertEqual([(found["check"], found["cure"]) for found in findings if found["check"] in ("health", "replies")],
                         [("health", None), ("replies", f"ip route replace default via {self.node.ip}   # on the server")])

    def test_metrics(self):
        page = Page(self.node)
        self.assertEqual(page.check(), "")
        self.assertEqual([page["fairlead_server_up", "web", name] for name in (self.web2.ip, f"{self.web2.ip}:81")], [1, 0])
        self.assertEqual(page["fairlead_service_usable_servers", "web", "primary"], 2)

    def test_the_live_page(self):
        profile = self.lab.dir / "browser"
        profile.mkdir()
        browser = self.enterContext(Browser(self.node.popen, profile))
        browser.look(1280, 800)
        browser.open(f"http://{PAGE}/")

        def shows_traffic():
            self.lab.client.curl(f"http://{self.node.ip}:{WEB}/whoami")
            return "↑" in browser.text("#servers")
        wait_for(shows_traffic, WAIT_S, "a server has traffic")
        self.assertEqual(browser.text("#summary"), "host1, 3 services, 3 of 5 servers usable")
        self.assertRegex(browser.text(".server[data-stage=failed]"), rf"(?s){self.web2.ip}:81.*down since .*refused")
        self.assertIn("app", browser.text("#nodes .task[data-stage=running]"))
        for width in (1280, 360):
            browser.look(width, 800)
            self.assertLessEqual(browser.evaluate("document.documentElement.scrollWidth"), width)
            if SCREENSHOTS:
                browser.screenshot(pathlib.Path(SCREENSHOTS) / f"servers-{width}.png")
        self.assertEqual(browser.errors, [])

    def test_the_page_is_not_opened_to_all_without_a_token(self):
        said = self.node.run([BUILD / "agent/daemon/fairleadd", "--static", self.node.daemon.mesh_path, "--check",
                              "--page-addr", f"{self.node.ip}:9325"], check=False)
        self.assertEqual((said.returncode, "--page-token-file FILE" in said.stderr), (2, True))


if __name__ == "__main__":
    unittest.main()
