#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
`fairlead status` and the live page on README.md's three nodes, and on a static pair: green while all is well, and not green with the
cause for each planted fault. With FL_ALONE=1 the manual's times are asserted too, and the healthy spell lasts ten minutes.
tests/unit/agent/status/summary_test.c has the rules.
"""
import contextlib
import json
import os
import pathlib
import random
import signal
import socket
import sys
import threading
import time
import unittest

from arrivals import Arrivals
from premises import WAIT_S
from readme_examples import ClusterExample, Example
from support import IS_ALONE, connect, make_socket, wait_for
from lab.announced import wait_holder
from lab.browser import Browser
from lab.lab import KEY
from lab.members import START_S
from lab.tools import BUILD, program

SEED = int(os.environ.get("FL_SEED") or random.randrange(1 << 32))
HEALTHY_S = int(os.environ.get("FL_SECONDS", 600 if IS_ALONE else 5))
SCREENSHOTS = os.environ.get("FL_SCREENSHOTS")
NOTICE_S, ANSWER_S, GRACE_S = 10, 1, 3
LEVELS = ("ok", "warning", "critical", "unknown")
PAGE = "127.0.0.1:9324"
SYNC_PORT = 4789


def texts(status):
    return "\n".join(f"{problem['text']} (on {', '.join(problem['nodes'])})" for problem in status["problems"])


class Watched:
    """For an Example."""

    def ask(self, *words, host=None):
        return (host or self.node).run([program(BUILD, "fairlead"), "status", *words], check=False)

    def status(self, host=None):
        done = self.ask("--json", host=host)
        status = json.loads(done.stdout)
        self.assertEqual(done.returncode, LEVELS.index(status["level"]), done.stdout)
        return status

    def wait_status(self, holds, what, host=None, within=WAIT_S):
        with contextlib.suppress(TimeoutError):
            return wait_for(lambda: holds(status := self.status(host)) and status, within, what, every=0.2)
        self.fail(f"{what}, but:\n{self.ask(host=host).stdout}")

    def wait_green(self, host=None):
        return self.wait_status(lambda status: status["level"] == "ok" and status["survives"], "all is well", host, START_S)

    def notice(self, level, *words, host=None):
        """Right after the fault was planted."""
        began = time.monotonic()
        self.wait_status(lambda status: status["level"] != "ok", "the status is not green", host)
        took_s = time.monotonic() - began
        status = self.wait_status(lambda status: status["level"] == level and all(word in texts(status) for word in words),
                                  f"the status is {level}, and says {words}", host)
        screen = self.ask(host=host).stdout
        print(f"{self.id()}: not green after {took_s:.1f} s: {screen.splitlines()[0]}", file=sys.stderr)
        if SCREENSHOTS:
            print(screen, file=sys.stderr)
        if IS_ALONE:
            self.assertLess(took_s, NOTICE_S)
        return status

    def filter(self, machine, rule):
        self.change(machine, f"nft 'table inet test {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}'",
                    "nft delete table inet test")

    def traffic(self, rate=50):
        return self.enterContext(Arrivals(self.client, self.address, self.port, rate))

    def web(self, status):
        return next(service for service in status["services"] if service["name"] == "web")

    def browse(self, width=1280, height=900):
        profile = self.lab.dir / f"browser-{self._testMethodName}"
        profile.mkdir()
        browser = self.enterContext(Browser(self.node.popen, profile))
        browser.look(width, height)
        browser.open(f"http://{PAGE}/")
        return browser

    def see(self, browser, selector, *words):
        with contextlib.suppress(TimeoutError):
            return wait_for(lambda: all(word in browser.text(selector) for word in words), WAIT_S, f"the page shows {words}", every=0.2)
        self.fail(f"{selector} lacks {words}:\n{browser.text()[:3000]}")

    def keep_picture(self, browser, name):
        self.assertEqual(browser.errors, [])
        if SCREENSHOTS:
            browser.screenshot(pathlib.Path(SCREENSHOTS) / f"{name}.png")


class Cluster(Watched, ClusterExample):
    watch_loops = True
    arguments = ("--page-addr", PAGE)

    def setUp(self):
        super().setUp()
        self.wait_green()
        self.holder = self.serving_node()
        self.standby, self.other = (host for host in self.lab.hosts if host is not self.holder)

    def apply(self, **keys):
        """Until the test ends. A key with None is left out."""
        service = {key: value for key, value in (self.mesh["services"][0] | keys).items() if value is not None}
        self.addCleanup(self.node.reload, self.mesh)
        self.node.reload({"services": [service]})

    def pull_cable(self, machine):
        machine.link(False)
        self.addCleanup(machine.link)

    def kill_daemon(self, host):
        host.kill_daemon()
        self.addCleanup(host.daemon.start)


class StatusTest(Cluster, unittest.TestCase):
    def test_a_healthy_site_and_a_dead_server(self):
        self.traffic()
        status = self.wait_status(lambda status: 40 < self.web(status)["rates"]["connections"] < 60, "the rate is the clients'")
        self.assertEqual((status["level"], status["complete"], status["problems"]), ("ok", True, []))
        self.assertEqual(status["addresses"], [{"address": self.address, "announce": "arp", "holders": [self.holder.name]}])
        self.assertEqual({node["name"]: (node["state"], node["rates"]["connections"] > 0) for node in status["nodes"]},
                         {host.name: ("ready", host is self.holder) for host in self.lab.hosts})
        self.assertRegex(self.ask().stdout, rf"(?s)^OK: 1 service, 2 of 2 backends usable, 3 nodes\n.*\nweb +{self.address}:80/tcp +2 of 2 ")
        browser = self.browse()
        self.see(browser, "#verdict", "OK", "would survive")
        self.see(browser, "#servers", "2 of 2 servers usable", self.one.ip, self.two.ip, "↑")
        self.see(browser, "#nodes", f"holds {self.address}")
        self.assertNotIn("scratch", browser.text())

        self.one.programs.kill()
        status = self.notice("warning", "1 of 2 servers has failed", self.one.ip, "refused")
        self.assertEqual((self.web(status)["usable"], [row["server"] for row in self.web(status)["servers"]]), (1, [self.one.ip]))
        self.see(browser, "#verdict", "Warning", "1 of 2 servers has failed")
        self.see(browser, "#servers", "1 of 2 servers usable")
        self.see(browser, ".server[data-stage=failed]", self.one.ip, "refused")
        for plot in ("connections", "failures", "bytes"):
            wait_for(lambda: browser.evaluate(f"!!document.querySelector('.plot[data-id={plot}] path').getAttribute('d')"), WAIT_S, plot)
        self.keep_picture(browser, "status-dead-server")


class FaultsTest(Cluster, unittest.TestCase):
    """A test ends with the repair, and the next begins by waiting for green."""
    servers = ("one", "two", "far")

    @classmethod
    def tearDownClass(cls):
        wait_for(lambda: cls.node.run([program(BUILD, "fairlead"), "status"], check=False).returncode == 0, START_S, "all is well")

    def apply_address(self, address):
        self.apply(addresses=[address], sources=[address])

    def correct_address(self):
        """A removed source lingers only if it can have flows."""
        self.node.reload(self.mesh)
        self.assertEqual([row["address"] for row in self.status()["addresses"]], [self.address])

    def test_address_of_another_machine(self):
        self.add(self.two, "address", "10.99.0.77/24 dev eth0")
        self.apply_address("10.99.0.77")
        self.notice("critical", "10.99.0.77", self.two.output("cat /sys/class/net/eth0/address"))
        self.correct_address()

    def test_address_of_the_gateway(self):
        self.apply_address(self.router.ip)
        self.notice("critical", self.router.ip, "gateway")
        self.correct_address()

    def test_address_on_no_subnet(self):
        self.apply_address("192.0.2.10")
        self.notice("critical", "192.0.2.10", "subnet")
        self.correct_address()

    def test_address_of_a_node(self):
        self.apply(addresses=[self.standby.ip], sources=None)
        self.notice("critical", self.standby.ip)

    def test_broadcast_address(self):
        self.apply_address("10.99.0.255")
        self.notice("critical", "10.99.0.255", "broadcast")

    def test_wrong_target(self):
        self.apply(ports=[{"published": 80, "target": 81}])
        self.notice("critical", "no usable server", "refused", "81")

    def test_wrong_target_without_a_check(self):
        self.apply(ports=[{"published": 80, "target": 81}], check=None)
        self.traffic()
        self.notice("critical", "no usable server", "refuses")

    def test_wrong_target_of_a_second_port(self):
        self.apply(ports=[{"published": 80}, {"published": 443, "target": 81}])
        self.notice("critical", "refused at port 81")

    def test_wrong_target_of_udp(self):
        self.apply(ports=[{"published": 53, "target": 54, "protocol": "udp"}], check=None)

        def is_critical(status):
            with make_socket(self.client, socket.SOCK_DGRAM) as asking:
                asking.sendto(b"x", (self.address, 53))
            return status["level"] == "critical"
        self.assertIn("refuses datagrams at port 54", texts(self.wait_status(is_critical, "all servers refuse")))

    def test_drained_node_withdraws_its_route_without_a_warning(self):
        self.apply(addresses=["192.0.2.10"], announce="route", sources=None, check=None)
        self.wait_status(lambda status: any(len(row["holders"]) == 3 for row in status["addresses"]), "all export the route")
        self.node.fairlead("node", "update", "--availability", "drain", self.standby.name)
        self.addCleanup(self.node.fairlead, "node", "update", "--availability", "active", self.standby.name)
        self.wait_status(lambda status: any(len(row["holders"]) == 2 for row in status["addresses"]), "two export it")
        time.sleep(GRACE_S + 2)
        self.assertNotIn("192.0.2.10:", texts(self.status()))

    def test_mtu_hole(self):
        self.change(self.lab.switch, f"ip link set {self.one.name} mtu 1200", f"ip link set {self.one.name} mtu {self.lab.mtu}")
        self.notice("warning", self.one.ip, "MTU")

    def test_nat_without_a_route_back(self):
        self.addCleanup(self.node.reload, self.mesh)
        service = {key: value for key, value in self.mesh["services"][0].items() if key != "sources"}
        self.node.reload({"floating": ["10.99.0.201"], "services": [service | {"forward": "nat"}]})
        self.notice("critical", self.one.ip, "10.99.0.201")

    def test_dr_server_without_the_address_is_no_alarm_once_it_is_out(self):
        self.addCleanup(self.two.reset)
        self.two.prepare("dr", vip=self.address)
        self.apply(forward="dr", sources=None)
        status = self.wait_status(lambda status: self.web(status)["usable"] == 1 and f"not at {self.address}" in texts(status),
                                  "one server is out, and its fault is named")
        self.assertEqual(status["level"], "warning", texts(status))

    def test_cable_of_the_holder(self):
        self.pull_cable(self.holder)
        self.notice("warning", f"node {self.holder.name} is unreachable", host=self.standby)
        self.wait_status(lambda status: status["addresses"][0]["holders"] in ([self.standby.name], [self.other.name]), "the address moves",
                         self.standby)
        self.notice("critical", "knows no leader", "carrier", host=self.holder)

    def test_cable_of_the_router(self):
        self.lab.switch.link_set(self.router.name, False)
        self.addCleanup(self.lab.switch.link_set, self.router.name, True)
        self.notice("warning", "router", self.router.ip)

    def test_daemon_of_a_standby_is_killed(self):
        self.kill_daemon(self.standby)
        self.notice("warning", f"node {self.standby.name}: its daemon does not answer", host=self.holder)
        status = self.notice("warning", "no daemon", host=self.standby)
        self.assertEqual(self.web(status)["usable"], 2)

    def test_daemon_hangs(self):
        os.kill(self.standby.daemon.process.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.standby.daemon.process.pid, signal.SIGCONT)
        self.notice("warning", self.standby.name, host=self.holder)

    def test_without_a_quorum(self):
        self.traffic()
        self.kill_daemon(self.standby)
        self.kill_daemon(self.other)
        self.notice("warning", "knows no leader", "would not survive", host=self.holder)
        began = time.monotonic()
        status = self.status(self.holder)
        if IS_ALONE:
            self.assertLess(time.monotonic() - began, ANSWER_S)
        self.assertEqual((status["complete"], self.web(status)["usable"], status["addresses"][0]["holders"]), (False, 2, [self.holder.name]))
        self.wait_status(lambda status: self.web(status)["rates"]["connections"] > 0, "the node shows its own rate", self.holder)

    def test_firewall_stops_the_copies(self):
        self.filter(self.standby, f"tcp dport {SYNC_PORT} drop")
        self.notice("warning", f"no flows are copied with node {self.standby.name}", f"TCP port {SYNC_PORT}")

    def test_server_shuts_a_standby_out(self):
        self.filter(self.one, f"ip saddr {self.standby.ip} tcp dport 80 reject with tcp reset")
        status = self.notice("warning", self.one.ip, f"(on {self.standby.name})")
        self.assertEqual((self.web(status)["usable"], self.web(status)["servers"][0]["nodes"]), (2, [self.standby.name]))

    def test_all_servers_are_full(self):
        self.apply(backends=[{"address": server.ip, "max_connections": 1} for server in (self.one, self.two)])
        for _ in range(4):
            with contextlib.suppress(OSError):
                self.enterContext(connect(self.client, self.address, self.port))
        self.notice("critical", "max_connections")

    def test_all_servers_are_drained(self):
        for server in (self.one, self.two):
            status = self.status()
            self.assertEqual(status["level"], "ok", texts(status))
            self.node.fairlead("drain", server.ip)
            self.addCleanup(self.node.fairlead, "enable", server.ip)
        self.notice("critical", "no usable server", "drained")

    def test_source_stays_behind(self):
        self.apply(sources=None)
        self.assertIs(self.notice("warning", "would not survive", "sources")["survives"], False)


class HealthyTest(Cluster, unittest.TestCase):
    servers = ("one", "two", "far")

    def change_something(self, chance):
        service = self.mesh["services"][0]
        backends = [{"address": server.ip, "weight": chance.randint(1, 5)} for server in self.farm.servers[:chance.randint(2, 3)]]
        extra = service | {"name": "extra", "addresses": ["10.99.0.210"], "sources": ["10.99.0.210"]}
        kind = chance.choice(("apply", "apply", "drain", "register"))
        if kind == "apply":
            changed = service | {"backends": backends, "scheduler": chance.choice(("rr", "wlc", "mh")),
                                 "check": {"type": chance.choice(("tcp", "http"))}}
            chance.choice(self.lab.hosts).reload({"services": [changed, *[extra] * chance.randint(0, 1)]})
        elif kind == "drain":
            self.node.fairlead("drain", "web", self.one.ip)
            time.sleep(chance.random())
            self.node.fairlead("enable", "web", self.one.ip)
        else:
            self.node.fairlead("server", "add", "web", self.far.ip)
        return kind

    def test_changes_leave_it_green(self):
        print(f"seed {SEED}", file=sys.stderr)
        chance, is_over, seen, changes = random.Random(SEED), threading.Event(), [], []
        self.farm.route(self.lab.hosts)

        def watch(host):
            while not is_over.wait(0.05):
                done = self.ask(host=host)
                seen.append((done.returncode, changes[-2:], done.stdout))
        watchers = [threading.Thread(target=watch, args=(host,)) for host in self.lab.hosts[:2]]
        arrivals = self.traffic()
        for watcher in watchers:
            watcher.start()
        try:
            ends = time.monotonic() + HEALTHY_S
            while time.monotonic() < ends:
                changes.append(self.change_something(chance))
                time.sleep(chance.choice((0, 0, 0.3, 0.3, 1, 5)))
        finally:
            is_over.set()
            for watcher in watchers:
                watcher.join()
        print(f"{len(changes)} changes, {len(seen)} looks, {len(arrivals.all)} clients", file=sys.stderr)
        self.assertGreater(len(seen), HEALTHY_S // 2)
        by_verdict = {screen.partition("\n")[0]: f"after {after}: {screen}" for code, after, screen in seen if code}
        if by_verdict:
            self.fail("\n".join(by_verdict.values()))


class ManyServersTest(Cluster, unittest.TestCase):
    def apply_many(self, services, dead):
        """Each service has 1,000 servers. One machine has all their addresses, but for the last few."""
        self.one.own("10.64.0.0/16")
        for host in self.lab.hosts:
            host.run(f"ip route replace 10.64.0.0/15 via {self.one.ip}")

        def service(number):
            addresses = [f"10.{64 if i < 1000 - dead else 65}.{4 * number + i // 250}.{i % 250 + 1}" for i in range(1000)]
            return self.mesh["services"][0] | {
                "name": f"web{number or ''}", "ports": [{"published": self.port + number, "target": self.port}],
                "backends": [{"address": address} for address in addresses], "check": {"type": "tcp", "interval": f"{2 * services}s"}}
        self.addCleanup(self.node.reload, self.mesh)
        self.node.reload({"services": [service(number) for number in range(services)]})
        self.wait_status(lambda status: {row["usable"] for row in status["services"]} == {1000 - dead}
                         and texts(status).count(f"{dead} of 1000") == services, "all are checked", within=START_S)

    def meter_share(self, seconds=10):
        """Of a core, on the holder."""
        threads = pathlib.Path(f"/proc/{self.holder.daemon.process.pid}/task").iterdir()
        meter = next(thread for thread in threads if (thread / "comm").read_text() == "meter\n")
        before = int((meter / "schedstat").read_text().split()[0])
        time.sleep(seconds)
        return (int((meter / "schedstat").read_text().split()[0]) - before) / seconds / 1e9

    def test_page_with_a_thousand(self):
        self.apply_many(1, dead=30)
        self.traffic(200)
        browser = self.browse()
        self.see(browser, "#servers", "970 of 1000 servers usable", "18 more are not usable")
        wait_for(lambda: browser.evaluate("document.querySelectorAll('.squares li').length") == 1000, WAIT_S, "each server has a square")
        self.assertEqual(browser.evaluate("document.querySelectorAll('.squares [data-stage=failed]').length"), 30)
        self.keep_picture(browser, "status-1000")
        browser.look(360, 800)
        self.assertLessEqual(browser.evaluate("document.documentElement.scrollWidth"), 360)
        self.keep_picture(browser, "status-1000-narrow")

    @unittest.skipUnless(IS_ALONE, "30,000 checks need all CPUs: the nightly step `status` runs it")
    def test_status_with_ten_thousand(self):
        self.traffic(200)
        with_two = self.meter_share()
        self.apply_many(10, dead=50)
        print(f"the meter takes {with_two:.2%} of a core with 2 servers, and {self.meter_share():.2%} with 10,000", file=sys.stderr)
        times = []
        for _ in range(20):
            began = time.monotonic()
            screen = self.ask().stdout
            times.append(time.monotonic() - began)
            self.assertEqual(screen.count("950 of 1000"), 10, screen)
            self.assertNotIn("does not answer", screen)
            self.assertLess(len(screen.splitlines()), 50, screen)
        print(f"{screen}\nstatus takes {sorted(times)[10]:.2f} s, at most {max(times):.2f} s", file=sys.stderr)
        self.assertLess(max(times), ANSWER_S)


class StaticPairTest(Watched, Example, unittest.TestCase):
    hosts = 2

    def test_peer_server_and_daemon(self):
        self.mesh = self.example(1) | {"key": KEY, "nodes": [{"name": host.name, "vtep": host.ip} for host in self.lab.hosts]}
        self.assertRegex(self.ask().stdout, "^UNKNOWN: ")
        self.assertEqual(self.status()["level"], "unknown")
        for host in self.lab.hosts:
            host.start_daemon(self.mesh, timeout=START_S)
        holder = wait_holder(self.lab.hosts, self.address)
        standby = next(host for host in self.lab.hosts if host is not holder)
        status = self.wait_green(standby)
        self.assertEqual([(node["name"], node["state"], node["holds"]) for node in status["nodes"]],
                         [(standby.name, "ready", []), (holder.name, "up", [self.address])])
        small = standby.run([BUILD / "agent/balancer/fairlead-balancer", "status"])
        self.assertRegex(small.stdout, "^OK: 1 service, 2 of 2 backends usable, 2 nodes\n")

        holder.link(False)
        self.notice("warning", f"node {holder.name} is unreachable", "would not survive", host=standby)
        holder.link()
        self.wait_green(standby)
        standby.kill_daemon()
        self.notice("warning", "no daemon", host=standby)
        self.notice("warning", f"no flows are copied with node {standby.name}", host=holder)


if __name__ == "__main__":
    unittest.main()
