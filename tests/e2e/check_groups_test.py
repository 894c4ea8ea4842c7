#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Several checks for one server, a quorum, and commands on a change of state."""
import hashlib
import os
import random
import shutil
import signal
import unittest

from premises import WAIT_S, Premises
from support import wait_for
from lab.machine import twin
from lab.servers import HTTP, VIP, service

QUICK = {"interval": "200ms", "timeout": "200ms", "rise": 1, "fall": 1}
PATIENT = {**QUICK, "interval": "1s", "timeout": "1s"}


class GroupsTest(Premises, unittest.TestCase):
    mode = "tc"

    def test_all_checks_must_pass(self):
        page, body = self.lab.static / "page", os.urandom(100_000)
        page.write_bytes(body)
        check = {"type": "ping", **PATIENT, "also": [{"type": "http", "path": "/slow/page", "digest": hashlib.md5(body).hexdigest()}]}
        addresses = self.one.ip, twin(self.one.ip)
        self.serve(self.both([self.one], check=check))
        self.wait_health("up", *addresses)
        page.write_bytes(body + b"x")
        self.assertIn("has the digest", self.wait_health("down", *addresses)[0])
        self.node.kill_daemon()
        self.serve(self.both([self.one], check=check))
        self.assertEqual({row["state"] for row in self.rows().values()}, {"failed"})
        page.write_bytes(body)
        self.wait_health("up", *addresses)
        ignore = "sysctl net.ipv4.icmp_echo_ignore_all={0} net.ipv6.icmp.echo_ignore_all={0}"
        self.change(self.one, ignore.format(1), ignore.format(0))
        self.assertIn("no reply", self.wait_health("down", *addresses)[0])

    def test_seeded_history_of_a_quorum(self):
        """Each server has two checks, which ask for a file each. The model is keepalived's rule."""
        folder, draw = self.lab.dir / "flags", random.Random(int(os.environ.get("FL_SEED", 1)))
        folder.mkdir()
        log, ports = folder / "log", range(1, 6)

        def say(text):
            return ["/bin/sh", "-c", f"echo {text} >> {log}"]
        check = {"type": "command", "command": ["/bin/sh", "-c", f"! test -e {folder}/a$FAIRLEAD_PORT"], "user": "root", **QUICK,
                 "also": [{"command": ["/bin/sh", "-c", f"! test -e {folder}/b$FAIRLEAD_PORT"]}], "fall": 5, "retry_interval": "100ms",
                 "quorum": 8, "hysteresis": 2, "notify_user": "root", "notify_up": say("$FAIRLEAD_PORT+"), "notify_down": say("$FAIRLEAD_PORT-"),
                 "quorum_up": say("$FAIRLEAD_SERVICE+"), "quorum_down": say("$FAIRLEAD_SERVICE-")}
        servers = [*(self.one.backend(port=port, weight=port) for port in ports), self.two.backend(backup=True, check={"type": "none"})]
        services = [service("q", HTTP, HTTP, servers, addresses=[VIP], check=check)]
        log.touch()
        self.serve(services)
        said = wait_for(lambda: len(words := log.read_text().split()) == len(ports) + 1 and words, WAIT_S, "all are up")
        has_quorum, passing = True, set(ports)
        for _ in range(30):
            port = draw.choice(ports)
            for name in draw.choice(("a", "b", "ab")) if port in passing else "ab":
                (folder / f"{name}{port}").touch() if port in passing else (folder / f"{name}{port}").unlink(missing_ok=True)
            passing ^= {port}
            said.append(f"{port}{'-+'[port in passing]}")
            if sum(passing) < 6 if has_quorum else sum(passing) >= 10:
                has_quorum = not has_quorum
                said.append(f"q{'-+'[has_quorum]}")
            if draw.random() < 0.3:
                self.serve(services)
            wait_for(lambda: len(log.read_text().split()) >= len(said), WAIT_S, said[-1])
            self.assertEqual(log.read_text().split(), said)
            wait_for(lambda: self.rows()[self.two.ip]["state"] == ("standby" if has_quorum else "active"), WAIT_S, "the backup follows")
            if draw.random() < 0.15:
                self.node.kill_daemon(signal.SIGTERM)
                self.serve(services)
        self.assertIn("q-", said)

    def test_root_runs_nothing_that_others_can_change(self):
        program = shutil.copy("/bin/true", self.lab.dir / "anybodys")
        os.chmod(program, 0o777)
        for check in ({"type": "command", "command": [str(program)], "user": "root"},
                      {"type": "tcp", "notify_down": [str(program)], "notify_user": "root"}):
            self.assertIn(f"other users can change {program};", self.check_file({"services": self.both([self.one], check=check)}))

    def test_doctor_finds_settings_without_effect(self):
        self.serve(self.both([self.one]))
        self.change(self.node, "nft 'table inet old { chain input { type filter hook input priority 0; tcp dport 22 drop; }; }'", "nft delete table inet old")
        self.assertNotIn("settings", self.node.fairlead("doctor", check=False))
        self.node.run("nft 'add rule inet old input ip saddr 198.51.100.7 tcp dport { 25, 80 } drop'; echo '# new' >> $(cat /run/fairlead/applied.path)")
        self.assertRegex(self.node.fairlead("doctor", check=False), "(?s)but not reloaded.*bypass.*198.51.100.7")
        self.assertIn("applied", self.node.fairlead("reload"))
        self.assertIn("static mode", self.node.fairlead("version"))


if __name__ == "__main__":
    unittest.main()
