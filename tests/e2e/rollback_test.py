#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A bad change is noticed, recorded and undone. tests/unit/agent/engine/balancer/ has the rules of a rollback against a model."""
import concurrent.futures
import json
import re
import socket
import unittest

from balancers import Cluster
from failover import FRONT, SOURCES
from premises import QUICK_CHECK, WAIT_S, Premises
from support import wait_for
from lab.connections import Connections
from lab.engine import SOCKET
from lab.members import START_S
from lab.servers import HTTP, LINES
from lab.tools import BUILD, program

TCP, CLOSED = {"type": "tcp", **QUICK_CHECK}, 81
BOTH = {"one", "two"}


def with_target(service, target):
    return service | {"ports": [service["ports"][0] | {"target": target}]}


class Changes(Cluster):
    def history(self, *words, host=None):
        return json.loads((host or self.node).fairlead("history", "--json", *words))

    def last(self):
        return self.history()[-1]

    def send(self, services, query):
        """Returns the open socket."""
        body = json.dumps({"services": services})
        client = socket.socket(socket.AF_UNIX)
        client.connect(f"/proc/{self.node.spaces.pid}/root{SOCKET}")
        client.sendall(f"PUT /fairlead/mesh?{query} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        return client

    def silence(self, server):
        """Its port CLOSED drops all."""
        server.run(f"nft 'add table inet mute; add chain inet mute in {{ type filter hook input priority 0; }};"
                   f" add rule inet mute in tcp dport {CLOSED} drop'")
        self.addCleanup(server.run, "nft delete table inet mute", check=False)


class RollbackTest(Changes, unittest.TestCase):
    def test_bad_apply_registration_and_rollback(self):
        good = self.lines(self.one, check=TCP)
        self.apply([good], floating=SOURCES[:1])
        self.holder()
        with Connections(self.client, LINES) as connections:
            connections.open([FRONT], 20)
            said = self.apply([with_target(good, CLOSED)])
            self.assertRegex(said, "service lines no longer serves: server 10.99.0.11 fails its check: .*refused.* .on host")
            self.assertIn(f"fairlead rollback {self.last()['number'] - 1}\n", said)
            self.lab.host(2).fairlead("server", "add", "lines", self.two.ip)
            self.lab.host(3).fairlead("weight", "lines", self.one.ip, 2)
            before = self.export()
            self.assertIn("~ lines: ports:", self.node.fairlead("rollback", "--dry-run"))
            self.assertEqual(self.export(), before)
            done = self.run_on(None, "rollback")
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertEqual(self.export()["services"][0]["backends"], [self.one.backend(weight=2), self.two.backend()])
            wait_for(lambda: self.node.fairlead("server", "ls").count("3 of 3 nodes") == 2, WAIT_S, "both servers are up")
            connections.open([FRONT], 40)
            verdict = connections.verdict()
            self.assertEqual(len(verdict.fine), 60, verdict)
            self.assertEqual({each.task[0] for each in verdict.fine}, BOTH)
        bad = self.history()[-4]["number"]
        caller = r"root (\(login uid \d+\) )?on host\d"
        self.assertEqual([each["command"] for each in self.history()[-4:] if re.fullmatch(caller, each["caller"])],
                         ["apply -f -", f"server add lines {self.two.ip}", f"weight lines {self.one.ip} 2", f"rollback of {bad}"])
        self.assertRegex(self.node.fairlead("history", bad + 1), rf"\n{bad + 1} +20\S+Z +{caller} +server add .*\n +\+ lines: backend {self.two.ip}\n$")

    def test_verify_undoes_what_does_not_serve(self):
        second = {"published": 8001, "target": HTTP}
        for keys, bad, words in (({"check": TCP}, {"ports": [{"published": 8000, "target": CLOSED}, second]}, "no longer serves: server 10.99.0.1"),
                                 ({}, {"ports": [{"published": 8000, "target": CLOSED}]}, "does not serve port 8000: its servers refuse"),
                                 ({"check": TCP}, {"ports": [{"published": 8000, "target": HTTP}, second | {"target": CLOSED}]}, "serve port 8001"),
                                 ({"check": TCP}, {"check": TCP | {"type": "http", "status": 418}}, "no longer serves"),
                                 ({"check": TCP}, {"backends": [self.one.backend(port=CLOSED), self.two.backend(backup=True)]}, "only its backups"),
                                 ({}, {"backends": []}, "no longer serves: it has no active server"),
                                 ({"check": TCP}, {"name": "new", "ports": [{"published": 8002, "target": CLOSED}]}, "service new does not serve")):
            with self.subTest(bad=bad):
                self.assertNotIn("warning: service", self.apply([self.web(**keys)], *["--verify"] * len(keys)))
                before = self.export()
                self.assertRegex(self.apply([self.web(**keys) | bad], "--verify", refused=True), f"{words}.*; change [0-9]+ has been undone")
                self.assertRegex(self.run_on(None, "rollback").stderr, "change [0-9]+ is already undone; to go further back")
                self.assertEqual(self.export(), before)
        wait_for(lambda: self.answers() == [BOTH] * 3, WAIT_S, "both servers serve")

    def test_verify_undoes_an_address_that_cannot_work(self):
        good = self.lines(self.one, check=TCP)
        self.apply([good], floating=SOURCES[:1])
        self.add(self.two, "address", "10.99.0.77/24 dev eth0")
        before = self.export()
        for address, why in (("10.99.0.255", "broadcast"), ("192.0.2.10", "no subnet"), ("10.99.0.77", "another machine")):
            done = self.run_on(None, "apply", "--verify", "-f", "-", input=json.dumps({"services": [good | {"addresses": [address]}]}))
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertRegex(done.stderr, f"has an address that cannot work: .*{address} .*{why}.* has been undone")
            self.assertEqual(self.export(), before)

    def test_verify_says_what_it_cannot_know(self):
        self.apply([self.web(self.one)])
        self.assertIn("nothing has tried its servers", self.apply([self.web(self.one) | {"ports": [{"published": 8000, "protocol": "udp"}]}], "--verify"))

    def test_verify_fails_while_a_service_is_down(self):
        empty = {"name": "empty", "ports": [{"published": 8001}]}
        for keys in {"check": TCP}, {}:
            with self.subTest(keys=keys):
                good = self.web(self.one, **keys)
                dead = with_target(good, CLOSED)
                self.apply([dead, empty])
                self.assertRegex(self.apply([dead, empty], "--verify", refused=True), "web does not serve.*nothing to undo; see: fairlead history")
                for services in [dead, empty | {"scheduler": "rr"}], [dead | {"scheduler": "wlc"}]:
                    status, reply = self.node.engine.ask("PUT", "/fairlead/mesh?verify", {"services": services})
                    self.assertEqual((status, reply["undone"], reply["number"]), (409, False, self.last()["number"]))
                    self.assertIn("did not serve before either", reply["message"])
                self.apply([good, empty], "--verify")
                self.assertEqual(self.apply([good, empty], "--verify"), "no difference\n")

    def test_verify_that_is_overtaken(self):
        good = self.web(self.one, check={"type": "tcp", "interval": "1m", "timeout": "20s"})
        self.silence(self.one)
        self.apply([good])
        number = self.last()["number"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            verifying = pool.submit(self.apply, [good | {"backends": [self.one.backend(port=CLOSED), self.one.backend(backup=True)]}], "--verify", refused=True)
            wait_for(lambda: "not checked yet" in self.node.fairlead("server", "ls"), WAIT_S, "the new check runs")
            self.assertRegex(self.node.fairlead("server", "ls"), f":{CLOSED} +starting ")
            self.lab.host(2).fairlead("rollback")
            self.assertIn(f"not verified, because change {number + 2} (rollback of {number + 1}, by root", verifying.result())

    def test_commands_hold_for_what_returns(self):
        self.apply([self.web()])
        self.apply([self.web(name="www") | {"backends": [self.one.backend(port=CLOSED), self.two.backend(port=CLOSED)]}], "--prune")
        self.node.fairlead("drain", self.one.ip)
        self.node.fairlead("server", "add", "www", "10.99.0.13")
        self.assertIn("`server add www 10.99.0.13` is not carried over", self.run_on(None, "rollback").stderr)
        self.assertEqual(self.answers(), [{"two"}] * 3)

    def test_rollback_after_a_weight_removes_no_service(self):
        self.apply([], "--prune")
        self.apply([self.web()])
        applied = self.last()["number"]
        self.node.fairlead("weight", "web", self.one.ip, 5)
        before, stays = self.export(), f"a rollback does not undo change {applied + 1} (weight web {self.one.ip} 5)"
        refused, idle = self.run_on(None, "rollback"), self.run_on(None, "rollback", applied)
        self.assertEqual((refused.returncode, idle.returncode, self.export()), (1, 0, before))
        self.assertIn(stays, refused.stderr)
        self.assertIn(stays, idle.stderr)
        self.assertIn("- web\n", self.node.fairlead(*refused.stderr.rpartition("fairlead ")[2].split()))

    def test_docker_and_prune_are_undone_with_their_drains(self):
        self.apply([self.web()])
        self.node.fairlead("drain", self.one.ip)
        before, number = self.export(), self.last()["number"]
        self.node.fairlead("service", "update", "-d", "--label-add", "fairlead.lb.scheduler=rr", "web")
        self.node.fairlead("service", "rm", "web")
        self.assertEqual([each["command"] for each in self.history()[-2:]], ["service update web", "service rm web"])
        self.node.fairlead("rollback", number)
        self.assertEqual((self.export(), self.answers()), (before, [{"two"}] * 3))
        self.assertEqual(self.apply([], "--prune"), "- web\n")

    def test_unknown_words_and_floods_change_nothing(self):
        self.apply([self.web()])
        before = self.history()
        for query in "prune=off", "prune=nope", "prune=0&prune=1", "dry-run=on", "verify=2", "verify&dry-run":
            self.assertEqual(self.node.engine.ask("PUT", f"/fairlead/mesh?{query}", {"services": []})[0], 400, query)
        for query, status in ("to=", 400), ("to=-1", 400), ("to=1x", 400), ("number=1", 400), ("to=999999", 404):
            self.assertEqual(self.node.engine.ask("POST", f"/fairlead/rollback?{query}")[0], status, query)
        self.assertIn("the most is 2047", self.node.engine.ask("PUT", "/fairlead/mesh", {"services": [{}] * 1000000})[1]["message"])
        self.assertIn("the most is 2047", self.apply([{}] * 1000000, refused=True))
        self.assertIn("more than 131072 objects", self.node.engine.ask("POST", "/services/create", {"Networks": [{}] * 1000000})[1]["message"])
        self.assertEqual(self.history(), before)


class StaticTest(Premises, unittest.TestCase):
    mode = "tc"

    def refusal(self, *words, **options):
        done = self.node.run([program(BUILD, "fairlead"), *words], check=False, **options)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_static_mode_has_no_history(self):
        self.serve([])
        for words in ("history",), ("rollback",), ("rollback", "1"):
            self.assertRegex(self.refusal(*words), "needs a cluster.*edit its file and run `fairlead reload`")
        self.assertIn("--verify needs a cluster", self.refusal("apply", "-f", "-", "--verify", input="{}"))
        self.assertIn("the most is 65535", self.refusal("apply", "-f", "-", "--dry-run", input=json.dumps({"services": [{}] * 1000000})))


class FullTransactionTest(Changes, unittest.TestCase):
    hosts, managers, watch_loops = 1, 1, False

    def test_change_that_leaves_no_room_for_its_record(self):
        self.apply([self.web(self.one, name=f"web{i}", port=10000 + i) for i in range(2047)])
        self.assertEqual(len(self.last()["changes"]) + self.last()["omitted"], 2 * 2047)
        self.node.fairlead("rollback", timeout=START_S)
        self.assertEqual((self.export()["services"], self.last()["undoes"]), ([], 1))


class InterruptionsTest(Changes, unittest.TestCase):
    def test_undo_needs_no_client(self):
        self.apply([self.web(self.one, check=TCP)])
        before, number = self.export(), self.last()["number"]
        self.silence(self.one)
        with self.send([with_target(self.web(self.one, check={"type": "tcp"}), CLOSED)], "verify"):
            wait_for(lambda: self.last()["number"] > number, WAIT_S, "the change is stored")
        wait_for(lambda: self.last().get("undoes") == number + 1, WAIT_S, "the change is undone")
        self.assertEqual(self.export(), before)

    def test_slow_check_and_changes_in_between(self):
        good = self.web(self.one, check={"type": "tcp", "interval": "1m", "timeout": "5s"})
        bad = with_target(good, CLOSED)
        self.silence(self.one)
        self.apply([good])
        self.assertIn("no result of its checks yet", self.apply([bad]))
        self.node.fairlead("rollback")
        for between, words in ([self.web(name="other", port=8001)], "has been undone"), ([bad | {"scheduler": "rr"}], "has set the same services since"):
            with self.subTest(words=words), concurrent.futures.ThreadPoolExecutor() as pool:
                number = self.last()["number"]
                verifying = pool.submit(self.apply, [bad], "--verify", refused=True)
                wait_for(lambda: self.last()["number"] > number, WAIT_S, "the change is stored")
                self.apply(between, host=self.lab.host(2))
                self.assertIn(words, verifying.result())
                self.assertIn("no difference\n", self.apply(between, "--dry-run"))

    def test_all_managers_change_at_once(self):
        self.apply([self.web(self.one, name=f"web{i}", port=8000 + i) for i in range(3)])
        number = self.last()["number"]

        def change(i):
            for k in range(5):
                self.lab.hosts[i].fairlead("server", "add", f"web{i}", f"10.99.0.{100 + k}")
                self.lab.hosts[i].fairlead("service", "update", "-d", "--label-add", f"fairlead.lb.max-connections={k + 1}", f"web{i}")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(change, range(3)))
        self.assertEqual([each["number"] for each in self.history()[-30:]], list(range(number + 1, number + 31)))

    def test_history_outlives_a_snapshot_and_its_leader(self):
        self.node.fairlead("swarm", "update", "--snapshot-interval", 10)
        self.apply([self.web(check=TCP)])
        good = self.last()["number"]
        self.apply([with_target(self.web(check=TCP), CLOSED)])
        applied = self.node.engine.get("/services/web")["Version"]["Index"]
        for weight in range(2, 57):
            self.node.fairlead("weight", self.one.ip, weight)
        listed, kept = self.history(), self.history("--all")
        self.assertEqual((len(listed), {each["kind"] for each in listed}), (50, {"servers"}))
        leader = next(host for host in self.lab.hosts if json.loads(host.fairlead("node", "inspect", "self"))[0]["ManagerStatus"].get("Leader"))
        wait_for(lambda: all(host.engine.snapshot_index() > applied for host in self.lab.hosts), WAIT_S, "snapshots hold both applies")
        for host in self.lab.hosts:
            host.daemon.kill()
        others = [host for host in self.lab.hosts if host is not leader]
        for host in others:
            self.start(host)
        wait_for(lambda: self.run_on(others[0], "rollback", "--dry-run").returncode == 0, START_S, "the others have a leader")
        self.assertEqual(self.history("--all", host=others[1]), kept)
        self.revive()
        others[0].fairlead("rollback", good)
        web, = self.export()["services"]
        self.assertEqual((web["ports"][0]["target"], web["backends"]), (HTTP, [self.one.backend(weight=56), self.two.backend()]))


if __name__ == "__main__":
    unittest.main()
