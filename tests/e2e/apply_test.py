#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""One command changes all balancers."""
import concurrent.futures
import json
import re
import unittest

from balancers import Cluster
from failover import FRONT, SOURCES
from premises import QUICK_CHECK, WAIT_S, body_of
from support import wait_for
from lab import loop_watch, manual
from lab.connections import Connections
from lab.members import STATIC_KEYS
from lab.servers import HTTP, LINES
from lab.tools import ROOT

BOTH, TCP = {"one", "two"}, {"type": "tcp", **QUICK_CHECK}
OPENAPI = json.loads((ROOT / "docs/openapi.json").read_text())
TYPES = {"object": dict, "array": list, "string": str, "integer": int, "number": (int, float), "boolean": bool}


def follow(part):
    return OPENAPI["components"][part["$ref"].split("/")[2]][part["$ref"].split("/")[3]] if "$ref" in part else part


class CommandsTest(Cluster, unittest.TestCase):
    def test_first_example_serves_at_all_nodes(self):
        mesh = manual.mesh_files("README.md")[0]
        self.assertIn("+ web\n+ web: backend 10.99.0.11\n", self.apply(**mesh, host=self.lab.host(3)))
        wait_for(lambda: self.node.fairlead("backends").count("3 of 3 nodes") == 2, WAIT_S, "both servers are up everywhere")
        self.assertEqual(self.answers(), [BOTH] * 3)
        self.assertEqual(self.export(self.lab.host(2))["services"], mesh["services"])
        self.assertEqual(self.node.output("ls /var/lib/fairlead | grep -c 'images\\|tasks' || nft list ruleset"), "0")
        self.assertIn("--no-containers", self.run_on(None, "image", "ls").stderr)

    def test_remaining_routes_of_the_engine_need_no_images(self):
        """`docker service create` asks for its image's digest. The lab's nodes resolve no registry."""
        for method, path, body, status in (("GET", "/distribution/web:1/json", None, 500),
                                           ("POST", "/auth", {"serveraddress": "127.0.0.1:1"}, 500),
                                           ("GET", "/info", None, 200)):
            self.assertEqual(self.node.engine.ask(method, path, body)[0], status, path)

    def test_every_key_comes_back(self):
        check = {"type": "http", "headers": {"A": "b, c=d"}, "status": ["200-299", 401]}
        mesh = {"timeouts": {"tcp": "1h"}, "floating": SOURCES[:1], "vips": ["10.77.0.1"], "sync_port": 4790, "services": [{
            "name": "all", "ports": [{"published": "10000-20000"}, {"published": 53, "target": 5353, "protocol": "udp"}],
            "constraints": ["node.role==manager"], "addresses": [FRONT], "announce": "arp", "scheduler": "wlc", "affinity": "10m,/24",
            "max_connections": 9, "rate": 100, "eject": True, "allow": ["10.0.0.0/8", "192.0.2.7"], "forward": "nat", "sources": SOURCES[:1],
            "deny": ["10.9.0.0/16", "2001:db8::7"],
            "timeouts": {"tcp": "2h", "udp": "9s"}, "port_reuse": False, "proxy_protocol": True, "udp_one_reply": True, "on_down": "reset",
            "hairpin": False, "ring_size": 1031, "check": check,
            "backends": [{"address": "10.99.0.9", "port": 81, "weight": 0, "state": "drain", "backup": True, "max_connections": 3},
                         {"address": self.one.ip, "forward": "fullnat", "check": {"path": "/x"}}, {"address": "db.example", "port": 5}]}]}
        self.apply(**mesh)
        self.assertEqual(self.export(), mesh)
        self.assertEqual(self.run_on(None, "apply", "--dry-run", "--prune", "-f", "-", input=self.node.fairlead("export")).stdout, "no difference\n")
        # The lab forgives one long callback. The allocator's would come with each wide range.
        for host in self.lab.hosts:
            self.assertNotIn("ports_allocate", "".join(loop_watch.findings(host.engine.log_path)))

    def test_files_of_the_manual_come_back(self):
        """A file with namespaces, or with a key that describes one node, is static mode's: server_names_test has those."""
        files = [mesh for mesh in manual.mesh_files() if not re.search('"(interface|uplink|limits)"', json.dumps(mesh))]
        self.assertGreater(len(files), 3)
        for mesh in files:
            with self.subTest(mesh=mesh):
                said = self.apply(mesh.pop("services"), "--prune", **mesh)
                self.assertEqual([key for key in STATIC_KEYS if f"{key}: ignored" in said], [key for key in STATIC_KEYS if key in mesh])
                exported = self.export()
                self.assertEqual(self.apply(exported.pop("services"), "--dry-run", "--prune", **exported), "no difference\n")
        self.apply([], "--prune", families=["ipv4"])

    def test_a_second_file_warns_of_the_floating_address_that_it_drops(self):
        self.apply([self.web()], floating=["10.99.0.201"])
        self.assertNotIn("no longer", self.apply([], "--dry-run", floating=["10.99.0.202", "10.99.0.201"]))
        self.assertIn('10.99.0.201 is no longer in "floating"', self.apply([], "--dry-run", floating=["10.99.0.202"]))

    def test_a_pruned_service_stands_in_nothings_way(self):
        """A dr service's address cannot be another's source."""
        old = self.web(self.one, name="old", port=HTTP, addresses=[FRONT], announce="arp", forward="dr")
        new = self.web(addresses=[FRONT], announce="arp", sources=[FRONT])
        self.apply([old])
        self.assertIn("dr or tunnel", self.apply([new], refused=True))
        self.assertIn("- old\n", self.apply([new], "--prune"))
        wait_for(lambda: body_of(self.client, FRONT, 8000), WAIT_S, "the new service answers")
        self.assertIn("- web\n", self.run_on(None, "rollback").stdout)

    def test_service_that_docker_has_updated_is_still_pruned(self):
        """docker's client adds a tag to the image's name."""
        self.apply([self.web()])
        self.node.docker("service", "update", "--detach", "--label-add", "team=a", "web")
        self.assertEqual(self.apply([], "--prune"), "- web\n")

    def test_refusal_of_a_renamed_service_names_prune(self):
        self.apply([self.web(name="old")])
        hint = "The cluster keeps service old, which the file does not list; --prune removes it"
        self.assertIn(hint, self.apply([self.web()], refused=True))
        self.assertNotIn("--prune", self.apply([self.web(name="old"), self.web()], refused=True))
        self.assertIn("- old\n", self.apply([self.web()], "--prune"))

    def test_dry_run_prune_and_exchanged_ports(self):
        first, second = self.web(self.one, name="first"), self.web(self.two, name="second", port=8001)
        self.apply([first, second])
        first["ports"], second["ports"] = second["ports"], first["ports"]
        self.assertIn("~ first: ports:", self.apply([first, second], "--dry-run"))
        self.assertEqual(self.answers(), [{"one"}] * 3)
        self.apply([first, second])
        self.assertEqual(self.answers() + self.answers(8001), [{"two"}] * 3 + [{"one"}] * 3)
        self.assertEqual(self.apply([first]), "no difference\n")
        self.assertEqual(self.apply([first], "--prune"), "- second\n")
        self.assertIsNone(body_of(self.client, self.node.ip, 8000))

    def test_bad_file_changes_nothing(self):
        self.apply([self.web(), self.web(name="other", port=8002)])
        before, good = self.export(), self.web(self.one)
        for keys, words in (
                ({"backends": [self.two.backend(), self.one.backend(weight=-1)]}, "services[1].backends[1].weight: "),
                ({"ports": [{"published": 8002}]}, 'service other: ports[0]: published port 8002/tcp is already used by service "bad" (services[1])'),
                ({"ports": [{"published": HTTP}], "forward": "dr", "backends": [self.two.backend(), {"address": "10.7.7.7"}]},
                 "services[1].backends[1]: 10.7.7.7 is behind the router"),
                ({"backends": [{"address": self.node.ip, "port": 8002}]}, "services[1].backends[0]: 10.99.0.1:8002 is where service other"),
                ({"sources": ["10.99.0.77"]}, "services[1].sources: "), ({"constraints": ["node.labels.a==b"]}, "services[1]: no node satisfies"),
                ({"constraints": "a"}, 'services[1]: "constraints" must be a list'), ({"name": "a b"}, "services[1].name: "),
                ({"check": {"type": "https", "ca": "/absent"}}, "services[1].check: "), ({"backends": 3}, "services[1].backends: "),
                ({"backends": [{"node": "host1", "address": "10.1.0.2"}]}, "services[1].backends[0].node: only static mode")):
            with self.subTest(keys=keys):
                self.assertIn(words, self.apply([good, self.web(name="bad", port=8001) | keys], refused=True))
        self.assertIn("uplink: applies only to static mode", self.apply([good], refused=True, uplink="eth0"))
        for body in [], {}, {"services": {}}, {"services": [1, {}]}, None:
            self.assertEqual(self.node.engine.ask("PUT", "/fairlead/mesh?prune", body)[0], 400, body)
        self.assertEqual((self.export(), self.answers()), (before, [BOTH] * 3))

    def test_own_ports_are_refused(self):
        wide = self.web(name="wide") | {"ports": [{"published": "2000-8000"}]}
        for keys in {}, {"addresses": [self.lab.host(2).ip]}:
            self.assertIn("need port 2377/tcp", self.apply([wide | keys], "--dry-run", refused=True))
        self.apply([wide | {"addresses": [FRONT]}, self.web(port=8001)])
        for port in "7946/tcp", "4789/tcp", "4789/udp", "4793/udp":
            self.assertIn(f"need port {port}", self.node.docker("service", "update", "-d", "--publish-add", port.replace("/", ":80/"), "web", check=False))
        self.assertIn("need port 2377", self.node.docker("service", "create", "-d", "--no-resolve-image", "-p", "2377:80", "nginx", check=False))
        self.assertIn("service web: the nodes need port 8001/tcp", self.apply([], sync_port=8001, refused=True))

    def test_only_allowed_programs_run(self):
        for host in self.lab.hosts:
            host.run("mkdir -p -m 777 /run/checks /run/marks; cd /run; printf '#!/bin/sh\\n: > /run/marks/$1\\n' | tee checks/mark checks-mark;"
                     "chmod 755 checks/mark checks-mark")
        self.apply([self.web(check={"type": "command", "command": ["/run/checks/mark", "allowed"]})])
        wait_for(lambda: all(host.output("ls /run/marks") for host in self.lab.hosts), WAIT_S, "the allowed program runs")
        for program, keys in ("/run/checks-mark", {}), ("/run/checks/../checks-mark", {}), ("/run/checks/mark", {"user": "root"}):
            check = {"type": "command", "command": [program, "forbidden"], **keys}
            self.assertRegex(self.apply([self.web(self.one.backend(check=check))], refused=True), "--check-commands|runs as nobody")
            self.node.fairlead("service", "update", "-d", "--label-add", f"fairlead.lb.check={json.dumps(check)}", "web")
            self.apply([])
            self.assertEqual(len(re.findall("0 of 3 nodes.*(--check-commands|runs as nobody)", self.node.fairlead("server", "ls"))), 2)
        self.assertEqual([host.output("ls /run/marks") for host in self.lab.hosts], ["allowed"] * 3)

    def test_drain_outlives_deployments_and_a_reboot(self):
        last = self.lab.host(3)
        self.apply([self.web(), self.web(name="other", port=8001)])
        last.fairlead("drain", self.one.ip)
        self.assertEqual(self.answers() + self.answers(8001), [{"two"}] * 6)
        self.apply([self.web(scheduler="wrr")])
        self.node.docker("service", "update", "-d", "--label-add", "a=b", "web")
        self.node.docker("service", "rollback", "-d", "web")
        self.cut_power(last)
        self.wipe(last)
        self.revive()
        self.assertEqual(self.apply(self.export()["services"], "--dry-run"), "no difference\n")
        self.node.fairlead("weight", "web", f"{self.two.ip}:{HTTP}", 3)
        self.assertEqual(self.answers(), [{"two"}] * 3)
        self.node.fairlead("enable", "web", self.one.ip)
        self.assertEqual((self.names(last.ip, 24, 8000).count("one"), self.answers(8001)), (6, [{"two"}] * 3))
        self.node.fairlead("server", "rm", self.two.ip)
        self.node.fairlead("server", "add", "web", self.two.ip)
        self.assertEqual([each["backends"] for each in self.export()["services"]],
                         [[self.one.backend(state="drain")], [self.one.backend(), self.two.backend()]])

    def test_drain_waits_for_another_nodes_connections(self):
        """Under a name of its own: copies of the flows of "web" may outlast an earlier test's power cut, or that service's removal."""
        self.apply([self.web(self.one, name="lines") | {"ports": [{"published": LINES}]}], sync=False)
        with Connections(self.client, LINES) as connections:
            connections.open([host.ip for host in self.lab.hosts[1:]], 4)
            self.assertIn("still has 4 open", self.run_on(None, "drain", "lines", self.one.ip, "--timeout", "1s").stderr)
            self.assertEqual(len(connections.verdict().fine), 4)
        self.node.fairlead("drain", "--wait", self.one.ip)

    def test_servers_register_themselves_at_once(self):
        self.apply([{"name": "web", "ports": [{"published": 8000}]}])
        addresses = [f"10.99.0.{number}" for number in range(30, 50)]
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            statuses = [*pool.map(lambda address, host: host.engine.ask("PUT", f"/fairlead/services/web/servers/{address}")[0],
                                  addresses, self.lab.hosts * 7)]
        self.assertEqual(statuses, [200] * 20)
        self.apply([{"name": "web", "ports": [{"published": 8000}], "scheduler": "rr"}])
        self.assertEqual([sorted(self.rows(host)) for host in self.lab.hosts], [addresses] * 3)

    def test_docker_sets_servers_and_directors(self):
        self.node.docker("service", "create", "-d", "--no-resolve-image", "--name", "web", "--replicas", 0, "-p", f"8000:{HTTP}", "--constraint",
                         "node.labels.edge==yes", "--label", f"fairlead.lb.server.{self.one.ip}=weight=2", "scratch")
        self.addCleanup(self.node.docker, "service", "rm", "web")
        self.node.docker("node", "update", "--label-add", "edge=yes", "host2")
        self.assertEqual(self.apply([], "--prune"), "no difference\n")
        self.assertEqual([bool(body_of(self.client, host.ip, 8000, timeout=WAIT_S)) for host in self.lab.hosts], [False, True, False])
        self.assertIn("1 of 1 nodes", self.node.fairlead("backends"))
        for words, said in ((("scale", "-d", "web=1"), "canary-of=web"),
                            (("update", "-d", "--label-add", f"fairlead.lb.server.{self.two.ip}=wieght=2", "web"), f"service web: server {self.two.ip}")):
            self.assertIn(said, self.node.docker("service", *words, check=False))

    def test_flapping_server_writes_nothing(self):
        self.apply([self.web(check=TCP)])
        self.apply([])  # the allocator has written its part
        index = self.metric(self.node, "raft_commit_index")
        for step, up in [(self.two.programs.stop, "0"), (self.two.programs.start, "3")] * 2:
            step()
            wait_for(lambda: re.findall("(.) of 3 nodes", self.node.fairlead("backends")) == ["3", up], WAIT_S, f"up on {up} nodes")
        self.assertEqual(self.metric(self.node, "raft_commit_index"), index)
        self.add(self.two, "route", f"blackhole {self.lab.host(2).ip}")
        wait_for(lambda: re.search("2 of 3 nodes +host2: ", self.node.fairlead("backends")), WAIT_S, "host2 disagrees")

    def test_ejection(self):
        self.apply([self.web(self.one, self.two.backend(port=9), eject="3,60s", scheduler="rr")])
        wait_for(lambda: body_of(self.client, self.node.ip, 8000) and self.rows()[self.two.ip]["state"] == "ejected", WAIT_S, "it is ejected")
        self.assertEqual(set(self.names(self.node.ip, 8, 8000)), {"one"})

    def test_without_a_quorum(self):
        self.apply([self.lines(self.one), self.web(check=TCP)], floating=SOURCES[:1])
        holder = self.holder()
        lost, left = (host for host in self.lab.hosts if host is not holder)
        with Connections(self.client, LINES) as connections:
            connections.open([FRONT], 20)
            self.wait_copied()
            self.cut_power(lost)
            self.cut_power(holder)
            self.assertEqual(len(connections.verdict().fine), 20)
        self.assertRegex(self.run_on(left, "drain", self.one.ip).stderr, "leader|deadline")
        self.two.programs.stop()
        wait_for(lambda: self.rows(left)[self.two.ip]["state"] == "failed", WAIT_S, "the check fails")
        self.two.programs.start()
        left.fairlead("drain", "--local", "web", self.one.ip)
        wait_for(lambda: self.rows(left)[self.two.ip]["state"] == "active", WAIT_S, "the check passes")
        self.assertEqual(set(self.names(left.ip, 20, 8000)), {"two"})

    def assert_fits(self, value, schema):
        schema = follow(schema)
        if value is None and schema.get("nullable"):
            return
        self.assertIsInstance(value, TYPES[schema["type"]])
        self.assertIn(value, schema.get("enum", [value]))
        for item in value if "items" in schema else ():
            self.assert_fits(item, schema["items"])
        if "properties" in schema:
            self.assertLessEqual(set(schema.get("required", ())), set(value))
            for key in set(value) & set(schema["properties"]) if schema.get("additionalProperties") else value:
                self.assert_fits(value[key], schema["properties"][key])

    def test_daemon_answers_as_its_description_says(self):
        source = "".join((ROOT / "agent/engine" / name).read_text() for name in ("balancer/balancer.c", "status/status.c"))
        operations = {(method.upper(), path): operation for path, methods in OPENAPI["paths"].items()
                      for method, operation in methods.items() if method != "parameters"}
        self.assertEqual(set(operations), set(re.findall(r'{"([A-Z]+)", "(/[^"]+)"', source)))
        for (method, path), operation in operations.items():
            content = follow(operation["requestBody"])["content"]["application/json"] if "requestBody" in operation else {}
            names = [follow(each)["name"] for each in operation.get("parameters", ())]
            flags = "&".join(f"{name}=1" for name in names if name not in ("verify", "to"))  # rollback_test has those
            self.apply([self.web(self.one, self.two.backend(port=9), check=TCP)], "--prune")
            for status, query, service, server in ((200, flags, "web", self.one.ip), (400, "dryrun", "web", self.one.ip),
                                                   (404, "to=999999" * ("to" in names), "absent", "10.7.7.7"), (200, "", "web", self.one.ip)):
                if str(status) in operation["responses"]:
                    with self.subTest(method=method, path=path, status=status):
                        got, body = self.node.engine.ask(method, f"{path.format(service=service, server=server)}?{query}", content.get("example"))
                        self.assertEqual(got, status, body)
                        self.assert_fits(body, follow(operation["responses"][str(status)])["content"]["application/json"]["schema"])


if __name__ == "__main__":
    unittest.main()
