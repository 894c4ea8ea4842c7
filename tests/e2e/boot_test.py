#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A node that has a configuration serves it, whatever else is wrong when it boots. premises.py draws the site."""
import json
import pathlib
import re
import resource
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from premises import WAIT_S, Premises, body_of
from remote_api_test import authority
from support import wait_for
from lab.disk import BALLAST, STATE, Disk
from lab.engine import SOCKET
from lab.servers import HTTP, service
from lab.tools import BUILD, program

PORT, METRICS, PAGE, API = 8000, 9323, 9324, 2376
LATE = "10.99.0.77"  # the node gets this address after its daemon has started
YEAR_S = 365 * 24 * 3600
READ_ONLY = f"mount -o remount,bind,ro {STATE}"
WRITABLE = f"mount -o remount,bind,rw {STATE}"
NO_ADDRESS = "ip -4 route save default > /run/routes; ip -4 address save dev eth0 > /run/addresses; ip -4 address flush dev eth0"
ADDRESS_BACK = "ip address restore < /run/addresses; ip route restore < /run/routes"
NO_JOURNAL = f": > {STATE}/worker/mesh; rm -f {STATE}/worker/mesh.new"


class Boots(Premises):
    mode, arguments = "tc", ()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.lab.watch_loops = False  # a manager opens its log on the loop, before it sends heartbeats, and here from a cold disk
        cls.host = cls.lab.hosts[-1]
        cls.disk = Disk(cls.host)
        cls.disk.mount()

    @property
    def state(self):
        """Good until the next boot."""
        return pathlib.Path(f"/proc/{self.host.spaces.pid}/root{STATE}")

    def setUp(self):
        self.balance(self.one)

    def balance(self, *servers):
        self.mesh = {"services": [service("web", PORT, HTTP, servers, scheduler="rr")]}
        for host in self.lab.hosts:
            if not host.daemon.running:
                host.start_daemon(self.mesh, self.arguments, WAIT_S)
        self.node.reload(self.mesh, WAIT_S)
        if not self.managers:
            self.node.fairlead("reload")  # a signal has no answer

    def power_cycle(self, command):
        """The power cut loses unsynced data. The command runs where the daemon would start."""
        self.disk.lose_cache()
        self.lab.power_off(self.host)
        self.lab.power_on(self.host)
        self.disk.mount()
        self.host.run(command)
        for machine in (self.router, self.one, self.two):
            machine.run("ip neighbour flush all")

    def boot(self, command="true"):
        """Returns what the daemon has logged."""
        self.power_cycle(command)
        since = self.host.daemon.log_path.stat().st_size
        self.host.start_daemon(None if self.managers else self.mesh, self.arguments, WAIT_S)
        return self.host.daemon.log(since)

    def assert_serves(self, *names):
        wait_for(lambda: body_of(self.client, self.host.ip, PORT), WAIT_S, "the node serves")
        self.assertEqual(set(self.names(self.host.ip, port=PORT)), set(names))

    def wait_state(self, state):
        wait_for(lambda: self.swarm()["LocalNodeState"] == state, WAIT_S, f"the node's state is {state}")

    def swarm(self):
        return self.host.engine.get("/info")["Swarm"]


class Names(Boots):
    @staticmethod
    def naming(*servers):
        """A command after which "pool" resolves, until the next boot."""
        lines = "".join(f"{server.ip} pool\\n" for server in servers)
        return f"printf '{lines}' > /run/hosts; mount --bind /run/hosts /etc/hosts"

    def test_names_and_overrides_outlive_a_boot_without_dns(self):
        local = ("--local",) if self.managers else ()
        self.host.run(self.naming(self.one))
        self.balance({"address": "pool"}, self.two)
        self.host.fairlead("drain", *local, "web", self.two.ip)
        self.boot()
        self.assert_serves("one")

    def test_first_answer_after_a_boot_replaces_the_kept_one(self):
        self.host.run(self.naming(self.one))
        self.balance({"address": "pool"})
        self.boot(self.naming(self.two))
        self.assert_serves("two")


class Listeners(Boots):
    def test_metrics_and_page_wait_for_their_addresses(self):
        self.host.kill_daemon()
        self.addCleanup(self.host.kill_daemon)
        self.host.fairlead("detach")
        with self.listen(self.host, PAGE):
            listeners = ("--metrics-addr", f"{LATE}:{METRICS}", "--page-addr", f"127.0.0.1:{PAGE}")
            self.host.start_daemon(None if self.managers else self.mesh, (*self.arguments, *listeners), WAIT_S)
            self.assert_serves("one")
            self.assertRegex(self.host.daemon.log(), "--metrics-addr .*keeps trying")
            self.assertRegex(self.host.daemon.log(), "--page-addr .*keeps trying")
        wait_for(lambda: "<html" in self.host.curl(f"http://127.0.0.1:{PAGE}/", check=False), WAIT_S, "the page answers")
        self.add(self.host, "address", f"{LATE}/32 dev lo")
        wait_for(lambda: body_of(self.host, LATE, METRICS, "/metrics"), WAIT_S, "the metrics answer")
        self.assertEqual(self.host.kill_daemon(signal.SIGINT), 0)


class StaticTest(Names, Listeners, unittest.TestCase):
    arguments = ("--await-network",)

    def test_damaged_file_and_read_only_disk(self):
        self.balance(self.one, self.two)
        good, self.mesh = self.mesh, "half a file"
        self.boot(READ_ONLY)
        self.assert_serves("one", "two")
        self.assertEqual(json.loads(self.host.fairlead("export")), good)
        self.assertIn("Read-only file system", self.host.fairlead("drain", self.one.ip))
        self.assert_serves("two")
        self.host.run(WRITABLE)
        self.addCleanup(self.host.fairlead, "enable", self.one.ip)
        kept = self.state / "static/overrides"
        wait_for(lambda: kept.exists() and self.one.ip in kept.read_text(), WAIT_S, "the override is on disk")


class ManagerTest(Names, Listeners, unittest.TestCase):
    managers = 1

    def boot_with_clock(self, ahead_s, server="one"):
        self.host.engine.set_clock(ahead_s)
        self.addCleanup(self.wait_state, "active")
        self.addCleanup(self.host.engine.set_clock, 0)
        self.boot()
        self.assert_serves(server)
        self.wait_state("error")

    def test_command_ends_a_local_override_of_name_or_address(self):
        self.host.run(self.naming(self.one))
        self.balance({"address": "pool"}, self.two)
        for local, later in (("pool", self.one.ip), (self.one.ip, "pool")):
            self.host.fairlead("drain", "--local", "web", local)
            self.assert_serves("two")
            self.host.fairlead("enable", "web", later)
            self.assert_serves("one", "two")

    def boot_with_late_address(self, *arguments):
        self.power_cycle(NO_ADDRESS)
        since = self.host.daemon.log_path.stat().st_size
        with ThreadPoolExecutor() as pool:
            started = pool.submit(self.host.start_daemon, None, arguments, WAIT_S)
            try:
                wait_for(lambda: "waits for its address" in self.host.daemon.log(since) or started.done(), WAIT_S, "the node says why")
                self.assertNotIn("info  ready", self.host.daemon.log(since))
                self.assertRegex(self.host.daemon.log(since), "no IPv4 address; give (its uplink|eth0) one")
            finally:
                self.host.run(ADDRESS_BACK)
            started.result()
        self.assertEqual(self.names(self.host.ip, count=1, port=PORT), ["one"])

    def test_late_address(self):
        self.boot_with_late_address()

    def test_late_address_of_a_named_uplink(self):
        self.addCleanup(self.host.kill_daemon)
        self.boot_with_late_address("--uplink", "eth0")

    def test_ready_awaits_the_leader_without_a_journal(self):
        self.assertRegex(self.boot(NO_JOURNAL), r"(?s)routing mesh: .*info  ready")
        self.assertEqual(self.names(self.host.ip, count=1, port=PORT), ["one"])

    def test_invalid_settings(self):
        path = self.host.folder / "daemon.json"
        self.arguments = ("--config-file", path, "--last-good-config", f"{STATE}/daemon.json.good")
        self.addCleanup(self.host.kill_daemon)
        path.write_text('{"labels": ["zone=a"]}')
        self.boot()
        for text, mistake in (('{"labels": ["zone=b"], "log-levle": "info"}', "log-levle"), ('{"dataplane": "xpd"}', "xpd")):
            path.write_text(text)
            self.assertRegex(self.boot(), f"error .*{mistake}.*correct")
            self.assert_serves("one")
            info = self.host.engine.get("/info")
            self.assertEqual(info["Labels"], ["zone=a"])
            self.assertIn(mistake, "".join(info["Warnings"]))

    def test_api_over_tcp_waits_for_its_key_and_its_address(self):
        pki, key = authority(self.lab.dir / "pki"), self.lab.dir / "late.key"
        self.arguments = ("--host", f"unix://{SOCKET}", "--host", f"tcp://127.0.0.1:{API}", "--host", f"tcp://{LATE}:{API}", "--tlsverify",
                          "--tlscacert", pki / "ca.pem", "--tlscert", pki / "server.pem", "--tlskey", key)
        self.addCleanup(self.host.kill_daemon)
        self.assertRegex(self.boot(), "late.key.*keeps trying")
        key.touch()
        self.assertRegex(self.boot(), "no unencrypted private key.*keeps trying")
        self.assert_serves("one")
        (pki / "server.key").rename(key)
        wait_for(lambda: f"answers at tcp://127.0.0.1:{API}" in self.host.daemon.log(), WAIT_S, "the API listens")
        self.host.docker("--tlsverify", "--tlscacert", pki / "ca.pem", "--tlscert", pki / "client.pem", "--tlskey", pki / "client.key",
                         "-H", f"tcp://127.0.0.1:{API}", "version")
        self.assertEqual(self.host.kill_daemon(signal.SIGINT), 0)
        self.assertRegex(self.boot(), f"{LATE}.*keeps trying")
        self.add(self.host, "address", f"{LATE}/32 dev lo")
        wait_for(lambda: f"answers at tcp://{LATE}:{API}" in self.host.daemon.log(), WAIT_S, "the API listens at the late address")

    def test_lost_certificates(self):
        log = self.boot(f"mv {STATE}/certificates {STATE}/worker/aside")
        try:
            self.assert_serves("one")
            for said in (log, self.swarm()["Error"]):
                self.assertRegex(said, "certificates .*leave the swarm with --force")
        finally:
            self.host.run(f"cd {STATE}; mv worker/aside/* certificates; rmdir worker/aside")
        self.wait_state("active")

    def test_clock_behind(self):
        self.boot_with_clock(-YEAR_S)

    def test_change_on_a_full_disk_outlives_the_power(self):
        """With the wrong clock, only the journal can tell the node."""
        self.disk.fill()
        self.addCleanup(self.host.run, f"rm -f {BALLAST}")
        self.balance(self.two)
        self.boot_with_clock(-YEAR_S, "two")

    def test_expired_certificate(self):
        self.boot_with_clock(YEAR_S)

    def unlock(self, key):
        status, answer = self.host.engine.ask("POST", "/swarm/unlock", {"UnlockKey": key})
        self.assertEqual(status, 200, answer)

    def test_locked(self):
        self.host.fairlead("swarm", "update", "--autolock=true")
        key = self.host.engine.get("/swarm/unlockkey")["UnlockKey"]
        self.boot()
        self.addCleanup(self.host.fairlead, "swarm", "update", "--autolock=false")
        self.addCleanup(self.unlock, key)
        self.assert_serves("one")
        self.wait_state("locked")
        self.assertEqual(self.host.engine.ask("GET", "/secrets")[0], 503)

    def boot_with_damage(self, pattern):
        self.host.kill_daemon()
        path = min(self.state.glob(pattern))
        whole = path.read_bytes()
        path.write_bytes(b"?" * 40 + whole[40:])
        self.disk.sync()
        try:
            self.boot()
            self.assert_serves("one")
            self.assertIn(path.name, self.swarm()["Error"])
        finally:
            min(self.state.glob(pattern)).write_bytes(whole)
            self.disk.sync()
        self.wait_state("active")

    def test_log_fails_under_way(self):
        engine = self.host.engine
        engine.kill()
        engine.starter = ("env", "--ignore-signal=XFSZ")
        self.balance(self.one)
        before = resource.prlimit(engine.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        self.assertEqual(engine.ask("POST", "/configs/create", {"Name": "refused", "Data": "eA=="})[0] // 100, 5)
        self.wait_state("error")
        self.assert_serves("one")
        resource.prlimit(engine.process.pid, resource.RLIMIT_FSIZE, before)
        wait_for(self.host.daemon.is_ready, WAIT_S, "the manager is back")
        self.balance(self.two)
        self.assert_serves("two")

    def test_damaged_log(self):
        self.boot_with_damage("raft/*.wal")

    def test_damaged_certificate(self):
        self.boot_with_damage("certificates/swarm-node.crt")

    def test_damaged_record(self):
        self.boot_with_damage("node.json")


class LeavingTest(Boots, unittest.TestCase):
    managers = 1

    def test_node_without_certificates_leaves_for_good(self):
        self.boot(f"rm -r {STATE}/certificates")
        self.assert_serves("one")
        self.host.run(f"cp {STATE}/node.json {STATE}/worker/aside")
        self.host.fairlead("swarm", "leave", "--force")
        for command in ("true", f"mv {STATE}/worker/aside {STATE}/node.json"):  # as if the power had failed before its last write
            self.boot(command)
            self.assertEqual(self.swarm()["LocalNodeState"], "inactive")
            self.assertIsNone(body_of(self.client, self.host.ip, PORT))


class NoQuorumTest(Boots, unittest.TestCase):
    hosts, managers = 2, 2

    def faults(self):
        findings = json.loads(self.host.run([program(BUILD, "fairlead"), "doctor", "--json"], check=False).stdout)["findings"]
        return [finding for finding in findings if finding["check"] == "cluster"]

    def test_lost_journal_is_named_with_its_cure(self):
        self.node.kill_daemon()
        self.assertRegex(self.boot(NO_JOURNAL), "worker/mesh .*--force-new-cluster")
        [fault] = self.faults()
        self.assertEqual(fault["level"], "fault")
        self.assertIn("--force-new-cluster", fault["cure"])
        self.host.fairlead("swarm", "init", "--force-new-cluster")
        self.assert_serves("one")
        self.assertEqual(self.faults(), [])


class LateAddressTest(Boots, unittest.TestCase):
    hosts, managers = 2, 1

    def test_ready_awaits_the_flows_again(self):
        self.power_cycle(NO_ADDRESS)
        since = self.host.daemon.log_path.stat().st_size
        with ThreadPoolExecutor() as pool:
            started = pool.submit(self.host.start_daemon, None, ("--uplink", "eth0"), 2 * WAIT_S)
            try:
                wait_for(lambda: f"peer {self.node.name} (" in self.host.daemon.log(since), WAIT_S, "the node has given its peer up")
            finally:
                self.host.run(ADDRESS_BACK)
            started.result()
        reports = re.findall(r"peer \S+ \(\S+\) (.*)", self.host.daemon.log(since).split("info  ready")[0])
        self.assertEqual(reports[-1], "has sent all its flows")


class DiskTest(Boots, unittest.TestCase):
    """The third of three managers, which also runs containers, has the bad disk."""
    hosts, managers = 3, 3

    def setUp(self):
        self.host.daemon.arguments = ()
        super().setUp()

    def follows_changes_after(self, command):
        self.boot(command)
        self.assert_serves("one")
        wait_for(lambda: self.swarm()["RemoteManagers"] and self.node.daemon.is_ready(), WAIT_S, "the node has a leader")
        self.balance(self.two)
        wait_for(lambda: set(self.rows(self.host)) == {self.two.ip}, WAIT_S, "the node has the change")
        self.assert_serves("two")

    def test_full(self):
        self.host.run(f"cd {STATE}/worker; cp mesh copy; mv copy mesh")  # without its reserve
        self.disk.fill()
        self.disk.sync()
        self.addCleanup(self.disk.make_room)
        self.follows_changes_after(f"head -c 16M /dev/zero >> {BALLAST} || true")
        self.mesh["services"] += [service(f"more{i}", 9000 + i, HTTP, [self.one]) for i in range(50)]  # beyond the journal's last block
        self.node.reload(self.mesh)
        for host in self.lab.hosts:
            host.kill_daemon()
        self.host.daemon.start()
        command = ("weight", "--local", "more49", self.one.ip, 2)
        wait_for(lambda: "No space left" in self.host.fairlead(*command, check=False), WAIT_S, "the node has the last service, and warns")
        self.assert_serves("two")
        for host in self.lab.hosts[:-1]:
            host.daemon.start()

    def test_read_only(self):
        self.follows_changes_after(READ_ONLY)
        self.assertIn("Read-only file system", self.swarm()["Error"])
        self.host.run(WRITABLE)
        self.wait_state("active")


if __name__ == "__main__":
    unittest.main()
