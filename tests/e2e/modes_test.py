#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The same files give the same refusals, servers, order and log lines in all three modes.

    client -- router, name server --+-- host1: static mode --------+-- one
                                    +-- host2: a cluster of one ---+-- two
                                    +-- host3: libfairlead-agent --+-- far
"""
import contextlib
import json
import os
import random
import re
import socket
import subprocess
import time
import unittest

from premises import QUICK_CHECK, WAIT_S, Premises, body_of
from support import Http, make_socket, wait_for
from lab.members import Member
from lab.name_server import ALL, NameServer, Srv
from lab.servers import HTTP, VIP, service
from lab.tools import BUILD, program
from pairs.modes import embedder_command, on_each

SEED = int(os.environ.get("FL_SEED", 1))
STEPS = int(os.environ.get("FL_STEPS", 150 if os.environ.get("FL_LONG") else 12))
WEB = 8000
CHECK = {"type": "tcp", **QUICK_CHECK, "interval": "1s", "timeout": "1s", "fall": 1}
NAME = "pool.test"


def plain(message):
    """Without the name of the program, the file and the node, and with one form for the position of the service "web"."""
    message = re.sub(r"^(fairleadd?: |\S+Z (info|warn|error) +|warning: |Error response from daemon: )+| \(on host2\)$", "", message.strip())
    message = re.sub(r"(\S*mesh\.json|the mesh file): ", "", message)
    return re.sub(r'services\[(0|"web")\]|service web', "WEB", message)


class Modes(Premises):
    hosts, servers, mode = 3, ("one", "two", "far"), "tc"
    manager_arguments = ()
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.static, cls.manager, cls.embedding = cls.lab.hosts
        for host in cls.lab.hosts:
            host.run(f"echo nameserver {cls.router.ip} > /etc/resolv.conf")
        cls.manager.daemon = Member(cls.manager, [cls.manager], cls.manager_arguments)
        on_each(cls.lab.hosts, cls.start)

    @classmethod
    def start(cls, host, **keys):
        if host is cls.static:
            host.daemon.start({"services": [], **keys}, timeout=WAIT_S)
        elif host is cls.manager:
            host.daemon.start()
            wait_for(host.daemon.is_ready, WAIT_S, "the manager is ready")
        else:
            with open(host.daemon.log_path, "ab") as log:
                host.daemon.process = host.popen(embedder_command(BUILD, "tc", host.name), text=True,
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
            cls.addClassCleanup(host.daemon.process.stdin.close)
            cls.addClassCleanup(host.daemon.process.stdout.close)

    def setUp(self):
        self.zone = {NAME: [self.two.ip]}
        sockets = (make_socket(self.router, kind, 53, self.router.ip) for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM))
        server = NameServer(*sockets, self.zone)
        self.faults = server.faults
        self.addCleanup(server.close)
        self.repeat(lambda: server.work(time.monotonic()), 0.01)
        self.since = {host: len(host.daemon.log()) for host in self.lab.hosts}

    def load_on(self, host, mesh):
        """Whether the file is in force, and what its author is told."""
        if host is self.embedding:
            print(json.dumps(mesh), file=host.daemon.process.stdin, flush=True)
            return json.loads(host.daemon.process.stdout.readline())
        path = host.folder / "mesh.json"
        path.write_text(json.dumps(mesh))
        words = ("reload",) if host is self.static else ("apply", "--prune", "-f", path)
        done = host.run([program(BUILD, "fairlead"), *words], check=False, stderr=subprocess.STDOUT)
        return done.returncode == 0, done.stdout

    def load(self, *services, **keys):
        results = on_each(self.lab.hosts, lambda host: self.load_on(host, {"services": services, **keys}))
        self.assertEqual([said for is_loaded, said in results if not is_loaded], [])
        return [said for _, said in results]

    def wait_all(self, look, expected):
        """Until look(host) gives that in each mode."""
        found = []

        def agree():
            found[:] = [look(host) for host in self.lab.hosts]
            return found == [expected] * 3
        with contextlib.suppress(TimeoutError):
            wait_for(agree, WAIT_S, "the modes agree")
        self.assertEqual(found, [expected] * 3)

    def answerer(self, host):
        return (body_of(self.client, host.ip, WEB) or "none").split()[0]

    def logged(self, host, pattern):
        return [plain(line) for line in host.daemon.log()[self.since[host]:].splitlines() if re.search(pattern, line)]

    def close_port(self, server):
        server.run(f"nft 'table ip closed {{ chain input {{ type filter hook input priority 0; "
                   f"tcp dport {HTTP} tcp flags syn reject with tcp reset; }}; }}'")
        self.addCleanup(self.open_port, server)

    def open_port(self, server):
        server.run("nft add table ip closed; nft delete table ip closed")


def web(*servers, **keys):
    return service("web", WEB, HTTP, servers, **keys)


class SameFilesTest(Modes, unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.load)

    def test_refusals(self):
        one, named = self.one, {"address": NAME}
        direct = service("web", HTTP, HTTP, [named, self.far], forward="dr", addresses=[VIP])
        huge = [service(f"s{i}", 9000 + i, HTTP, [one], ring_size=655373) for i in range(13)]
        cases = [
            ("WEB.on_down: ", [web(one, on_down="close")], {}),
            ("WEB.gue_port: applies only to", [web(one, gue_port=1)], {}),
            ("WEB.udp_per_datagram: applies only to UDP", [web(one, udp_per_datagram=True)], {}),
            ("WEB.udp_no_reply: applies only to UDP", [web(one, udp_no_reply=True)], {}),
            ("WEB.udp_no_reply: drops the replies", [web(one, protocols=("udp",), udp_no_reply=True, udp_one_reply=False)], {}),
            ("WEB.udp_no_reply: with dr, ipip and gue",
             [service("web", HTTP, HTTP, [one.backend(forward="dr")], ("udp",), addresses=[VIP], udp_no_reply=True)], {}),
            ("WEB.backends[1]: has the address and port of backends[0]", [web(named, named)], {}),
            (f"WEB.backends[1]: {self.far.ip} is behind the router", [direct], {}),
            ("WEB.backends[1]: 192.0.2.10:8000 is where", [web(named, {"address": VIP, "port": WEB})], {"vips": [VIP]}),
            ("WEB.sources: 10.99.0.99 is not an address of this node", [web(one, sources=["10.99.0.99"])], {}),
            ("WEB.check: ", [web(one, check={"type": "https", "ca": "/absent.pem"})], {}),
            ("WEB.backends[0]: its check's source 10.99.0.99", [web(named, check={"type": "tcp", "source": "10.99.0.99"})], {}),
            ("floating[0]: 198.51.100.1 is in no subnet", [web(one)], {"floating": ["198.51.100.1"]}),
            ("limits.flows: 5 is not a limit", [web(one)], {"limits": {"flows": 5}}),
            ("service s12 does not fit into the tables", huge, {}),
            ("service s12 does not fit into the tables", [{**entry, "backends": [{"address": "absent.test"}]} for entry in huge], {}),
            ("service s12 does not fit into the tables", huge, {"limits": {"slots": 1 << 24}}),  # the tables exist
        ]
        self.load(web(self.two))
        for beginning, services, keys in cases:
            with self.subTest(beginning):
                results = [self.load_on(host, {"services": services, **keys}) for host in self.lab.hosts]
                first = plain(results[0][1])
                self.assertEqual([(is_loaded, plain(said)) for is_loaded, said in results], [(False, first)] * 3)
                self.assertTrue(first.startswith(beginning), first)
        self.wait_all(self.answerer, "two")

    def test_order(self):
        """Among equal weights, fo takes the last in the file."""
        for *others, last in ((self.two, self.one), (self.one, self.two), (self.far, self.two, self.one), ({"address": NAME}, self.far)):
            self.load(web(*others, last, scheduler="fo"))
            self.assertEqual([self.answerer(host) for host in self.lab.hosts], [last.name] * 3)

    def test_server_of_two_entries_serves_in_the_better_tier(self):
        self.zone["all.test"] = [self.one.ip, self.two.ip]
        for backups in (self.one.ip, self.two.ip), ("all.test",):
            self.load(web(*({"address": address, "backup": True} for address in backups), {"address": NAME}, scheduler="rr"))
            self.assertEqual({self.answerer(host) for host in self.lab.hosts for _ in range(4)}, {"two"}, backups)

    def test_commands_for_a_name(self):
        name = "_http._tcp.pool.test"
        self.zone.update({name: [Srv("one.test", HTTP, weight=3), Srv(NAME, HTTP, weight=5)], "one.test": [self.one.ip]})
        self.load(web({"address": name}, scheduler="wrr"))
        for host in self.static, self.manager:
            for words in ("weight", name, "2"), ("drain", self.one.ip), ("enable", name):
                host.fairlead(*words)
            self.assertEqual([(row["weight"], row["state"]) for row in self.rows(host).values()], [(6, "active"), (10, "active")])

    def test_drain_waits_for_a_server_that_has_left(self):
        for entry in {"address": NAME}, self.two:
            self.load(web(entry))
            clients = {host: self.enterContext(Http(self.client, host.ip, WEB)) for host in (self.static, self.manager)}
            self.load(web(self.one))
            for host, client in clients.items():
                drain = [program(BUILD, "fairlead"), "drain", "web", self.two.ip, "--wait", "--timeout"]
                self.assertIn("still has 1 open", host.run([*drain, "100ms"], check=False, stderr=subprocess.STDOUT).stdout)
                with host.popen([*drain, f"{WAIT_S}s"], stdout=subprocess.PIPE, text=True) as waiting:
                    self.assertIn("has left", waiting.stdout.readline())
                    client.socket.close()
                self.assertEqual(waiting.returncode, 0)

    def test_apply_names_each_name_that_does_not_resolve(self):
        said = self.load(web(self.one, {"address": "a.test."}, {"address": "b.test."}))[1]
        self.assertEqual(re.findall(r"(\S+) does not resolve", said), ["a.test.", "b.test."])

    def test_series_of_unanswered_names_does_not_hold_up_a_verdict(self):
        self.load(web(self.one, self.two.backend(backup=True), check=CHECK))
        self.wait_all(self.answerer, "one")
        self.faults[ALL] = "silent"
        with contextlib.ExitStack() as commands:
            for number in range(40):
                words = [program(BUILD, "fairlead"), "server", "add", "web", f"n{number}.test"]
                commands.enter_context(self.manager.popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
                time.sleep(0.5)
                if number == 0:
                    self.close_port(self.one)
                if self.answerer(self.manager) == "two":
                    return
        self.fail("the backup did not serve while names kept coming")

    def test_log_lines(self):
        self.zone[NAME] = [self.two.ip, "224.0.0.1"]
        self.load(web(self.one, {"address": NAME}, {"address": "absent.test."}, check=CHECK, scheduler="rr", ring_size=7))
        self.wait_all(lambda host: len(self.logged(host, " is up")), 2)
        self.close_port(self.one)
        self.wait_all(lambda host: len(self.logged(host, " is down")), 1)
        lines = [sorted(self.logged(host, r"left out|no effect|\.test|web")) for host in self.lab.hosts]
        self.assertEqual(lines, lines[:1] * 3)
        for part in "224.0.0.1 is left out", "absent.test. does not resolve", "stands for 2 servers", '"ring_size" has no effect':
            self.assertEqual(sum(part in line for line in lines[0]), 1, (part, lines[0]))

    def test_keys_without_effect_get_a_warning(self):
        udp, both = ("udp",), ("tcp", "udp")
        by_nat = {"address": self.one.ip, "forward": "nat"}
        limited = {"address": self.one.ip, "max_connections": 5}
        for_tcp = {"max_connections": 5, "port_reuse": False, "timeouts": {"tcp": "1m", "udp": "1m"}}
        for_fullnat = {"sources": [VIP], "port_reuse": False, "udp_one_reply": True}
        cases = [
            (web(self.one, protocols=udp, **for_tcp), ["max_connections", "port_reuse", "timeouts.tcp"]),
            (web(self.one, **for_tcp), ["timeouts.udp"]),
            (web(limited, protocols=udp) | {"name": "other"}, ["max_connections"]),  # a log folds equal warnings
            (web(self.one, protocols=both, **for_tcp), []),
            (web(self.one, protocols=udp, udp_one_reply=False, udp_per_datagram=True), ["udp_one_reply"]),
            (web(by_nat, self.two, protocols=both, **for_fullnat), []),
            (web(by_nat, protocols=both, **for_fullnat), ["sources", "port_reuse", "udp_one_reply"]),
        ]
        expected = []
        for entry, keys in cases:
            self.load(entry, vips=[VIP])
            expected += keys
            self.wait_all(lambda host: re.findall(r'"([\w.]+)" has no effect', " ".join(self.logged(host, "^warning: |Z warn "))), expected)

    def test_server_on_the_node_outlives_a_link_local_address(self):
        """The kernel lists an address of a narrower scope first. The program listens on the uplink's own address alone."""
        def connects(host):
            with make_socket(self.client) as client:
                return client.connect_ex((host.ip, WEB)) == 0

        for host in self.lab.hosts:
            self.enterContext(make_socket(host, port=HTTP, address=host.ip)).listen(10)
        self.load(web({"address": "127.0.0.1"}))
        self.assertEqual(on_each(self.lab.hosts, connects), [True] * 3)
        for weight, (prefix, scope) in enumerate((("169.254.7", "link"), ("10.77.0", "host")), 2):
            for number, host in enumerate(self.lab.hosts, 1):
                self.add(host, "address", f"{prefix}.{number}/24 dev eth0 scope {scope}")
            self.load(web({"address": "127.0.0.1", "weight": weight}), timeouts={"tcp": f"{weight}h"})
            self.assertEqual(on_each(self.lab.hosts, connects), [True] * 3, scope)

    def model(self, entries, closed):
        """Each server's weight and state, and the one that fo chooses."""
        listed = {entry["address"] for entry in entries}
        servers = []
        for entry in entries:
            addresses = sorted(set(self.zone[NAME]) - listed) if entry["address"] == NAME else [entry["address"]]
            servers += [{**entry, "address": address} for address in addresses]
        if any(entry["address"] == NAME and not entry["backup"] for entry in entries):
            servers = [{**server, "backup": False} if server["address"] in self.zone[NAME] else server for server in servers]
        usable = [server for server in servers if server["state"] == "active" and server["address"] not in closed]
        serving = [server for server in usable if not server["backup"]] or usable
        chosen = max(reversed(serving), key=lambda server: server["weight"], default={"address": None})["address"]
        name = next((server.name for server in self.farm.servers if server.ip == chosen), "none")
        return {server["address"]: (server["weight"], server in serving) for server in servers}, name

    def observe(self, host):
        return {address: (row["weight"], row["state"] == "active") for address, row in self.rows(host).items()}, self.answerer(host)

    def test_random_history(self):
        print(f"FL_SEED={SEED}")
        chance, closed, entries = random.Random(SEED), set(), []
        addresses = [server.ip for server in self.farm.servers]
        for step in range(STEPS):
            event = chance.choice(("file", "file", "bad file", "port", "port", "answer", "restart")) if step else "file"
            if event == "file":
                entries = [{"address": address, "weight": chance.choice((1, 1, 2)), "backup": chance.random() < 0.3,
                            "state": chance.choice(("active", "active", "active", "drain"))}
                           for address in chance.sample([*addresses, NAME], chance.randint(1, 4))]
                self.load(web(*entries, scheduler="fo", check=CHECK))
            elif event == "bad file":
                bad = {"services": [web(self.one, {"address": "other.test"}, sources=["10.99.0.99"])]}
                self.assertEqual([self.load_on(host, bad)[0] for host in self.lab.hosts], [False] * 3)
            elif event == "port":
                server = chance.choice(self.farm.servers)
                closed ^= {server.ip}
                (self.close_port if server.ip in closed else self.open_port)(server)
            elif event == "answer":
                self.zone[NAME] = chance.sample(addresses, chance.randint(0, 3))
            else:
                host = chance.choice(self.lab.hosts)
                host.daemon.kill()
                self.start(host, services=[web(*entries, scheduler="fo", check=CHECK)])
                self.load(web(*entries, scheduler="fo", check=CHECK))
            with self.subTest(step=step, event=event, entries=entries, closed=closed, answer=self.zone[NAME]):
                self.wait_all(self.observe, self.model(entries, closed))


class LimitsTest(Modes, unittest.TestCase):
    servers = ("one", "two")

    def entries(self, host, name):
        return json.loads(host.output(f"bpftool -j map show pinned /sys/fs/bpf/fairlead/maps/{name}"))["max_entries"]

    def test_full_table_is_logged_and_cured(self):
        self.load(web(self.one), limits={"flows": 1024})
        self.assertEqual([(self.entries(host, "fl_conns"), self.logged(host, "limits")) for host in self.lab.hosts], [(2048, [])] * 3)
        with contextlib.ExitStack() as held:
            for host in self.lab.hosts:
                self.fill(host, held)
            self.wait_all(lambda host: [re.sub(r"\d+", "N", line) for line in self.logged(host, "refused")],
                          ['drop_server_flows: refused N new flows; raise limits.flows, or shorten "timeouts"'])

        warning = "limits.flows: the change takes effect at the node's next boot"
        self.assertIn(warning, self.load(web(self.one), limits={"flows": 4096})[1])
        lines = [self.logged(host, warning) for host in self.lab.hosts]
        self.assertEqual(lines, [lines[0][:1]] * 3)

        def renew(host):
            host.daemon.kill()
            host.fairlead("detach")
            self.start(host, limits={"flows": 4096})
        on_each(self.lab.hosts, renew)
        self.assertNotIn(warning, "".join(self.load(web(self.one), limits={"flows": 4096})))
        self.assertEqual([(self.entries(host, "fl_conns"), self.answerer(host)) for host in self.lab.hosts], [(8192, "one")] * 3)
        self.assertEqual(len({self.entries(host, "fl_flows") for host in self.lab.hosts}), 1)

        self.since = {host: len(host.daemon.log()) for host in self.lab.hosts}
        self.assertIn(warning, self.load(web(self.one))[1])
        self.assertEqual([len(self.logged(host, warning)) for host in self.lab.hosts], [1] * 3)

    def fill(self, host, held):
        """Opens connections until one finds no room."""
        with self.assertRaises(OSError):
            for _ in range(2048):
                client = held.enter_context(make_socket(self.client))
                client.settimeout(0.9)
                client.connect((host.ip, WEB))


class SmallTablesTest(Modes, unittest.TestCase):
    """Without containers, the manager has its tables before the first file."""
    servers = ("one", "two")
    manager_arguments = ("--no-containers",)

    @classmethod
    def start(cls, host):
        super().start(host, limits={"slots": 65537})

    def test_answer_that_does_not_fit_harms_no_other_service(self):
        wait_for(lambda: "routing mesh: " in self.manager.daemon.log(), WAIT_S, "the manager has its tables")
        checked = web(self.one, self.two.backend(backup=True), check=CHECK)
        said = self.load(service("pool", WEB + 1, HTTP, [{"address": NAME}]), checked, limits={"slots": 65537})
        self.assertNotIn("next boot", "".join(said))
        self.wait_all(self.answerer, "one")
        self.zone[NAME] = [f"198.51.100.{number}" for number in range(1, 151)]
        self.wait_all(lambda host: len(self.logged(host, "22 servers of its names are left out")), 1)
        self.close_port(self.one)
        self.wait_all(self.answerer, "two")
        self.wait_all(lambda host: sum(address.startswith("198.") for address in self.rows(host)), 128)


if __name__ == "__main__":
    unittest.main()
