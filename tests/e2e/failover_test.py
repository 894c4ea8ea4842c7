#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A lost balancer breaks no established connection, and a bad peer does not stop the forwarding."""
import contextlib
import json
import os
import re
import signal
import unittest

from dpdk_test import needs_dpdk
from failover import FRONT, GATEWAY, SOURCES, SYNC_PORT, Balancers, Ecmp, Pair, in_both
from premises import WAIT_S, Premises
from support import connect, wait_for
from lab import releases
from lab.announced import announced, wait_holder
from lab.capture import Capture
from lab.connections import Connections
from lab.lab import KEY
from lab.machine import twin
from lab.servers import ECHO, HTTP, LINES, VIP, service
from lab.tools import BUILD, program


class PairTest(Pair, unittest.TestCase):
    pass


class PairTcTest(PairTest):
    mode = "tc"


@needs_dpdk
class PairDpdkTest(PairTest):
    mode = "dpdk"


class EcmpTest(Ecmp, unittest.TestCase):
    mode = "tc"


class TiedFamiliesTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ("fullnat",)

    def first_announced(self, crossing):
        """By the successor of a holder that stops, in a mesh with only this service."""
        mesh = self.mesh(services=[crossing], floating=crossing["sources"])
        self.start_all(mesh)
        holder, successor = self.holder()
        mac = successor.output(f"cat /sys/class/net/{successor.uplink}/address")
        with Capture(self.router, f"ether src {mac} and ether multicast") as capture:
            holder.kill_daemon(signal.SIGTERM)
            wait_for(lambda: {row["state"] for row in announced(successor).values()} == {"holder"}, WAIT_S, "the successor holds all")
            frames = "\n".join(capture.lines())
        found = re.search(r"who-has (\S+) tell \1,|neighbor advertisement, tgt is (\S+),", frames)
        self.assertTrue(found, frames)
        return found[1] or found[2]

    def test_clients_family_is_announced_before_the_servers(self):
        """Else a server that speaks between the two waits for its third retransmission."""
        for crossing in self.services("lines", LINES + 10, LINES + 10, "fullnat", crosses=True):
            with self.subTest(crossing["name"]):
                self.assertEqual([self.first_announced(crossing)], crossing["addresses"])


class BadPeersTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ("fullnat", "dr")

    @staticmethod
    def doctor(host):
        findings = json.loads(host.fairlead("doctor", "--json", check=False))["findings"]
        return "\n".join(f"{finding['level']}: {finding['message']}" for finding in findings if finding["check"] == "sync")

    def wait_counted(self, host, name, above=0):
        wait_for(lambda: self.metric(host, name) > above, WAIT_S, f"{name} rises")

    def test_split_link_heals(self):
        """The holder keeps its carrier, so it goes on holding."""
        holder, other = self.holder()
        made = self.open()
        self.wait_copied()
        self.lab.switch.run(f"bridge link set dev {holder.name} state 0")
        wait_for(lambda: not self.metric(other, "sync_peer_up"), WAIT_S, "the peer is down")
        for connections in made.values():
            connections.open(in_both(FRONT), 4)
        self.lab.switch.run(f"bridge link set dev {holder.name} state 3")
        self.wait_copied()
        self.cut_power(self.holder()[0])
        self.judge(made)

    def test_other_members_come_and_go_without_a_new_connection(self):
        """A new connection begins with the whole table, and no address can be handed over meanwhile."""
        def connections():
            listed = self.node.output(f"ss -Htn state established '( sport = {SYNC_PORT} or dport = {SYNC_PORT} )'")
            return sorted(line.split()[2:] for line in listed.splitlines())
        before = wait_for(lambda: len(found := connections()) == 2 and found, WAIT_S, "each node has dialled the other")
        larger = self.mesh()
        larger["nodes"].insert(0, {"name": "absent", "vtep": "10.99.0.9"})
        for mesh in (larger, self.mesh()):
            for host in self.lab.hosts:
                host.reload(mesh, WAIT_S)
            self.wait_copied()
            self.assertEqual(connections(), before)

    def test_copies_use_reno_in_both_directions(self):
        """Whatever the machine's default is. With BBR they could lag long after a lossy spell."""
        def connections():
            return self.node.output(f"ss -HOtni state established '( sport = {SYNC_PORT} or dport = {SYNC_PORT} )'").splitlines()
        for line in wait_for(lambda: len(found := connections()) == 2 and found, WAIT_S, "each node has dialled the other"):
            self.assertIn("reno", line.split())

    def test_strangers_and_a_wrong_key_are_counted(self):
        holder, other = self.holder()
        made = self.open()
        for machine in self.one, other:
            before = self.metric(holder, "sync_rejected_total")
            with connect(machine, holder.ip, SYNC_PORT) as stranger:
                with contextlib.suppress(OSError):
                    stranger.sendall(b"fairlead" + os.urandom(24) + bytes(40))
                self.wait_counted(holder, "sync_rejected_total", before)
        self.assertIn("ok: flows of", self.doctor(holder))
        other.reload(self.mesh(key=os.urandom(16).hex()))
        wait_for(lambda: 'has another "key"' in holder.daemon.log(), WAIT_S, "the holder logs the cause")
        self.assertRegex(self.doctor(holder), 'warning: .* has another "key"')
        self.assertGreater(self.metric(holder, "sync_rejected_total"), before + 1)
        received = self.metric(other, 'sync_copies_total.*"received"')
        wait_for(lambda: {row["state"] for row in announced(other).values()} == {"conflict"}, WAIT_S, "the standby leaves the addresses alone")
        wait_for(lambda: 'its holder has another "key"' in other.daemon.log(), WAIT_S, "the standby logs the cause")
        self.judge(self.open())
        self.judge(made)
        self.assertEqual(self.metric(other, 'sync_copies_total.*"received"'), received)

    def test_slow_peer_catches_up(self):
        holder, other = self.holder()
        other.daemon.process.send_signal(signal.SIGSTOP)
        self.addCleanup(other.daemon.process.send_signal, signal.SIGCONT)
        self.assertEqual(self.client.flows(f"{FRONT}:{ECHO}", 20000, udp=True, attempts=5, ports=(2000, 22000)).errors, {})
        made = self.open()
        wait_for(lambda: not self.metric(holder, "sync_peer_up"), WAIT_S, "the holder gives its peer up")
        other.daemon.process.send_signal(signal.SIGCONT)
        self.wait_copied()
        self.assertEqual(self.metric(other, 'sync_dropped_copies_total.*"table_full"'), 0)
        self.cut_power(holder)
        self.judge(made)

    def test_full_peer_counts_what_it_drops(self):
        holder, other = self.holder()
        made = self.open()
        other.kill_daemon()
        self.boot(other, self.mesh(limits={"flows": 1024}))
        self.addCleanup(other.fairlead, "detach")
        self.addCleanup(other.kill_daemon)
        self.assertEqual(self.client.flows(f"{FRONT}:{ECHO}", 3000, udp=True, attempts=5, ports=(29000, 32000)).errors, {})
        self.wait_counted(other, 'sync_dropped_copies_total.*"table_full"')
        self.assertRegex(self.doctor(other), r"warning: .* [1-9]\d* for a full table")
        self.wait_counted(holder, 'failover_obstacle.*"dropped_copies"')
        self.judge(made)

    def test_service_that_comes_later_gets_its_flows(self):
        holder, other = self.holder()
        mesh = self.mesh()
        mesh["services"] += self.services("late", LINES, LINES, "fullnat")
        holder.reload(mesh)
        late = self.enterContext(Connections(self.client, LINES))
        late.open(in_both(FRONT), 4)
        self.wait_counted(other, 'sync_dropped_copies_total.*"unknown_service"')
        self.start_all(mesh)
        self.cut_power(holder)
        self.judge({"late": late})


@unittest.skipIf(releases.why_missing(releases.UNCOPYING), "a release without copies is not in this checkout")
class OldPeerTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ("dr",)

    def setUp(self):
        pass

    def mesh(self):
        mesh = super().mesh()
        return {"key": KEY, "nodes": mesh["nodes"], "services": [each for each in mesh["services"] if each["forward"] == "dr"]}

    def test_connections_of_a_release_without_copies_survive_after_its_upgrade(self):
        old, new = self.lab.hosts
        old.use_build(releases.build(releases.UNCOPYING))
        self.start(old)
        for address in in_both(FRONT):
            wait_holder([old], address)
        made = self.open()
        self.start(new)
        self.assertIn("its daemon is stopped or older", new.daemon.log())
        self.judge(made)
        self.assertEqual({row["state"] for row in announced(new).values()}, {"standby"})
        old.kill_daemon(signal.SIGINT)
        old.use_build(BUILD)
        self.start_all(self.mesh())
        self.cut_power(old)
        self.judge(made)


class CheckTest(Premises, unittest.TestCase):
    servers = ()

    def says(self, *services, **keys):
        mesh = {"key": KEY, "nodes": [{"name": self.node.name, "vtep": self.node.ip}, {"name": "b", "vtep": "10.99.0.2"}], **keys,
                "services": [service(f"s{i}", HTTP + i, HTTP + i, [{"address": "10.99.0.11"}], addresses=[FRONT], announce="arp") | each
                             for i, each in enumerate(services)]}
        path = self.node.folder / "checked.json"
        path.write_text(json.dumps({key: value for key, value in mesh.items() if value is not None}))
        done = self.node.run([program(BUILD, "fairleadd"), "--static", path, "--node", self.node.name, "--check"], check=False)
        self.assertLessEqual(done.stderr.count("\n"), 1, done.stderr)
        return f"{done.returncode} {done.stderr}"

    def test_one_sentence_names_the_cure(self):
        routed = {"addresses": [VIP], "announce": "route"}
        on_nodes = [{"address": self.node.ip}, {"address": "10.99.0.2"}]
        on_loopback = [{"address": "127.0.0.1"}]
        in_ipv6 = {"backends": [{"address": twin("10.99.0.11")}]}
        for words, said in (('"sources" to the service', self.says({}, {})), ('in "floating"', self.says({"forward": "nat"})),
                            ("each family of the servers", self.says(in_ipv6)),
                            ('in "nodes"', self.says({}, nodes=None)), ('remove "sync"', self.says({}, sync=False)),
                            ("for each node", self.says({**routed, "sources": SOURCES[:1]}, floating=SOURCES[:1])),
                            ("for each node", self.says({**routed, "sources": [VIP]}, vips=[VIP])),
                            ("stays behind", self.says({"sources": [FRONT]}, {"forward": "dr"}, vips=[FRONT])),
                            ("each node's own address", self.says({"backends": on_loopback, "ports": [{"published": 53, "protocol": "udp"}]})),
                            ("each node's own address", self.says({"backends": on_loopback, "affinity": "1m"})),
                            ('remove "sync"', self.says({"backends": on_loopback}, sync=False)),
                            ("other family", self.says({"addresses": in_both(FRONT), "sources": [FRONT], "backends": on_nodes[1:]})),
                            ("keepalived moves", self.says({"announce": "none", "sources": [FRONT], "backends": on_nodes}, vips=[FRONT])),
                            ("to one node", self.says({**routed, "forward": "nat"}))):
            self.assertRegex(said, f"^0 .*would not survive.*{words}")
        for said in (self.says({"sources": [FRONT]}), self.says({"forward": "nat"}, floating=[GATEWAY]), self.says({"forward": "dr"}),
                     self.says({**routed, "sources": SOURCES}, floating=SOURCES), self.says({}, nodes=None, key=None),
                     self.says({"forward": "dr", "scheduler": "rr", "backends": on_nodes}),
                     self.says({**in_ipv6, "sources": [twin(GATEWAY)]}, floating=[twin(GATEWAY)]),
                     self.says({"sources": [FRONT], "backends": on_nodes}), self.says({"backends": on_loopback})):
            self.assertEqual(said, "0 ")

    def test_what_cannot_work_is_refused(self):
        routed = {"addresses": [VIP], "announce": "route", "sources": SOURCES}
        for words, said in (("dr or tunnel servers", self.says({"sources": [FRONT]}, {"forward": "dr"})),
                            ("its own", self.says({"sources": SOURCES}, routed, floating=SOURCES)),
                            ("no subnet", self.says({}, floating=[VIP])), ("node's own", self.says({}, floating=["10.99.0.2"])),
                            ("twice", self.says({}, floating=[GATEWAY] * 2)), ("a list", self.says({}, floating=GATEWAY)),
                            ("need port 80/tcp", self.says({"addresses": [self.node.ip], "announce": "none"}, sync_port=HTTP)),
                            ("needs peers", self.says({}, nodes=None, sync=True)), ("true or false", self.says({}, sync="off"))):
            self.assertRegex(said, f"^1 .*{words}")


if __name__ == "__main__":
    unittest.main()
