#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""docs/mesh-file.md and the mesh file's JSON Schema against the daemon and the library."""
import copy
import json
import re
import subprocess
import unittest

from swarm_support import Lab
from lab import manual
from lab.manual import table
from lab.tools import BUILD, ROOT

SCHEMA = json.loads((ROOT / "agent/static/mesh.schema.json").read_text())
VALIDATE = """import json, sys, jsonschema
schema, files = json.load(sys.stdin)
jsonschema.Draft7Validator.check_schema(schema)
print(json.dumps([jsonschema.Draft7Validator(schema).is_valid(file) for file in files]))"""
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
# The reference's heading: the schema's definition, a place in FULL, the library's structs.
OBJECTS = {"The file": (None, (), "settings|options"), "Table sizes": ("limits", ("limits",), "options"),
           "A node": ("node", ("nodes", 0), "node"), "A service": ("service", ("services", 0), "service"),
           "A port": ("port", ("services", 0, "ports", 0), "port"), "A server": ("server", ("services", 0, "backends", 0), "backend"),
           "A namespace": ("namespace", ("services", 1, "backends", 0), "backend"), "A check": ("check", ("services", 0, "check"), "")}
UNKNOWN = "zzzzzzzzzzzz"


def fits_schema(files):
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", VALIDATE], input=json.dumps([SCHEMA, files]), text=True))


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
        done = self.host.run([BUILD / "agent/balancer/fairlead-balancer", "--static", "/dev/stdin", "--check", *options],
                             input=json.dumps(mesh), check=False)
        return done.stderr if done.returncode else ""

    def test_page_schema_and_daemon_have_the_same_keys(self):
        header = (ROOT / "dataplane/library/fairlead.h").read_text()
        for heading, (name, path, structs) in OBJECTS.items():
            with self.subTest(heading):
                rows, keys = table("mesh-file.md", heading), set(SCHEMA["definitions"].get(name, SCHEMA)["properties"])
                self.assertEqual({key for row in rows for key in quoted(row["key"])}, keys)
                paths = [path, *((*path, "also", i) for i in range(len(CHECK["also"])) if name == "check")]
                known = " ".join(self.refusal(changed((*at, UNKNOWN), 1)).split("known are")[1] for at in paths)
                self.assertEqual(set(re.findall(r"[\w$]+", known)) - {"or", "and", "node"}, keys - {"constraints", "node"})
                fields = "".join(re.findall(rf"(?s)\nstruct fairlead_(?:{structs}) {{.*?\n}}", header))
                for field in (field for row in rows for field in quoted(row.get("library", ""))):
                    self.assertRegex(header if field.lower().startswith("fairlead_") else fields, rf"\b{field}( =|[;,(\[])")

    def test_labels(self):
        services = [{**FULL["services"][0], "check": {"type": "tcp"}}, FULL["services"][2]]
        mesh = {"services": services, **{key: FULL[key] for key in ("$schema", "vips", "floating", "sync", "sync_port", "timeouts")}}
        self.manager.run([BUILD / "agent/cli/fairlead", "apply", "-f", "-"], input=json.dumps(mesh))
        self.addCleanup(self.manager.fairlead, "service", "rm", "a", "c")
        for heading, given, route in (("The file", mesh, "/swarm"), *(("A service", s, f"/services/{s['name']}") for s in services)):
            listed = {f"fairlead.{label}" for row in table("mesh-file.md", heading) if quoted(row["key"])[0] in given
                      for label in quoted(row["label"]) if "HOST" not in label}
            self.assertEqual({label for label in self.manager.engine.get(route)["Spec"]["Labels"] if not re.search(r"\d|applied", label)}, listed)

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
