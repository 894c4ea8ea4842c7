#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The values, ranges and defaults of the mesh file's reference against the daemon. Each file here is the least that can have its key."""
import dataclasses
import ipaddress
import itertools
import json
import math
import re
import unittest

from swarm_support import Lab
from lab import wait_for
from lab.mesh_reference import KEYS, check, fits_schema, refusal, shapes
from lab.tools import ROOT

ALL_KEYS = [key for keys in KEYS.values() for key in keys.values()]
TRUE, FRONT = ["/bin/true"], "10.99.0.200"
UNIT_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000}


def address(number):
    return str(ipaddress.ip_address("10.100.0.1") + number)


def address6(number):
    return f"fd00::{number + 1:x}"


# The entry with this number of a list, by the entries' object or else by the key.
ENTRIES = {
    "service": lambda n: {"name": f"s{n}", "ports": [{"published": 10000 + n // 2, "protocol": ("tcp", "udp")[n % 2]}], "backends": []},
    "node": lambda n: {"name": f"host{n + 1}", "vtep": address(n) if n else "10.99.0.1"},
    "port": lambda n: {"published": 80 + n},
    "server": lambda n: {"address": address(n)},
    "namespace": lambda n: {"node": "host2", "address": address(n)},
    "check": lambda n: {"port": n + 1},
    "addresses": lambda n: address6(n) if n % 2 else address(n),
    "families": lambda n: ("ipv4", "ipv6")[n % 2],
    "status": lambda n: 200,
    "floating": lambda n: f"10.99.0.{n + 20}",
    **dict.fromkeys(("sources", "allow", "deny"), address),
    **dict.fromkeys(("command", "notify_up", "notify_down", "quorum_up", "quorum_down"), lambda n: TRUE[0]),
}
# The keys that another one needs beside it, in the same object.
BESIDE = {
    "service.announce": {"addresses": [FRONT]}, "service.gue_port": {"forward": "gue"}, "service.hairpin": {"forward": "nat"},
    "check.timeout": {"interval": "1h"}, "check.hysteresis": {"quorum": 2**31 - 1}, "check.notify_user": {"notify_up": TRUE},
}
# A string of any length is its last character repeated, and then the rest.
FILLERS = {"check.path": ("/", ""), "check.ca": ("/", "etc/passwd"), "check.method": ("A", "")}
# The parser has accepted these when the daemon says that the machine lacks them.
LACKING = {"file.uplink": "no interface", "check.user": "does not exist", "check.notify_user": "does not exist"}

# The defaults that no command shows, and the constants that hold them.
CONSTANTS = {
    "file.vni": "MESH_VNI_DEFAULT", "file.vxlan_port": "MESH_VXLAN_PORT_DEFAULT", "service.syn_cookies": "LB_SYN_COOKIES_DEFAULT",
    "service.gue_port": "DIRECTOR_GUE_PORT", "service.retries": "LB_RETRIES_DEFAULT", "check.interval": "CHECK_INTERVAL_MS_DEFAULT",
    "check.rise": "CHECK_RISE_DEFAULT", "check.fall": "CHECK_FALL_DEFAULT",
    "timeouts.tcp": "DIRECTOR_TCP_TIMEOUT_S", "timeouts.udp": "DIRECTOR_UDP_TIMEOUT_S",
}
# Another value than the default, where the key's values do not give one.
OTHER = {"server.weight": 2, "namespace.weight": 2, "check.path": "/a", "check.method": "HEAD", "check.headers": {"A": "b"},
         "check.status": "200-398", "check.name": "a", "check.user": "root", "file.families": ["ipv6"]}
# No test compares these defaults with the daemon's.
UNSEEN = {"file.vips", "file.floating", "check.also", "check.hysteresis", "check.notify_user"}
SHOWN = {"services": ("protocol", "return", "options", "families", "forward"),
         "backends": ("address", "state", "weight", "forward", "backup")}


def file_with(key, *value):
    """Without a value, the same file lacks the key."""
    server, namespace = {"address": "10.99.0.11"}, {"node": "host2", "address": "10.2.0.2"}
    port, peer = {"published": 80}, {"name": "host2", "vtep": "10.99.0.2"}
    service = {"name": "a", "ports": [port, {"published": 81, "protocol": "udp"}, {"published": 82}], "backends": [server]}
    mesh = {"key": "0123456789abcdef" * 2, "node": "host1", "nodes": [{"name": "host1", "vtep": "10.99.0.1"}, peer],
            "vips": [FRONT, address6(99)], "services": [service]}
    if key.owner in ("node", "namespace") or key.applies.startswith("namespaces"):
        service["backends"] = [namespace]
    if key.owner == "check":
        service["check"] = {"type": (key.types or ["tcp"])[0]}
    if key.owner in ("limits", "timeouts"):
        mesh[key.owner] = {}
    place = {**mesh, "file": mesh, "node": peer, "service": service, "port": port, "server": server, "namespace": namespace,
             "check": service.get("check")}[key.owner]
    place.update(BESIDE.get(str(key), {}))
    if value:
        place[key.name] = value[0]
    if key.owner == "check" and place["type"] == "command":
        place.setdefault("command", TRUE)
    if str(key) in ("service.addresses", "service.sources"):
        mesh["vips"] = value[0]
    if str(key) in ("file.services", "service.backends"):
        mesh["limits"] = {"backends": 1 << 21}
    if str(key) in ("file.node", "file.services"):
        del mesh["nodes"]
    if str(key) == "node.name":
        namespace["node"] = value[0]
    if str(key) == "namespace.node" and 0 < len(value[0]) < 64:
        peer["name"] = value[0]
    return mesh


def milliseconds(duration):
    number, unit = re.fullmatch(r"(\d+)(\w+)", duration).groups()
    return int(number) * UNIT_MS[unit]


def past(bound, step, key):
    """The next value beyond a bound that the schema cannot express."""
    if isinstance(bound, int):
        return bound + step
    if key.shape.get("form") == "duration":
        return f"{milliseconds(bound) + step}ms"
    return f"{milliseconds(bound) // 1000 + step}s"


@dataclasses.dataclass
class Case:
    key: object
    title: str
    value: object
    is_good: bool
    is_in_schema: bool = True

    def __str__(self):
        return f"{self.key}: {self.title}"


def value_at(key, shape, keyword, number):
    if keyword.endswith("Items"):
        entry = ENTRIES[shape["items"]["object"] if "object" in shape["items"] else key.name]
        return [entry(n) for n in range(number)]
    if keyword.endswith("Length"):
        filler, rest = FILLERS.get(str(key), ("a", ""))
        return filler * (number - len(rest)) + rest
    return number


def bound_cases(key, shape):
    for keyword in ("minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems"):
        if keyword in shape:
            beyond = shape[keyword] + (1 if keyword.startswith("max") else -1)
            yield Case(key, f"{keyword} {shape[keyword]}", value_at(key, shape, keyword, shape[keyword]), True)
            yield Case(key, f"past {keyword} {shape[keyword]}", value_at(key, shape, keyword, beyond), False)
    for bound in shape.get("bounds", ()):
        for end, step in (("least", -1), ("most", 1)):
            good, bad = (bound.get("within", "{}").format(value) for value in (bound[end], past(bound[end], step, key)))
            yield Case(key, good, good, True)
            yield Case(key, bad, bad, False, is_in_schema=False)


def words(key):
    return [word for shape in shapes(key) for word in shape.get("values", ())]


def as_value(key, word):
    return [word] if key.shape.get("type") == "array" else word


def other_value(key):
    if isinstance(key.default, bool):
        return not key.default
    if str(key) in OTHER:
        return OTHER[str(key)]
    return next(word for word in words(key) if word != key.default)


def constant(name):
    headers = "".join(path.read_text() for folder in ("agent/checks", "dataplane/library", "lbtables") for path in (ROOT / folder).rglob("*.h"))
    factors = re.search(rf"\b{name} = ([\d *]+)", headers)[1].split("*")
    return math.prod(map(int, factors))


class ValuesTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.host = cls.enterClassContext(Lab(hosts=1)).hosts[0]

    def refusal(self, key, value):
        return refusal(self.host, json.dumps(file_with(key, value)))

    def assert_judged(self, cases):
        """By the daemon and by the schema."""
        for case in cases:
            with self.subTest(str(case)):
                said = self.refusal(case.key, case.value)
                is_lacking = str(case.key) in LACKING and LACKING[str(case.key)] in said
                self.assertEqual(not said or is_lacking, case.is_good, said)
                if not case.is_good:
                    self.assertRegex(said, rf"\b{case.key.name}[:;]")
        # The validator needs seconds for the longest lists.
        short = [case for case in cases if case.is_in_schema and len(json.dumps(case.value)) < 100_000]
        fits = fits_schema([file_with(case.key, case.value) for case in short])
        self.assertEqual([str(case) for case, does_fit in zip(short, fits) if does_fit != case.is_good], [])

    def test_each_bound_is_the_last_good_value(self):
        """Only a cluster takes `constraints`."""
        keys = [key for key in ALL_KEYS if key.name not in ("services", "constraints")]
        self.assert_judged([case for key in keys for shape in shapes(key) for case in bound_cases(key, shape)])

    def test_most_services(self):
        key = KEYS["file"]["services"]
        self.assert_judged(list(bound_cases(key, key.shape)))

    def test_listed_values_and_defaults_are_good(self):
        listed = [Case(key, word, as_value(key, word), True) for key in ALL_KEYS for word in words(key)]
        self.assert_judged(listed + [Case(key, "default", key.default, True) for key in ALL_KEYS if key.default is not None])

    def test_daemon_knows_no_other_values(self):
        """Its refusal lists them. The keys with `anyOf` take numbers besides, and have refusals in prose."""
        for key in (key for key in ALL_KEYS if words(key) and "anyOf" not in key.shape):
            with self.subTest(str(key)):
                offered = self.refusal(key, as_value(key, "zzz")).partition("; use ")[2]
                self.assertEqual(set(re.findall(r"[\w-]+", offered)) - {"one", "of", "or"}, set(words(key)))

    def test_defaults_that_are_constants(self):
        for key in (key for key in ALL_KEYS if str(key) in CONSTANTS):
            name = CONSTANTS[str(key)]
            with self.subTest(name):
                stated = key.default
                if isinstance(stated, str):
                    stated = milliseconds(stated) // (1 if "_MS" in name else 1000)
                self.assertEqual(stated, constant(name))


class DefaultsTest(unittest.TestCase):
    """A running daemon shows the same with a key's default as without the key, and not the same with another value."""

    @classmethod
    def setUpClass(cls):
        cls.host = cls.enterClassContext(Lab(hosts=1)).hosts[0]
        cls.host.start_daemon(file_with(KEYS["server"]["weight"]))

    def setUp(self):
        self.names, self.old_pools = (f"s{number}" for number in itertools.count()), set()
        self.new_pools()

    def requests(self, name):
        """The type and the digest of the server's check. The file follows the tables."""
        def line():
            return re.search(rf"(?m)^{name} \S+ \S+ (\S+ \S+)", self.host.run(["cat", "/run/fairlead/checks"], check=False).stdout)
        return wait_for(line, 10, f"{name} has a verdict")[1]

    def new_pools(self):
        """Only the kernel's table shows the switches of a service with servers."""
        dump = json.loads(self.host.output("bpftool -j map dump pinned /sys/fs/bpf/fairlead/maps/fl_pools"))
        pools = {pool["name"]: (pool["log"], pool["options"]) for pool in (entry["formatted"]["value"] for entry in dump) if pool["name"]}
        new = [options for name, options in pools.items() if name not in self.old_pools]
        self.old_pools.update(pools)
        return new

    def rows(self, command, column, name):
        return [[row.get(field) for field in SHOWN[command]] for row in json.loads(self.host.fairlead(command, "--json")) if row[column] == name]

    def view(self, key, *value):
        """The service has a new name each time, which tells it from the remains of earlier ones."""
        mesh, name = file_with(key, *value), next(self.names)
        if str(key) == "file.sync":
            return check(self.host, json.dumps(mesh)).stderr
        mesh["services"][0]["name"] = name
        self.host.reload(mesh)
        pools = self.new_pools()
        if key.owner == "check":
            return self.requests(name)
        return pools, self.rows("services", "name", name), self.rows("backends", "service", name)

    def test_defaults(self):
        for key in (key for key in ALL_KEYS if key.default is not None and str(key) not in {*CONSTANTS, *UNSEEN}):
            with self.subTest(str(key)):
                without = self.view(key)
                self.assertNotEqual(self.view(key, other_value(key)), without)
                self.assertEqual(self.view(key, key.default), without)


if __name__ == "__main__":
    unittest.main()
