#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
An edge node's kernel memory, and the growth of its flow table under real connections.

    client1 -- router -- switch -- host1 with servers, host2 with namespaces, web1, web2
"""
import json
import os
import unittest

from support import WEB, start_lab, wait_for
from lab.connections import Connections
from lab.servers import HTTP, LINES, Farm, service

SERVICES, BACKENDS = 10, 10
MIB = 1 << 20
MEMORY_MAX, PER_FURTHER_CPU = 8 * MIB, MIB // 5  # docs/limits.md
FIRST_ENTRIES = 65536  # a connection takes two, and a third when it closes
WAIT_S = 60
# Prints bpftool's JSON for each program that is attached, and for each pinned map.
HELD = """
{ for interface in $(ls /sys/class/net); do
      tc filter show dev $interface ingress; tc filter show dev $interface egress; ip link show dev $interface
  done | grep -oP ' id \\K\\d+'
  for link in /sys/fs/bpf/fairlead/sockets/fl_{connect,sendmsg,recvmsg,getpeername}[46]; do
      [ ! -e $link ] || bpftool -j link show pinned $link | grep -oP '"prog_id":\\K\\d+'
  done
  cat /proc/$DAEMON/fdinfo/* | grep -oP '^prog_id:\\s*\\K\\d+'
} | sort -u | sed 's/^/prog show id /' > $BATCH
for map in /sys/fs/bpf/fairlead/maps/* /sys/fs/bpf/fairlead/status; do echo "map show pinned $map"; done >> $BATCH
bpftool -j batch file $BATCH
"""


def kernel_memory(host):
    """{(kind, id, name): bytes} of the node's programs, and of the maps that are pinned or that those use."""
    script = f"DAEMON=$(pidof -s fairleadd); BATCH={host.folder / 'batch'}\n{HELD}"
    held = [step["output"] for step in json.loads(host.run(["bash", "-c", script]).stdout)]
    wanted = "".join(f"map show id {number}\n" for each in held for number in each.get("map_ids", ()))
    (host.folder / "batch").write_text(wanted)
    held += [step["output"] for step in json.loads(host.run(f"bpftool -j batch file {host.folder / 'batch'}").stdout)]
    return {("program" if "tag" in each else "map", each["id"], each["name"]): each["bytes_memlock"] for each in held}


class GrowthTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, clients=1, routed=True)
        farm = Farm(lab)
        cls.webs = [farm.add(name).start(echo=()) for name in ("web1", "web2")]

    def assert_small(self, host):
        self.assertEqual(self.lab.client.flows(f"{host.ip}:{WEB}", 20).errors, {})
        memory = kernel_memory(host)
        self.assertLessEqual({"fl_uplink_skb", "fl_connect4", "fl_ports", "fl_connections"}, {name for _, _, name in memory})
        self.assertNotIn("-1", host.run("ls /sys/fs/bpf/fairlead/maps").stdout, "no table has grown")
        largest = sorted(((size // 1024, key[2]) for key, size in memory.items()), reverse=True)[:12]
        print(f"{host.name}: {sum(memory.values()) / MIB:.2f} MiB of kernel memory")
        further_cpus = max(os.sysconf("SC_NPROCESSORS_CONF") - 2, 0)
        self.assertLessEqual(sum(memory.values()), MEMORY_MAX + further_cpus * PER_FURTHER_CPU, largest)

    def entries(self, host):
        return json.loads(host.run("bpftool -j map show pinned /sys/fs/bpf/fairlead/maps/fl_conns").stdout)["max_entries"]

    def test_namespaces(self):
        host = self.lab.host(2)
        tasks = [host.task(f"web{i}") for i in range(3, 5)]
        drained = [tasks[0].backend(state="down") | {"address": f"10.254.0.{i}", "mac": f"02:00:00:00:09:{i:02}"}
                   for i in range(1, BACKENDS - len(tasks) + 1)]
        host.start_daemon(self.lab.mesh([self.lab.service(f"web{i}", WEB + i, HTTP, [*tasks, *drained]) for i in range(SERVICES)]),
                          timeout=WAIT_S)
        self.assert_small(host)

    def test_servers(self):
        host, client = self.lab.host(1), self.lab.client
        spare = [{"address": f"10.99.0.{100 + i}", "state": "drain"} for i in range(BACKENDS - len(self.webs))]
        services = [service(f"web{i}", WEB + i, HTTP, [*self.webs, *spare]) for i in range(SERVICES - 1)]
        host.start_daemon({"services": [*services, service("lines", LINES, LINES, self.webs, scheduler="rr")]}, timeout=WAIT_S)
        self.assert_small(host)
        self.assertEqual(self.entries(host), FIRST_ENTRIES)

        with Connections(client, LINES) as connections:
            connections.open([host.ip], 200)
            # A closed connection keeps its entries for a minute.
            self.assertEqual(client.flows(f"{host.ip}:{WEB}", FIRST_ENTRIES // 12, ports=(2000, 9999)).errors, {})
            wait_for(lambda: connections.open([host.ip], 2) and self.entries(host) > FIRST_ENTRIES, WAIT_S, "the table grows")
            wait_for(lambda: "other" not in host.run("ls /sys/fs/bpf/fairlead").stdout, WAIT_S, "the old tables are gone")
            self.assertEqual(client.flows(f"{host.ip}:{WEB}", FIRST_ENTRIES // 3, ports=(10000, 31999), timeout=WAIT_S).errors, {})
            verdict = connections.verdict()
            self.assertEqual(verdict.broken, [], verdict)
        used = next(line.split()[1] for line in host.fairlead("usage").splitlines() if line.startswith("conns"))
        self.assertGreater(int(used), FIRST_ENTRIES)


if __name__ == "__main__":
    unittest.main()
