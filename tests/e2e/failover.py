# SPDX-License-Identifier: BSD-2-Clause
"""
Balancers that copy their flows, before two servers. Each family, `forward` and scheduler has a service. failover_test.py runs
the scenes, and tests/nightly/failover repeats them at full size.
"""
import concurrent.futures
import contextlib
import json
import re
import signal

from premises import FAMILIES, WAIT_S, Premises
from support import ask_udp, reasons, send_until_answered, wait_for
from lab.announced import announced, pinned
from lab.connections import Connections
from lab.lab import KEY
from lab.machine import twin
from lab.servers import DIRECT_TABLE, ECHO, ECMP, HTTP, LINES, VIP, service

FRONT, GATEWAY, SOURCES = "10.99.0.200", "10.99.0.201", ["10.99.0.202", "10.99.0.203", "10.99.0.204"]
SYNC_PORT, METRICS = 4789, "127.0.0.1:9323"
SOURCE_PORTS = 65536 - 1024  # the nodes divide them


def in_both(*addresses):
    return [family(address) for address in addresses for family in FAMILIES]


class Balancers(Premises):
    hosts, address, forwards = 2, FRONT, ("fullnat", "nat", "dr", "ipip", "gue")
    count = 12  # connections of each forward and scheduler

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        pairs = [(forward, scheduler) for forward in cls.forwards for scheduler in ("wlc", "mh")]
        cls.ports = {pair: LINES + 10 + i for i, pair in enumerate(pairs)}
        for server in cls.farm.servers:
            server.start(http=(), echo=(), lines=[*cls.ports.values()]).prepare("dr", vip=cls.address).unwrap()
            server.run(f"set -e; ip address add {twin(cls.address)} dev lo; ip -6 rule add from {twin(cls.address)} table {DIRECT_TABLE}\n"
                       f"ip route add default via {cls.router.ip6} table {DIRECT_TABLE}")
            if "nat" in cls.forwards:
                server.ip_batch(*(f"route replace default via {gateway}" for gateway in in_both(GATEWAY)))
        cls.router.run(ECMP.replace("ipv4", "ipv6"))

    def setUp(self):
        self.start_all(self.mesh())

    def services(self, name, port, target, forward, protocols=("tcp",), crosses=False, **keys):
        """One for each family of clients. crosses: to servers of the other one."""
        by_arp = self.address == FRONT
        return [service(f"{name}-{number}", port, target, [{"address": behind(server.ip)} for server in self.farm.servers], protocols,
                        addresses=[before(self.address)], forward=forward, announce="arp" if by_arp else "route", **keys,
                        **({"sources": [behind(source) for source in SOURCES[:1 if by_arp else 3]]} if forward == "fullnat" else {}))
                for number, before, behind in zip((4, 6), FAMILIES, FAMILIES[::-1] if crosses else FAMILIES)]

    def mesh(self, **keys):
        services = [made for (forward, scheduler), port in self.ports.items() for made in self.services(
            f"{forward}-{scheduler}", port, port, forward, crosses=(forward, scheduler) == ("fullnat", "mh"), scheduler=scheduler)]
        services += self.services("udp", ECHO, ECHO, "fullnat", ("udp",), scheduler="rr")
        services += self.services("web", HTTP + 1, HTTP, "fullnat", scheduler="wlc") + self.services("web-dr", HTTP, HTTP, "dr", scheduler="rr")
        if "nat" in self.forwards:
            services += self.services("web-nat", HTTP + 2, HTTP, "nat", scheduler="rr")
        return {"key": KEY, "nodes": [{"name": host.name, "vtep": host.ip} for host in self.lab.hosts], "services": services,
                "floating": in_both(*([GATEWAY, SOURCES[0]] if self.address == FRONT else SOURCES)), **keys}

    def start(self, host, mesh=None):
        host.link()
        if host.daemon.running:
            host.reload(mesh or self.mesh(), WAIT_S)
        else:
            host.start_daemon(mesh or self.mesh(), ("--metrics-addr", METRICS), 3 * WAIT_S)

    def start_all(self, mesh):
        for host in self.lab.hosts:
            self.start(host, mesh)
        self.wait_copied()

    @staticmethod
    def cut_power(host):
        host.link(False)
        host.kill_daemon()

    def boot(self, host, mesh=None):
        host.fairlead("detach")
        self.start(host, mesh)

    @staticmethod
    def metric(host, name):
        """The sum of the series that match."""
        return sum(map(float, re.findall(rf"^(?:fairlead|swarm)_{name}\S* (\S+)$", host.curl(f"http://{METRICS}/metrics"), re.MULTILINE)))

    def active(self, host):
        return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if not (row["service"] or "web").startswith("web"))

    def wait_copied(self):
        """Every node counts the connections of all."""
        wait_for(lambda: all(self.metric(host, "sync_peer_up") == self.hosts - 1 for host in self.lab.hosts), WAIT_S, "all peers are up")
        with contextlib.suppress(TimeoutError):
            return wait_for(lambda: len({self.active(host) for host in self.lab.hosts}) == 1, WAIT_S, "all nodes show the same ACTIVE")
        flows = [f"{host.name}: {' '.join(line.split())}" for host in self.lab.hosts for line in host.fairlead("flows").splitlines()]
        self.fail(f"ACTIVE is {[self.active(host) for host in self.lab.hosts]}:\n" + "\n".join(line for line in flows if " closed " not in line))

    def holder(self):
        """(the node that holds all addresses, the other one)"""
        def found():
            states = [{row["state"] for row in announced(host).values()} for host in self.lab.hosts]
            return {"standby"} in states and {"holder"} in states and self.lab.hosts[::1 if states[0] == {"holder"} else -1]
        with contextlib.suppress(TimeoutError):
            return wait_for(found, WAIT_S, "one node holds all addresses")
        self.fail("no node holds all addresses:\n" + "\n".join(f"{announced(host)}\n{host.daemon.log()[-2000:]}" for host in self.lab.hosts))

    def open(self, pairs=None):
        """Half of the connections are idle, and some of those download."""
        made = {pair: self.enterContext(Connections(self.client, self.ports[pair])) for pair in pairs or self.ports}
        for connections in made.values():
            connections.open(in_both(self.address), self.count)
            connections.stream(connections.all("idle")[:2 + self.count // 100])
        return made

    def judge(self, made, wake=True):
        verdicts = {pair: connections.verdict(wake) for pair, connections in made.items()}
        self.assertEqual({pair: [*map(str, verdict.broken[:3])] for pair, verdict in verdicts.items() if verdict.broken}, {})
        self.assertEqual([len(verdict.fine) for verdict in verdicts.values()], [connections.opened for connections in made.values()])

    @contextlib.contextmanager
    def keeps_udp(self):
        """The answers name the server, and the source that it sees."""
        sockets = [self.udp(address, ECHO) for address in in_both(self.address) * 3]
        before = [send_until_answered(asking, "x") for asking in sockets]
        yield
        self.assertEqual([send_until_answered(asking, "x") for asking in sockets], before)


class Pair(Balancers):
    reboots, rate = 2, 100

    def test_holder_loses_power(self):
        holder, _ = self.holder()
        made = self.open()
        with self.keeps_udp():
            self.wait_copied()
            self.cut_power(holder)
            self.judge(made, wake=False)
        for connections in made.values():
            self.assertEqual(connections.deaf(connections.push), [])
            connections.open(in_both(self.address), 2)
        self.boot(holder)
        self.judge(made)

    def test_router_stays_with_the_former_holder(self):
        holder, _ = self.holder()
        for address in in_both(FRONT):
            self.enterContext(pinned(self.router, address, holder))
        made = self.open()
        with self.keeps_udp():
            self.wait_copied()
            holder.kill_daemon(signal.SIGTERM)
        for connections in made.values():
            connections.open(in_both(FRONT), 4)
        with self.keeps_udp():
            self.judge(made)
        for address in in_both(FRONT):
            fragmented = "x" * 4000
            self.assertTrue(send_until_answered(self.udp(address, ECHO), fragmented).endswith(fragmented))
        self.assertGreater(reasons(holder)["relayed"], 0)

    def test_server_stays_with_a_standby_whose_copies_are_stale(self):
        """The standby's daemon has ended, and the holder gives the copied flows' source ports to other clients."""
        addresses = in_both(SOURCES[1])  # the servers have FRONT themselves, for dr
        services = [service(f"echo-{number}", ECHO, ECHO, [{"address": server}], ("udp",), addresses=[address], sources=[address], announce="arp")
                    for number, address, server in zip((4, 6), addresses, in_both(self.one.ip))]
        # Without a service that ties them, each family may have its own holder.
        services.append(service("tie", HTTP, HTTP, [self.one], addresses=addresses[1:], sources=addresses[:1], announce="arp"))
        self.start_all(self.mesh(services=services, floating=[]))
        holder, standby = self.holder()
        for address in addresses:
            self.enterContext(pinned(self.one, address, standby))

        def sources_seen(first_port):
            """For each address. Two sets of so many random ports have 15 in common, on average."""
            ports = range(first_port, first_port + 700)
            return [{ask_udp(self.client, address, port=ECHO, source_port=port)[0][1] for port in ports} for address in addresses]

        def flows(host):
            rows = json.loads(host.fairlead("backends", "--json"))
            return sum(row["active"] + row["inactive"] for row in rows if row["service"] in ("echo-4", "echo-6"))

        copied = sources_seen(2000)
        wait_for(lambda: flows(standby) == sum(map(len, copied)), WAIT_S, "the standby has the copies")
        standby.kill_daemon(signal.SIGTERM)
        self.start(holder, self.mesh(services=services, floating=[], timeouts={"udp": "3s"}))
        wait_for(lambda: not flows(holder), WAIT_S, "the holder's flows have expired")
        for given, stale in zip(sources_seen(3000), copied):
            self.assertTrue(given & stale)
        wait_for(lambda: not flows(holder), WAIT_S, "the holder's flows have expired")  # the next scene's timeout would keep them

    def test_standby_reaches_the_service_itself(self):
        for host in self.holder():
            self.assertTrue(ask_udp(host, FRONT, port=ECHO))
            self.wait_served(FRONT, by=host, port=HTTP + 1)

    def test_nodes_reboot_in_turn(self):
        """The idle connections sleep through it. One server has left the file, so the nodes know it only from their copies."""
        self.holder()
        made, mesh = self.open(), self.mesh()
        for each in mesh["services"]:
            del each["backends"][1]
        for _ in range(self.reboots):
            holder, _ = self.holder()
            for connections in made.values():
                connections.open(in_both(self.address), 2)
            holder.kill_daemon(signal.SIGTERM)
            holder.link(False)
            self.boot(holder, mesh)
        self.judge(made)

    def test_orderly_stop_loses_no_new_connection(self):
        holder, other = self.holder()
        before, count = [reasons(host)["server_request"] for host in (holder, other)], 4 * self.rate
        with concurrent.futures.ThreadPoolExecutor() as pool:
            loads = [pool.submit(self.client.flows, f"{FRONT}:{port}", count, rate=self.rate, parallel=1000, wait_ms=30000, timeout=60)
                     for port in range(HTTP, HTTP + 3)]
            wait_for(lambda: reasons(holder)["server_request"] > before[0] + 2 * count, WAIT_S, "the load runs")
            holder.kill_daemon(signal.SIGTERM)
            holder.link(False)
        results = [load.result() for load in loads]
        print("late handshakes:", [result.late for result in results], "packets that awaited a copy:", reasons(other)["awaits_copy"])
        self.assertEqual([(result.errors, sum(result.answers.values())) for result in results], [({}, count)] * 3)
        self.assertGreater(reasons(other)["server_request"], before[1])


class Ecmp(Balancers):
    hosts, address, forwards = 3, VIP, ("fullnat", "dr", "ipip", "gue")

    def route_to_all(self):
        wait_for(lambda: all({at for at, row in announced(host).items() if row["state"] in ("holder", "exported")} == {*in_both(source, VIP)}
                             for host, source in zip(self.lab.hosts, SOURCES)), WAIT_S, "each node has its route and its source")
        self.farm.route(self.lab.hosts)

    def test_router_loses_a_node_and_regains_it(self):
        lost, *others = self.lab.hosts
        self.route_to_all()
        made = self.open()
        with self.keeps_udp():
            self.wait_copied()
            self.cut_power(lost)
            self.farm.route(others)
            self.judge(made, wake=False)
            for connections in made.values():
                connections.open(in_both(VIP), 8)
            self.boot(lost)
            self.route_to_all()
        self.judge(made)
        self.assertGreater(reasons(lost)["server_reply"], 0)
        for connections in made.values():
            connections.close(connections.all())
        self.wait_copied()
