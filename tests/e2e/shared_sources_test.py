#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Behind ECMP, services with different `constraints` share floating sources. The model: while a service exists, none of its flows
breaks, each of its directors opens new ones from a floating source of its own, and no other node takes its clients.
"""
import contextlib
import dataclasses
import functools
import json
import os
import random
import signal
import socket
import time
import unittest
import unittest.mock

from balancers import Cluster
from failover import FRONT, SOURCES, in_both
from premises import FAMILIES, WAIT_S, body_of
from support import any_address, make_socket, send_until_answered, wait_for
from lab import bundle, image, manual, releases
from lab.announced import announced, wait_holder
from lab.connections import Connections
from lab.machine import twin
from lab.members import START_S, make_members
from lab.servers import ECHO, ECMP, HTTP, LINES, VIP, service
from lab.tools import BUILD

SEED = int(os.environ.get("FL_SEED", time.time_ns() % 1_000_000))
STEPS = 60 if os.environ.get("FL_LONG") else 12
RELIEF_S = 6  # a standby that outranks a holder has relieved it by then, even without its flows
NETWORK = VIP.rsplit(".", 1)[0]
ADDRESSES = {"a": f"{NETWORK}.71", "b": f"{NETWORK}.72", "c": twin(f"{NETWORK}.73")}
SECOND_FRONT = "10.99.0.210"
ALL, PAIRS = (1, 2, 3), ((1, 2), (1, 3), (2, 3))


@dataclasses.dataclass
class Flows:
    closing: contextlib.ExitStack
    connections: Connections
    answers: dict  # a UDP socket: its server, and the source that this server sees


class Sharing(Cluster):
    def setUp(self):
        super().setUp()
        self.router.run(ECMP.replace("ipv4", "ipv6"))
        self.directors = {}  # a service's name: the numbers of its hosts
        self.flows = {}

    def entry(self, name, numbers, sources=SOURCES):
        """`c` has IPv6 clients. All have servers of both families."""
        made = service(name, LINES, LINES, [{"address": self.one.ip}, {"address": self.two.ip6}], addresses=[ADDRESSES[name]],
                       announce="route", scheduler="wrr", sources=in_both(*sources), check={"type": "tcp", "port": HTTP})
        made["ports"] += [{"published": HTTP}, {"published": ECHO, "protocol": "udp"}]
        if numbers != ALL:
            made["constraints"] = [f"node.hostname!=host{number}" for number in ALL if number not in numbers]
        return made

    def running(self, numbers=ALL):
        return [self.lab.host(number) for number in numbers if self.lab.host(number).daemon.running]

    def route(self, name, hosts):
        address = ADDRESSES[name]
        self.router.run(f"ip route replace {address} " + " ".join(f"nexthop via {FAMILIES[':' in address](host.ip)}" for host in hosts))

    def route_all(self):
        for name, numbers in self.directors.items():
            self.route(name, self.running(numbers))

    def configure(self, **directors):
        """As a router would, it leaves a director out before that stops serving."""
        for name in set(self.flows) - set(directors):
            self.flows.pop(name).closing.close()
        for name in self.flows:
            self.route(name, self.running(set(self.directors[name]) & set(directors[name])))
        said = self.apply([self.entry(name, numbers) for name, numbers in directors.items()], "--prune", floating=in_both(*SOURCES))
        self.assertNotIn("warning", said)
        self.directors = directors
        self.wait_settled()
        self.route_all()

    def held(self, host):
        return {address for address, row in announced(host).items() if row["state"] == "holder"}

    def listed(self, host):
        return [row for row in json.loads(host.fairlead("backends", "--json")) if row["kind"] == "server" and row["state"] != "removed"]

    def wait_settled(self):
        hosts = self.running(set().union(*self.directors.values()))

        def directs(host):
            return {row["service"] for row in self.listed(host) if row["state"] == "active"}

        def wanted(host):
            return {name for name, numbers in self.directors.items() if host in self.running(numbers)}

        def has_both_families(addresses):
            return {":" in address for address in addresses} == {False, True}

        def is_settled():
            held = [self.held(host) for host in hosts]
            return all(map(has_both_families, held)) and sorted(sum(map(list, held), [])) == sorted(in_both(*SOURCES))
        wait_for(lambda: all(directs(host) == wanted(host) for host in self.running()), START_S, "each node lists only its own services")
        wait_for(is_settled, START_S, "each source has one holder, and each director has a source of each family")

    def wait_ready(self):
        hosts = self.running(set().union(*self.directors.values()))
        wait_for(lambda: all(self.metric(host, "failover_ready") == 1 for host in hosts), START_S, "connections would survive")

    def open_through(self, name, host):
        if name not in self.flows:
            closing = self.enterContext(contextlib.ExitStack())
            self.flows[name] = Flows(closing, closing.enter_context(Connections(self.client, LINES)), {})
        flows, address = self.flows[name], ADDRESSES[name]
        self.route(name, [host])
        flows.connections.open([address], 4)
        for _ in range(2):
            asking = flows.closing.enter_context(make_socket(self.client, socket.SOCK_DGRAM, address=any_address(address)))
            asking.connect((address, ECHO))
            flows.answers[asking] = send_until_answered(asking, "x")
            seen = self.wait_served(address)[0].split()[1].rsplit(":", 1)[0].strip("[]")
            self.assertIn(seen, self.held(host))

    def open_everywhere(self):
        for name, numbers in self.directors.items():
            for host in self.running(numbers):
                self.open_through(name, host)
        self.route_all()

    def judge(self):
        for server in self.farm.servers:
            server.run("ip neighbour flush all", check=False)  # it fails if traffic keeps bringing entries back
        for name, flows in self.flows.items():
            verdict = flows.connections.verdict()
            self.assertEqual([*map(str, verdict.broken)], [], name)
            self.assertEqual(len(verdict.fine), flows.connections.opened)
            self.assertEqual({asking: send_until_answered(asking, "x") for asking in flows.answers}, flows.answers)

    def wait_copies(self):
        """The manual promises nothing for flows that are younger than two seconds."""
        time.sleep(2)
        self.wait_ready()

    def lose(self, number):
        host = self.lab.host(number)
        self.wait_copies()
        self.cut_power(host)
        self.route_all()
        self.wait_settled()
        self.judge()
        self.open_everywhere()
        self.wipe(host)
        self.revive()
        self.wait_settled()
        self.route_all()


class SharedSourcesTest(Sharing, unittest.TestCase):
    def test_source_moves_to_a_node_that_a_new_service_brings_in(self):
        self.configure(c=(2, 3))
        self.open_everywhere()
        self.configure(a=ALL, c=(2, 3))
        self.assertEqual(self.held(self.node), set(in_both(SOURCES[0])))
        self.judge()

        self.route("c", [self.node])
        self.assertIsNone(body_of(self.client, ADDRESSES["c"]))
        self.assertEqual([self.metric(self.node, f'server_up{{service="{name}"') for name in "ac"], [2, 0])
        self.assertEqual({(row["service"], row["state"]) for row in self.listed(self.node)},
                         {("a", "active"), ("c", "replies")})
        self.assertIn("does not direct", self.run_on(self.node, "drain", "--local", "c", self.one.ip).stderr)

    def test_loss_of_the_only_node_that_directs_both(self):
        self.configure(b=(2, 3), c=(1, 2))
        self.open_everywhere()
        self.lose(2)
        self.judge()

    def test_director_that_is_left_out_gives_its_source_up_before_it_stops(self):
        """The others open flows from that source at once."""
        self.configure(b=ALL)
        self.open_everywhere()
        self.wait_copies()
        self.route("b", self.running((2, 3)))
        self.apply([self.entry("b", (2, 3))], floating=in_both(*SOURCES))
        wait_for(lambda: not self.held(self.node), WAIT_S, "host1 holds no source")
        self.assertEqual({row["state"] for row in self.listed(self.node)}, {"active"})
        self.judge()

    @unittest.skipIf(releases.why_missing(releases.LATEST), "the last release is not in this checkout")
    def test_upgrade_moves_no_source_to_a_node_without_the_flows(self):
        """In the old release the service whose random ID comes first deals. With `b`, host1 and host2 both claim a source."""
        def restart(hosts, build):
            for host in hosts:
                host.kill_daemon(signal.SIGINT)
                if build != BUILD:
                    self.wipe(host)
                host.use_build(build)
                self.revive()

        def b_is_first():
            self.apply([], "--prune")
            self.apply([self.entry("b", (2, 3))], floating=in_both(*SOURCES))
            wait_for(lambda: SOURCES[0] in self.held(self.lab.host(2)), WAIT_S, "host2 holds the first source")
            self.apply([self.entry("a", ALL)], floating=in_both(*SOURCES))
            ids = dict(line.split() for line in self.node.fairlead("service", "ls", "--format", "{{.Name}} {{.ID}}").splitlines())
            return ids["b"] < ids["a"]
        self.addCleanup(restart, self.lab.hosts, BUILD)
        restart(self.lab.hosts, releases.build(releases.LATEST))
        self.assertTrue(any(b_is_first() for _ in range(30)))
        self.directors = {"b": (2, 3)}
        self.open_everywhere()
        for host in reversed(self.lab.hosts):
            restart([host], BUILD)
            time.sleep(RELIEF_S)
            self.judge()
        self.directors["a"] = ALL
        self.wait_settled()
        self.judge()

    def test_example_of_the_manual(self):
        [example] = [mesh for mesh in manual.mesh_files("failover.md") if "constraints" in mesh["services"][-1]]
        self.assertNotIn("warning", self.apply(**example))
        self.assertEqual({(row["service"], row["state"]) for row in self.listed(self.node)}, {("web", "active"), ("admin", "replies")})

    def test_apply_warns_for_a_service_that_it_leaves_alone(self):
        self.apply([self.entry("b", (2, 3), SOURCES[:2])], floating=in_both(*SOURCES))
        self.assertRegex(self.apply([self.entry("a", ALL)], floating=in_both(*SOURCES)),
                         'service b: .* no longer survive .* give both the same "sources"')
        wait_for(lambda: 'the same "sources"' in self.run_on(self.lab.host(3), "doctor").stdout, WAIT_S, "doctor names the cure")

    def test_apply_warns_of_a_source_that_arp_may_give_to_another_node(self):
        def by_arp(name, address, source, numbers=ALL):
            return self.entry(name, numbers) | {"announce": "arp", "addresses": [address], "sources": [source],
                                                "backends": [{"address": self.one.ip}]}

        def said(source, narrow_source, numbers, others=ALL):
            services = [by_arp("a", FRONT, source, others), by_arp("b", SECOND_FRONT, narrow_source, numbers)]
            return self.apply(services, "--dry-run", "--prune", floating=SOURCES[:1])
        warning = "warning: .* a node that does not direct it may hold its source"
        for source in (FRONT, SOURCES[0]):
            self.assertNotIn("warning", said(source, source, ALL))
            self.assertNotIn("warning", said(source, SECOND_FRONT, (1, 2)))
            self.assertNotIn("warning", said(source, source, (1, 2), (1, 2)))
            for numbers in ((1, 2), (1,)):
                self.assertRegex(said(source, source, numbers), warning)
        for numbers, others in (((1, 2), (3,)), ((1,), (2,))):  # no node directs both
            self.assertRegex(said(SOURCES[0], SOURCES[0], numbers, others), warning)

    def test_apply_warns_of_a_gateway_that_arp_may_give_to_another_node(self):
        def by_nat(name, address, numbers, server):
            made = self.entry(name, numbers) | {"announce": "arp", "addresses": [address], "forward": "nat", "backends": [{"address": server}]}
            del made["sources"]
            return made

        def said(numbers, others, server=self.two.ip):
            services = [by_nat("a", FRONT, others, self.one.ip), by_nat("b", SECOND_FRONT, numbers, server)]
            return self.apply(services, "--dry-run", "--prune", floating=SOURCES[:1])
        warning = "a node that does not direct it may hold its servers' gateway"
        self.assertIn(warning, said((1, 2), (2, 3)))
        self.assertIn(warning, said((1, 2), ALL))
        self.assertNotIn(warning, said((1, 2), (1, 2)))
        self.assertNotIn(warning, said((1, 2), (2, 3), self.client.ip))

    def test_random_history(self):
        print("FL_SEED", SEED)
        chance = random.Random(SEED)
        for step in range(STEPS):
            if self.directors and chance.random() < 0.35:
                number = chance.choice(ALL)
                print(step, "host", number, "loses power", flush=True)
                self.lose(number)
            else:
                directors = {name: chance.choice([ALL, *PAIRS]) for name in chance.sample(sorted(ADDRESSES), chance.randint(1, 3))}
                print(step, directors, flush=True)
                self.wait_copies()
                self.configure(**directors)
            self.judge()
            self.open_everywhere()


class OwnSourcesTest(Cluster, unittest.TestCase):
    """With ARP. Each node gets the copies of both services, but host1 and host3 direct only one."""
    fronts = {"a": FRONT, "b": SECOND_FRONT}

    def configure(self, **directors):
        services = [service(name, LINES, LINES, [self.one], addresses=[self.fronts[name]], announce="arp", sources=[self.fronts[name]],
                            constraints=[f"node.hostname!=host{number}" for number in ALL if number not in numbers])
                    for name, numbers in directors.items()]
        self.assertNotIn("warning", self.apply(services))

    def flows_of(self, name, host):
        return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if row["service"] == name)

    def test_copies_of_other_nodes_services_are_no_fault_and_come_again_when_needed(self):
        first, second, third = self.lab.hosts
        self.configure(a=(2, 3), b=(1, 2))
        wait_holder([second, third], FRONT)
        wait_holder([first, second], SECOND_FRONT)
        wait_for(lambda: all(self.metric(host, "failover_ready") == 1 for host in self.lab.hosts), START_S, "connections would survive")
        dropped = [self.metric(host, "sync_dropped_copies_total") for host in self.lab.hosts]
        connections = self.enterContext(Connections(self.client, LINES))
        connections.open([*self.fronts.values()], 8)
        wait_for(lambda: all(self.metric(host, 'sync_copies_total.*"received"') >= 8 for host in (first, third)), WAIT_S, "the copies arrive")
        wait_for(lambda: all(self.metric(host, "failover_ready") == 1 for host in self.lab.hosts), WAIT_S, "connections would survive")
        self.assertEqual([self.metric(host, "sync_dropped_copies_total") for host in self.lab.hosts], dropped)

        idle = self.flows_of("a", second)
        self.assertGreater(idle, 0)
        self.configure(a=ALL, b=(1, 2))
        wait_for(lambda: self.flows_of("a", first) == idle, WAIT_S, "host1 has the idle connections of its new service")
        self.assertEqual([*map(str, connections.verdict().broken)], [])


class BesideTasksTest(Sharing, unittest.TestCase):
    """A node keeps a service for its tasks after it has ceased to direct it, and with it the flows that it had."""

    @classmethod
    def setUpClass(cls):
        with unittest.mock.patch("premises.make_members", functools.partial(make_members, arguments=())):
            super().setUpClass()

    def narrow_to(self, **directors):
        self.wait_copies()
        self.configure(**directors)
        self.judge()
        self.open_everywhere()

    def misses_servers(self, host):
        return "no server takes new connections" in self.run_on(host, "doctor").stdout

    def test_node_that_keeps_only_the_tasks_gives_its_source_up(self):
        image.lineserver(self.lab.static / "lines.tar", self.lab.tools)
        for host in self.lab.hosts:
            host.docker("load", "-i", self.lab.static / "lines.tar")
        self.configure(b=ALL)
        self.open_everywhere()
        self.node.docker("service", "create", "-d", "--no-resolve-image", "--name", "b2", "--mode", "global", "--label", "fairlead.lb.canary-of=b",
                         "--label", "fairlead.lb.share=0%", "--mount", f"type=bind,source={self.lab.static},target=/static",
                         "lineserver", *bundle.lineserver_command(LINES, ipv6=True), timeout=START_S)
        wait_for(lambda: len(self.node.engine.tasks("b2")) == self.hosts, START_S, "the tasks run")

        self.narrow_to(a=ALL, b=(2, 3))
        self.assertFalse(self.misses_servers(self.node))
        self.narrow_to(b=(2, 3))
        self.assertEqual(announced(self.node), {})

        self.apply([self.entry("b", (2, 3)) | {"backends": []}], floating=in_both(*SOURCES))
        self.assertTrue(self.misses_servers(self.lab.host(2)))
        self.node.docker("service", "update", "-d", "--label-add", "fairlead.lb.share=30%", "b2")
        wait_for(lambda: not any(map(self.misses_servers, self.lab.hosts)), WAIT_S, "doctor counts the tasks")


if __name__ == "__main__":
    unittest.main()
