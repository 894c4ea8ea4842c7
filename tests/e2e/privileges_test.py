#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The balancer with only the capabilities of docs/privileges.md: as an ordinary user, and as its unit confines it."""
import json
import os
import random
import re
import signal
import unittest

from premises import Premises, body_of
from small_node import PROGRAM, START_S
from support import Http, wait_for
from lab import manual
from lab.servers import HTTP, service
from lab.tools import ROOT

NEEDED = ("bpf", "perfmon", "net_admin", "net_raw")
UNIT = (ROOT / "agent/static/fairlead-balancer.service.in").read_text()
OF_UNIT = [name.lower() for line in re.findall(r"^CapabilityBoundingSet=(.*)", UNIT, re.MULTILINE) for name in re.findall(r"CAP_(\w+)", line)]
FRONT, PORT = "10.99.0.200", 8000
MESH, PINS = "/etc/fairlead/mesh.json", "/sys/fs/bpf/fairlead"
STEPS = int(os.environ.get("FL_STEPS", 7))


def only(capabilities):
    return ",".join(["-all", *(f"+{name}" for name in capabilities)])


def as_user(capabilities=NEEDED):
    return ["setpriv", "--reuid=balancer", "--regid=balancer", "--clear-groups", f"--inh-caps={only(capabilities)}",
            f"--ambient-caps={only(capabilities)}"]


AS_UNIT = ["setpriv", f"--bounding-set={only(OF_UNIT)}"]


class PrivilegesTest(Premises, unittest.TestCase):
    watch_loops = False

    def setUp(self):
        """Types the manual's block up to the daemon's start, on a node with systemd's mode for the BPF file system."""
        self.node.run(f"set -e; mount -t tmpfs -o mode=755 tmpfs /usr/local/bin; cp {PROGRAM} /usr/local/bin; mkdir -p /etc/fairlead\n"
                      "mount -t tmpfs tmpfs /var/log; chmod 700 /sys/fs/bpf; echo 0 > /proc/sys/net/ipv4/ip_forward")
        self.addCleanup(self.node.run, f"{PROGRAM} detach; rm -rf /run/fairlead; userdel --force balancer")
        self.addCleanup(self.node.kill_daemon)
        self.preparation, self.documented_start = manual.script("user").split("setpriv")
        self.node.run(["bash", "-ec", self.preparation])
        self.write()

    def write(self, more=0, **keys):
        servers = [self.one, self.two]
        services = [service("web", PORT, HTTP, servers, addresses=[FRONT], announce="arp", **{"check": {"type": "http", "path": "/whoami"}, **keys}),
                    *(service(f"more{number}", PORT + 1 + number, HTTP, servers) for number in range(more))]
        self.node.run(f"cat > {MESH}", input=json.dumps({"services": services}))

    def launch(self, command):
        daemon = self.node.daemon
        since = daemon.log_path.stat().st_size
        with open(daemon.log_path, "ab") as log:
            daemon.process = self.node.popen(command, stdout=log, stderr=log, env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin"})
        daemon.wait_line("ready", since, START_S)
        self.wait_served(FRONT, port=PORT, within=START_S)
        return daemon.log(since)

    def start(self, wrapper, mode="xdp"):
        self.assertIn(f"{mode} on eth0", self.launch([*wrapper, "fairlead-balancer", "--static", MESH, "--uplink-mode", mode]))

    def command(self, wrapper, *words, status=0):
        done = self.node.run([*wrapper, "/usr/local/bin/fairlead-balancer", *words], check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def attached(self):
        return self.node.output("ip link | grep prog/xdp; for link in $(ls /sys/class/net); do "
                                "tc filter show dev $link ingress; tc filter show dev $link egress; done")

    def test_a_history_of_an_ordinary_user(self):
        """The model: each connection keeps its server, each service of the file answers, and pins do not pile up."""
        seed = int(os.environ.get("FL_SEED", random.randrange(1 << 32)))
        print(f"FL_SEED={seed}")
        draw, connections, more = random.Random(seed), {}, 1
        self.write(more)
        self.launch(["bash", "-c", f"exec setpriv{self.documented_start}"])
        events = ["grow", "xdp", "xdp", "tc", *draw.choices(("grow", "shrink", "xdp", "tc"), k=STEPS - 4)]
        draw.shuffle(events)
        for event in events:
            http = self.enterContext(Http(self.client, FRONT, PORT))
            connections[http] = http.whoami()
            if event in ("grow", "shrink"):
                more = draw.randrange(301, 600) if event == "grow" else 1
                self.write(more)
                self.command(as_user(()), "reload")
            else:
                self.node.kill_daemon(draw.choice((signal.SIGKILL, signal.SIGINT)))
                self.start(as_user(), event)
            self.assertEqual({http: http.whoami() for http in connections}, connections, event)
            self.assertTrue(body_of(self.client, self.node.ip, PORT + more, timeout=5), event)
            self.assertTrue(self.node.curl(f"http://127.0.0.1:{PORT + more}/whoami"), event)
            self.assertEqual([len(self.node.output(["ls", f"{PINS}/{folder}"]).split()) for folder in ("stages", "programs")], [1, 1], event)
        self.assertIn("0 faults", self.command(as_user(), "doctor"))
        self.node.kill_daemon()
        self.command(as_user(), "detach")
        self.assertEqual(self.attached() + self.node.output(["ls", PINS]), "")

    def test_a_missing_capability_is_named_at_the_start(self):
        for missing in NEEDED:
            said = self.command(as_user(set(NEEDED) - {missing}), "--static", MESH, status=1)
            self.assertEqual(re.findall(r"CAP_\w+", said), [f"CAP_{missing.upper()}"])
        self.write(check={"type": "command", "command": ["/bin/true"]})
        self.assertIn("CAP_KILL, CAP_SETGID, CAP_SETUID", self.command(as_user(), "--static", MESH, status=1))
        self.assertEqual(self.attached(), "")

    def test_a_command_gets_no_capability(self):
        script = "cd /run/lock; (id -un; grep CapPrm /proc/self/status) > $$; mv $$ $USER"
        self.node.run("chmod 1777 /run/lock")
        for wrapper, user in (as_user(), "balancer"), (AS_UNIT, "nobody"):
            self.write(check={"type": "command", "command": ["/bin/sh", "-c", script], "user": user})
            self.start(wrapper)
            said = wait_for(lambda: self.node.output(["cat", f"/run/lock/{user}"], check=False), START_S, "the check has run")
            self.assertEqual(said.split(), [user, "CapPrm:", "0" * 16])
            self.node.kill_daemon()

    def test_a_user_takes_over_from_root_and_detach_needs_the_pins(self):
        self.start([], "tc")
        self.assertIn("outside this container", self.command(["unshare", "--pid", "--fork"], "--static", MESH, status=1))
        self.node.kill_daemon()
        self.node.run(["bash", "-c", self.preparation])  # the user exists by now
        self.start(as_user(), "tc")
        self.node.kill_daemon()
        self.command([], "detach", "--pin-dir", "/sys/fs/bpf/other", status=1)
        self.assertIn("fl_uplink_skb", self.attached())
        self.node.run(["rm", "-r", PINS])
        self.node.run(self.command([], "detach", status=1).partition("first run: ")[2])
        self.command([], "detach")
        self.assertEqual(self.attached(), "")

    def test_the_unit_takes_over_from_root_and_detach_is_honest(self):
        self.assertNotIn("sys_admin", OF_UNIT)
        self.start([])
        http = self.enterContext(Http(self.client, FRONT, PORT))
        answer = http.whoami()
        self.node.kill_daemon()
        self.start(AS_UNIT)
        self.node.kill_daemon()
        before = self.attached()
        self.assertIn("CAP_NET_ADMIN", self.command(as_user(["bpf"]), "detach", status=1))
        self.assertIn("may not change", self.command(as_user(), "detach", status=1))
        for wrapper in [], AS_UNIT:
            self.assertIn("--pin-dir", self.command(wrapper, "detach", "--pin-dir", "/sys/fs/bpf/other", status=1))
        self.assertEqual((self.attached(), http.whoami()), (before, answer))
        failing = ["env", f"LD_PRELOAD={self.lab.tools}/refuse.so", "REFUSE_FILTER_REMOVAL=1"]
        self.assertRegex(self.command(failing, "detach", status=1), r"the filter fl_\w+ stays on")
        self.command(AS_UNIT, "detach")
        self.assertEqual(self.attached(), "")


if __name__ == "__main__":
    unittest.main()
