#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The mesh file's reference against the daemon, a cluster and the library: keys, shapes and labels. mesh_values_test.py has the values."""
import copy
import json
import re
import unittest

from swarm_support import Lab
from lab import manual
from lab.mesh_reference import KEYS, check, fits_schema, refusal
from lab.tools import BUILD, ROOT

TRUE, FRONT = ["/bin/true"], "10.99.0.200"
NODES = {"key": "0123456789abcdef" * 2, "node": "host1", "vips": [FRONT],
         "nodes": [{"name": "host1", "vtep": "10.99.0.1", "addresses": ["10.99.0.1"], "mtu": 1500, "state": "up"},
                   {"name": "host2", "vtep": "10.99.0.2"}]}
SERVER, NAMESPACE = {"address": "10.99.0.11"}, {"node": "host2", "address": "10.2.0.2"}
CHECK = {"type": "https", "interval": "2s", "timeout": "1s", "retry_interval": "1s", "rise": 1, "fall": 2, "address": "10.99.0.12", "port": 1,
         "source": "10.99.0.1", "proxy_protocol": False, "path": "/", "host": "a", "method": "GET", "headers": {"A": "b"}, "status": [200],
         "ca": "/etc/passwd", "verify": True, "expect": "a", "regex": "a", "digest": "0" * 32, "quorum": 2, "hysteresis": 0,
         "notify_up": TRUE, "notify_down": TRUE, "quorum_up": TRUE, "quorum_down": TRUE, "notify_user": "nobody",
         "also": [{"type": "udp", "send_hex": "00", "expect_hex": "00", "require_reply": True}, {"type": "tcp", "send": "a"},
                  {"type": "dns", "name": "a", "record": "A"}, {"type": "command", "command": TRUE, "user": "nobody"}]}
FULL = json.loads(json.dumps({
    **NODES, "$schema": "mesh.schema.json", "uplink": "eth0", "floating": ["10.99.0.201"], "families": ["ipv4"], "sync": True,
    "sync_port": 4790, "vni": 7, "vxlan_port": 4789, "timeouts": {"tcp": "1h", "udp": "1m"},
    "sync_key": "fedcba9876543210" * 2, "limits": {"flows": 1024, "slots": 1 << 18, "backends": 1024},
    "services": [{"name": "a", "ports": [{"published": 80, "target": 80, "protocol": "tcp"}, {"published": 53, "protocol": "udp"}],
                  "addresses": [FRONT], "families": ["ipv4"], "announce": "arp", "allow": ["10.0.0.0/8"], "scheduler": "mh",
                  "affinity": "10m", "max_connections": 9, "rate": 9, "eject": True, "slow_start": "9s", "ring_size": 1031,
                  "forward": "nat", "check": CHECK, "sources": ["10.99.0.201"], "port_reuse": True, "udp_one_reply": True,
                  "udp_no_reply": False, "udp_per_datagram": False, "on_down": "keep", "hairpin": True, "proxy_protocol": False,
                  "retries": 1, "log": "off", "timeouts": {"tcp": "1h"},
                  "backends": [{**SERVER, "port": 81, "weight": 2, "state": "active", "backup": False, "forward": "fullnat",
                                "check": {"port": 2}, "max_connections": 9}, {"address": "10.99.0.12"}]},
                 {"name": "b", "ports": [{"published": 81}], "return": "dsr", "syn_cookies": 9,
                  "backends": [{**NAMESPACE, "address6": "fd00::2", "mac": "02:00:00:00:00:01", "interface": "veth0", "gateway": "10.2.0.1",
                                "weight": 1, "state": "active"}]},
                 {"name": "c", "ports": [{"published": 82}], "addresses": [FRONT], "forward": "gue", "gue_port": 1, "backends": [SERVER]}]}))
# An object of the reference: its place in FULL, and the library's structs.
OBJECTS = {"file": ((), "settings|options"), "limits": (("limits",), "options"), "timeouts": (("timeouts",), "settings"),
           "node": (("nodes", 0), "node"), "service": (("services", 0), "service"), "port": (("services", 0, "ports", 0), "port"),
           "server": (("services", 0, "backends", 0), "backend"), "namespace": (("services", 1, "backends", 0), "backend"),
           "check": (("services", 0, "check"), "")}
UNKNOWN = "zzzzzzzzzzzz"


def quoted(text):
    return re.findall(r"`([^`]+)`", text)


def places(value, path=()):
    yield path, value
    for key, inner in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        yield from places(inner, (*path, key))


def changed(path, value):
    mesh = copy.deepcopy(FULL)
    dict(places(mesh))[path[:-1]][path[-1]] = value
    return mesh


class ReferenceTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.host, cls.manager = cls.enterClassContext(Lab(hosts=2)).hosts
        cls.manager.engine.start()
        cls.manager.fairlead("swarm", "init", "--advertise-addr", cls.manager.ip)

    def refusal(self, mesh, *options):
        return refusal(self.host, json.dumps(mesh), *options)

    def known_keys(self, mesh):
        return set(re.findall(r"[\w$]+", self.refusal(mesh).split("known are")[1]))

    def apply(self, mesh, *options):
        return self.manager.run([BUILD / "agent/cli/fairlead", "apply", "-f", "-", *options], input=json.dumps(mesh), check=False)

    def test_reference_and_daemon_have_the_same_keys(self):
        """The daemon lists no `constraints`, which only a cluster takes. Among a server's keys it lists `node`, which makes a namespace."""
        self.assertEqual(OBJECTS.keys(), KEYS.keys())
        for name in OBJECTS.keys() - {"check"}:
            with self.subTest(name):
                known = self.known_keys(changed((*OBJECTS[name][0], UNKNOWN), 1))
                self.assertEqual(known ^ KEYS[name].keys(), {"service": {"constraints"}, "server": {"node"}}.get(name, set()))

    def test_each_type_of_check_has_its_keys(self):
        for kind in KEYS["check"]["type"].shape["values"].keys() - {"none"}:
            with self.subTest(kind):
                known = self.known_keys(changed(OBJECTS["check"][0], {"type": kind, UNKNOWN: 1}))
                self.assertEqual(known, {key.name for key in KEYS["check"].values() if not key.types or kind in key.types})

    def test_library_has_the_fields(self):
        header = (ROOT / "dataplane/library/fairlead.h").read_text()
        for name, (_, structs) in OBJECTS.items():
            fields = "".join(re.findall(rf"(?s)\nstruct fairlead_(?:{structs}) {{.*?\n}}", header))
            for field in (field for key in KEYS[name].values() for field in quoted(key.library)):
                with self.subTest(name, field=field):
                    self.assertRegex(header if field.lower().startswith("fairlead_") else fields, rf"\b{field}( =|[;,(\[])")

    def test_labels(self):
        services = [{**FULL["services"][0], "check": {"type": "tcp"}, "deny": ["192.0.2.7"]}, FULL["services"][2]]
        settings = {key.name: FULL[key.name] for key in KEYS["file"].values() if key.label}
        mesh = {"services": services, **settings, "families": ["ipv4", "ipv6"], "limits": {"flows": 1024}}
        done = self.apply(mesh)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.addCleanup(self.manager.fairlead, "service", "rm", "a", "c")
        for name, given, route in (("file", mesh, "/swarm"), *(("service", s, f"/services/{s['name']}") for s in services)):
            listed = {f"fairlead.{key.label}" for key in KEYS[name].values() if key.label and key.name in given}
            self.assertEqual({label for label in self.manager.engine.get(route)["Spec"]["Labels"] if not re.search(r"\d|applied", label)}, listed)

    def test_keys_that_a_cluster_ignores_or_refuses(self):
        for key in (key for key in KEYS["file"].values() if not key.label and key.name not in ("services", "$schema")):
            with self.subTest(key.name):
                done = self.apply({"services": [], key.name: FULL[key.name]}, "--dry-run")
                self.assertIn(f"{key.name}: ", done.stdout + done.stderr)
                self.assertEqual(key.cluster, "refused" if done.returncode else "ignored")

    def test_commented_example_and_its_error(self):
        example, shown = (block.text for block in manual.blocks("docs/mesh-file.md"))
        self.assertEqual(fits_schema([json.loads(re.sub(r"// .*", "", example))]), [True])
        done = check(self.host, example, "--node", "host1")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))
        said = refusal(self.host, example.replace('"wlc"', '"wlcc"'), "--node", "host1")
        self.assertEqual(said.replace("/dev/stdin", "mesh.json"), shown.partition("\n")[2])

    def test_examples(self):
        files = [*manual.mesh_files(), FULL]
        self.assertEqual(fits_schema(files), [True] * len(files))
        for service in (service for mesh in files for service in mesh["services"]):
            service.pop("constraints", None)  # only a cluster takes them, as in shared_sources_test
        self.assertEqual([self.refusal(mesh, *(("--node", "host1") if "nodes" in mesh else ())) for mesh in files], [""] * len(files))

    def test_schema_and_daemon_agree_on_shapes(self):
        changes = [(path, other) for path, value in places(FULL) if path for other in (None, True, -1, 1.5, "", [None], {UNKNOWN: 1})]
        changes += [((*path, UNKNOWN), 1) for path, value in places(FULL) if isinstance(value, dict)]
        changes = [(path, other) for path, other in changes if not (other is True and isinstance(dict(places(FULL))[path], bool))]
        files = [changed(*change) for change in changes]
        self.assertEqual([change for change, mesh, fits in zip(changes, files, fits_schema(files)) if fits == bool(self.refusal(mesh))], [])


if __name__ == "__main__":
    unittest.main()
