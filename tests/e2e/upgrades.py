# SPDX-License-Identifier: BSD-2-Clause
"""
Scenes in which the nodes of an earlier build become this build, under open connections. upgrade_test.py and
tests/nightly/upgrade play them. `before` is a build folder, and a scene returns a list of what went wrong.
"""
import contextlib
import errno
import os
import signal
import socket

from support import BUILD, Lab, connect, make_socket, send_until_answered, wait_for
from lab import manual, releases
from lab.announced import wait_holder
from lab.connections import Connections
from lab.meshes import PORT as TASKS, SETTLE_S, VIP, VIP6, Cluster, found_cluster
from lab.ports import give_to_kernel
from lab.servers import ECHO, LINES, Farm, service
from lasting_counters import METRICS, Counters

SOURCE_PORTS = range(20000, 21000)  # each towards every node: a task's node has to alias those that meet at one task
FULLNAT, DR, FULL, EMPTY = range(LINES + 1, LINES + 5)  # published ports
WARM_UP_CONNECTIONS = 500
# Counters that no open connection raises, so a restart must leave them exactly as they are. The latest release has each in
# another map: the mesh's, IPv6's, the director's, and that of the later reasons.
PROVOKED = (("icmp_unreachable",), ("fairlead_ipv6_packets_total", "icmp_unreachable"), ("servers_full",), ("hairpin",))


@contextlib.contextmanager
def lab_of(before, hosts=3, **options):
    with Lab(hosts=hosts, clients=1, watch_loops=False, **options) as lab:
        lab.uplink_arguments = ()  # as each build chooses
        give_to_kernel(lab.client)
        for host in lab.hosts:
            host.use_build(before)
            host.engine.arguments = metrics_arguments(before)
        yield lab


def metrics_arguments(before):
    return () if releases.FIRST in before.parts else METRICS


def counters_of(lab, before):
    return Counters(lab.hosts, has_metrics=bool(metrics_arguments(before)))


def not_reset(connections, doomed):
    failures = connections.failures(doomed)
    return [] if set(failures) == {os.strerror(errno.ECONNRESET)} else [f"connections of an ended task: {failures}"]


def cluster(before, after, count, afterwards):
    """
    Three managers with nine tasks restart as the build `after`. Then a task ends and afterwards(cluster, connections) runs,
    unless the builds are the same. Returns the connections that broke in the restarts, and what else went wrong.
    """
    with lab_of(before) as lab:
        found_cluster(lab, managers=3)
        mesh, counters, wrong = Cluster(lab), counters_of(lab, before), []
        mesh.addresses.remove(VIP)  # the first release serves only the address that a node advertises
        mesh.create(9, "--restart-delay=0s")
        with mesh.connections() as connections:
            connections.open(mesh.addresses, count, source_ports=SOURCE_PORTS)
            for host in reversed(lab.hosts):
                wrong += counters.fallen_in(lambda: mesh.restart(host, connections, after))
            lost = connections.verdict().broken
            if after == before:
                return lost, []
            wrong += not_reset(connections, mesh.end_task_silently(connections))
            afterwards(mesh, connections)
            return lost, wrong + [f"after the upgrade: {connection}" for connection in connections.verdict().broken[len(lost):]]


def balancers(before, count):
    """README.md's three nodes become this build one by one. Each takes a change, and opens connections, in between."""
    with lab_of(before) as lab, Connections(lab.client, LINES) as connections:
        found_cluster(lab, managers=3)
        farm, file = Farm(lab), manual.mesh_files("README.md")[1]
        for name in "one", "two":
            farm.add(name).start()
        web, = file["services"]
        web["ports"].append({"published": LINES})

        def change_and_connect(host):
            web["backends"][0]["weight"] = web["backends"][0].get("weight", 0) + 1
            wait_for(lambda: host.engine.ask("PUT", "/fairlead/mesh", file, SETTLE_S)[0] == 200, SETTLE_S, "the file is applied")
            wait_holder(lab.hosts, *web["addresses"])
            connections.open(web["addresses"], count)

        change_and_connect(lab.host(1))
        for host in reversed(lab.hosts):
            host.engine.kill(signal.SIGINT)  # as the unit restarts it
            host.use_build(BUILD)
            host.engine.start()
            change_and_connect(host)
        return list(map(str, connections.verdict().broken))


class Directors:
    """
    Two nodes in static mode, for IPv4 and IPv6 clients. All services are round robin, so no hash finds a lost flow again.

        client1 -- switch --+-------------+-------------+------+
                            |             |             |      |
                       host1 (XDP)   host2 (tc)        one    two      the servers
                          line1         line2                          with tasks; else each node works alone
    """

    def __init__(self, lab, has_tasks):
        self.lab, self.modes = lab, dict(zip(lab.hosts, ("xdp", "tc")))
        farm = self.farm = Farm(lab)
        servers = [farm.add(name).start(http=(), lines=(FULLNAT, DR)).prepare("dr") for name in ("one", "two")]
        farm.route(lab.hosts)
        own = [address for host in lab.hosts for address in (host.ip, host.ip6)]
        self.addresses = {FULLNAT: [*own, VIP, VIP6], DR: [VIP]}
        services = [service("fullnat", FULLNAT, FULLNAT, servers, scheduler="rr"),
                    service("dr", DR, DR, servers, scheduler="rr", forward="dr", families=["ipv4"]),
                    service("echo", ECHO, ECHO, servers, ["udp"]),
                    service("full", FULL, FULLNAT, [servers[0].backend(max_connections=1)]),
                    # A node with a service without servers loads the programs for tasks.
                    service("empty", EMPTY, EMPTY, [] if has_tasks else [servers[0].backend(state="down")])]
        keys = {"vips": [VIP, VIP6], "families": ["ipv4", "ipv6"]}
        self.file = {**keys, "services": services}
        if has_tasks:
            tasks = [host.task(f"line{host.number}", "lineserver", ipv6="listens") for host in lab.hosts]
            self.addresses[TASKS] = self.addresses[FULLNAT]
            self.file = lab.mesh([lab.service("lines", TASKS, 80, tasks, scheduler="rr")], **keys)
            self.file["services"] += services
        for host in lab.hosts:
            self.start(host)

    def start(self, host):
        host.start_daemon(self.file, ("--uplink-mode", self.modes[host], *METRICS), timeout=SETTLE_S)

    def restart(self, host, connections):
        """As this build. Each talking connection is used while the daemon is away."""
        host.kill_daemon(signal.SIGTERM)
        for each in connections:
            each.verdict(wake=False)
        host.use_build(BUILD)
        self.start(host)

    def warm_up(self):
        """So many packets that the talking connections do not soon bring a lost count back."""
        for port in self.addresses.keys() - {DR}:
            for host in self.lab.hosts:
                self.lab.client.flows(f"{host.ip}:{port}", WARM_UP_CONNECTIONS, timeout=SETTLE_S)

    def provoke(self, stack):
        """Raises the counters of PROVOKED on each node. stack: takes the connection that fills a server."""
        def is_full(host):
            try:
                stack.enter_context(connect(self.lab.client, host.ip, FULL))
            except ConnectionRefusedError:
                return True
            return False
        for host in self.lab.hosts:
            wait_for(lambda: is_full(host), SETTLE_S, "the server is full")
            for address in (host.ip, host.ip6):
                with contextlib.suppress(ConnectionRefusedError):
                    connect(self.lab.client, address, EMPTY)
            with make_socket(host, socket.SOCK_DGRAM) as asking:
                asking.connect((host.ip, ECHO))
                send_until_answered(asking, "hello")


def servers(before, count, has_tasks):
    """So many connections for each service. The second round restarts this build, on what it has taken over."""
    def provoked():
        found = counters.read()
        return {(host.name, *key): found.get((host.name, *key), 0) for host in lab.hosts for key in PROVOKED}

    with lab_of(before, hosts=2, ipv6=True) as lab, contextlib.ExitStack() as stack:
        nodes, counters, wrong = Directors(lab, has_tasks), counters_of(lab, before), []
        connections = {stack.enter_context(Connections(lab.client, port)): addresses for port, addresses in nodes.addresses.items()}
        nodes.warm_up()
        low = provoked()
        for event in ("the upgrade", "the next restart"):
            for each, addresses in connections.items():
                each.open(addresses, count)
            nodes.provoke(stack)
            high = provoked()
            wrong += [f"before {event}, {key} does not rise from {low[key]}" for key in low if high[key] <= low[key]]
            for host in lab.hosts:
                wrong += counters.fallen_in(lambda: nodes.restart(host, connections))
            low = provoked()
            wrong += [f"{event} changes {key} from {high[key]} to {low[key]}" for key in low if low[key] != high[key]]
        return wrong + [str(connection) for each in connections for connection in each.verdict().broken]
