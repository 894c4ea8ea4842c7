# SPDX-License-Identifier: BSD-2-Clause
"""
fullnat's source ports under load. The servers close first, so each used port stays in their TIME-WAIT for a minute. The
clients have many addresses, and so unrelated timestamps: a server rejects most SYNs to such a port.

    client1 (198.18.0.1 ... 64) -- switch -- host1, server1, server2
"""
import collections
import contextlib
import multiprocessing
import resource
import socket
import time

from lab import Lab, namespace, wait_for
from lab.servers import LINES, Farm, service
from support import WEB, reasons

from . import report

CLIENTS = [f"198.18.0.{n}" for n in range(1, 65)]
HELD_MAX = 12500      # by one process of the client, and by one lineserver
SHARED_PORTS = 31744  # at the route's source
REST_S = 61
BATCH_S = 5
PARALLEL = 64  # more would overflow a veth's ring of 256 frames
PATIENCE_S = 30
IP_BIND_ADDRESS_NO_PORT = 24
TOO_SOON = ("TcpExtPAWSEstab", "TcpExtPAWSTimewait", "TcpExtTCPACKSkippedTimeWait", "TcpExtTCPSYNChallenge", "TcpExtTWKilled")


def hold(network, target, count, pipe):
    """Opens connections. Then, whenever the pipe asks, counts those that their first server answers no longer."""
    def ask(connection):
        try:
            connection.send(b"?")
            return connection.recv(100)
        except OSError:
            return None
    with open(network, "rb") as file:
        namespace.setns(file.fileno())
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    socket.setdefaulttimeout(PATIENCE_S)
    held = {}
    for i in range(count):
        connection = socket.socket()
        connection.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        connection.bind((CLIENTS[i % len(CLIENTS)], 0))
        connection.connect(target)
        held[connection] = ask(connection)
    while pipe.recv():
        pipe.send(sum(not first or ask(connection) != first for connection, first in held.items()))


class Load(contextlib.ExitStack):
    """A node before so many lineservers, with so many connections held open."""

    def __init__(self, backend_count, held, **keys):
        super().__init__()
        self.lab = lab = self.enter_context(Lab(hosts=1, watch_loops=False))
        self.node, self.client, farm = lab.host(1), lab.client, Farm(lab)
        ports = range(LINES, LINES + (backend_count + 1) // 2)
        self.servers = [farm.add(f"server{n}").start(http=(), echo=(), lines=ports) for n in (1, 2)]
        for server in self.servers:
            server.run("echo 4000000 > /proc/sys/net/ipv4/tcp_max_tw_buckets")
        self.client.own("198.18.0.0/24")
        self.node.run(f"ip route add 198.18.0.0/24 via {self.client.ip}")
        backends = [server.backend(port=port) for port in ports for server in self.servers][:backend_count]
        self.node.start_daemon({"services": [service("load", WEB, LINES, backends, scheduler="rr", **keys)]}, timeout=60)
        self.pipes = [self._hold(min(HELD_MAX, held - first)) for first in range(0, held, HELD_MAX)]
        if self.broken():
            raise AssertionError("connections did not open")

    def _hold(self, count):
        pipe, other_end = multiprocessing.Pipe()
        holder = multiprocessing.Process(target=hold, args=(self.client.network, (self.node.ip, WEB), count, other_end))
        holder.start()
        other_end.close()
        self.callback(holder.join)
        self.callback(holder.kill)
        return pipe

    def broken(self):
        for pipe in self.pipes:
            pipe.send(True)
        return sum(pipe.recv() for pipe in self.pipes)

    def flows(self, count, **options):
        return self.client.flows(f"{self.node.ip}:{WEB}", count, sources=(CLIENTS[0], CLIENTS[-1]), timeout=120, **options)

    def servers_count(self, *names):
        return sum(counters.get(name, 0) for counters in (server.snmp() for server in self.servers) for name in names)

    def waiting(self):
        """The servers' sockets in TIME-WAIT."""
        return sum(int(server.output("cat /proc/net/sockstat").split(" tw ")[1].split()[0]) for server in self.servers)

    def lost_on_links(self):
        """Frames that found a veth's ring full."""
        return sum(int(count) for machine in self.lab.machines
                   for count in machine.output("cat /sys/class/net/*/statistics/tx_dropped").split())

    def drops(self):
        return {name: count for name, count in reasons(self.node).items() if name.startswith("drop_") and count}


def flood(options):
    with Load(max(8, -(-options.open // HELD_MAX)), options.open) as load:
        passed = report("flood, open connections", (opened := load.servers_count("TcpCurrEstab")), opened == options.open)
        made, errors, begin = 0, collections.Counter(), time.monotonic()
        while (seconds := time.monotonic() - begin) < options.seconds:
            flows = load.flows(options.rate * BATCH_S, rate=options.rate, parallel=PARALLEL, wait_ms=PATIENCE_S * 1000)
            made, errors = made + sum(flows.answers.values()), errors + collections.Counter(flows.errors)
        too_soon, repeated = load.servers_count(*TOO_SOON), load.client.snmp("TcpExtTCPSynRetrans")
        lost = load.lost_on_links()
        return all([
            passed, report("flood, new connections", f"{made} in {seconds:.0f} s, {made / seconds:.0f} a second, failed: {dict(errors)}",
                           not errors),
            report("flood, in the servers' TIME-WAIT", load.waiting(), not load.servers_count("TcpExtTCPTimeWaitOverflow")),
            report("flood, SYNs that a server rejected", too_soon, not too_soon),
            report("flood, SYNs sent again", f"{repeated}; the lab's links lost {lost} frames", repeated <= lost),
            report("flood, the node's drops", (drops := load.drops()), not drops),
            report("flood, open connections broken", (broken := load.broken()), not broken)])


def exhaustion(_options):
    held = 10000
    with Load(1, held, port_reuse=False) as load:
        flows = load.flows(SHARED_PORTS, parallel=2048, rate=2000, wait_ms=900)
        used, dropped = held + sum(flows.answers.values()), load.drops().get("drop_source_ports", 0)
        lost = load.lost_on_links()
        # A client that returns from the same port uses its source port twice.
        passed = [report("exhaustion, connections", f"{used} on {SHARED_PORTS} ports in {flows.seconds:.0f} s",
                         0.9 * SHARED_PORTS < used < 1.03 * SHARED_PORTS),
                  report("exhaustion, drop_source_ports", f"{dropped}, failed: {flows.errors}; the lab's links lost {lost} frames",
                         dropped > 0 and dropped + lost >= 0.9 * flows.failed),
                  report("exhaustion, open connections broken", (broken := load.broken()), not broken)]
        begin = time.monotonic()
        wait_for(lambda: not load.flows(500, wait_ms=900).errors, 2 * REST_S, "ports are free again", every=1)
        return all([*passed, report("exhaustion, over after", f"{time.monotonic() - begin:.0f} s", True),
                    report("exhaustion, SYNs that a server rejected", (too_soon := load.servers_count(*TOO_SOON)), not too_soon),
                    report("exhaustion, open connections broken since", (broken := load.broken()), not broken)])
