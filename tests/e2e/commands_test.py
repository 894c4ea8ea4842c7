#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Each command of the balancer with each of its options, as the help tells them, in static mode and on README.md's three nodes.
tests/unit/agent/cli/table_test.py gives each command the options of the others.
"""
import json
import os
import shlex
import signal
import socket
import subprocess
import tempfile
import unittest

from arrivals import Arrivals
from premises import WAIT_S
from readme_examples import ClusterExample, Example
from support import wait_for
from lab.commands import balancer_commands
from lab.manual import ROOT
from lab.tools import BUILD, program

FAIRLEAD, SMALL = str(program(BUILD, "fairlead")), str(BUILD / "agent/balancer/fairlead-balancer")
SPARE = "10.99.0.13"  # the examples add and remove it
NOWHERE, OWN = "tcp://127.0.0.1:1", "unix:///var/run/fairlead/fairlead.sock"
INPUTS = {
    "rules.txt": "-A -t 10.99.0.200:80 -s rr\n-a -t 10.99.0.200:80 -r 10.99.0.11:80 -m -w 1\n",
    "keepalived.conf": "virtual_server 10.99.0.200 80 {\nlb_algo rr\nlb_kind NAT\nprotocol TCP\nreal_server 10.99.0.11 80 {\n}\n}\n",
}
JUDGES = {"doctor", "status"}  # their exit status is their verdict
ANY_TEXT_WILL_DO = {"--pin-dir", "--run-dir", "--write", "--config-id"}


def words_of(example):
    return shlex.split(example.partition(" > ")[0])


class Walk:
    """`refusals` has the commands that cannot work in the mode, with what they say."""
    programs = (FAIRLEAD,)

    def setUp(self):
        super().setUp()
        self.here = self.serving_node()
        for name, text in {**INPUTS, "mesh.json": json.dumps(self.mesh)}.items():
            (self.here.folder / f"typed-{self._testMethodName}").mkdir(exist_ok=True)
            (self.here.folder / f"typed-{self._testMethodName}" / name).write_text(text)
        self.addCleanup(self.restore)
        self.wait_states(active=2)

    def restore(self):
        self.type("enable", "web", self.two.ip)
        self.type("weight", "web", self.two.ip, "1")

    def ready_words(self, command, example):
        """The example's words, once what it speaks of exists."""
        return words_of(example)

    def type(self, *words, using=FAIRLEAD, variables=()):
        return self.here.run(["env", "-C", self.here.folder / f"typed-{self._testMethodName}", *variables, using, *words], check=False)

    def said(self, *words, **how):
        done = self.type(*words, **how)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def assert_refused(self, done, said=""):
        self.assertEqual((bool(done.returncode), done.stdout), (True, ""), done)
        self.assertIn(said, done.stderr, done)
        self.assertTrue(done.stderr, done)

    def assert_done(self, command, done):
        self.assertEqual(done.returncode, done.returncode and command.name in JUDGES and bool(done.stdout), done)

    def commands(self):
        """(program, command) for all that work in this mode and leave the node running."""
        for using in self.programs:
            for command in balancer_commands(using).values():
                if command.name not in (*self.refusals, "detach"):
                    yield using, command

    def test_examples_as_text_and_json(self):
        self.enterContext(Arrivals(self.client, self.address, self.port, 100))
        for using, command in self.commands():
            for example in command.examples:
                for spelling in ((), ("--json",), ("--format", "json")):
                    with self.subTest(program=using, example=example, spelling=spelling):
                        self.check_example(command, self.type(*self.ready_words(command, example), *spelling, using=using), spelling)
        for name, said in self.refusals.items():
            self.assert_refused(self.type(*words_of(balancer_commands(FAIRLEAD)[name].examples[0])), said)

    def check_example(self, command, done, spelling):
        self.assert_done(command, done)
        if spelling and "-w" in done.args:
            self.assertIn("has no effect with -w", done.stderr)
            return
        if not spelling:
            return
        documents = done.stdout.splitlines() if command.name == "watch" else [done.stdout]
        self.assertTrue(documents)
        for document in documents:
            self.assertIsInstance(json.loads(document), (dict, list))

    def test_no_option_is_ignored(self):
        """A switch is taken or refused by name. Nonsense as a value, such as a misspelt service, is refused."""
        self.enterContext(Arrivals(self.client, self.address, self.port, 100))
        for using, command in self.commands():
            example = words_of(command.examples[0])
            for option, kind in command.options.items():
                with self.subTest(program=using, command=command.name, option=option):
                    if option == "--service":
                        rest = [word for word in example if word != "web"]
                        self.assert_refused(self.type(*rest, "--service", "wbe", using=using), "wbe")
                    elif kind and option not in ANY_TEXT_WILL_DO:
                        self.assert_refused(self.type(*example, option, "no such thing", using=using))
                    elif not kind and option not in ("--json", "--dropped"):
                        self.check_switch(command, option, using)
            example = self.ready_words(command, command.examples[0])
            self.assert_done(command, self.type("--run-dir", "/run/fairlead", *example, "--pin-dir=/sys/fs/bpf/fairlead", using=using))

    def check_switch(self, command, option, using):
        done = self.type(*self.ready_words(command, command.examples[0]), option, using=using)
        if done.returncode and not done.stdout:
            self.assert_refused(done, option.lstrip("-"))
        else:
            self.assert_done(command, done)

    def test_another_host_is_never_answered_by_this_node(self):
        for command in balancer_commands(FAIRLEAD).values():
            example = words_of(command.examples[0])
            with self.subTest(command=command.name):
                if command.name.startswith("import"):
                    self.assert_refused(self.type("-H", NOWHERE, *example), "-H")
                    continue
                for done in self.type("-H", NOWHERE, *example), self.type(*example, variables=[f"FAIRLEAD_HOST={NOWHERE}"]):
                    self.assertTrue(done.returncode and NOWHERE in done.stdout + done.stderr, done)
        own = self.said("services", "--json")
        for variable, words in ((f"DOCKER_HOST={NOWHERE}", ["services"]), (f"FAIRLEAD_HOST={NOWHERE}", ["services", "--local"]),
                                ("FAIRLEAD_HOST=unix:///run/fairlead/fairlead.sock", ["services"]),
                                ("A=", ["-H", self.own_socket, "services"])):
            self.assertEqual(json.loads(self.said(*words, "--json", variables=[variable]))[0]["name"], json.loads(own)[0]["name"])

    def test_one_grammar(self):
        def servers(*words):
            return [(row.get("address") or row["server"], row["state"], row["weight"]) for row in json.loads(self.said(*words, "--json"))]

        self.said("server", "weight", "--service", "web", self.two.ip, "3")
        self.said("server", "drain", "web", self.two.ip)
        for words in ("backends web", "backends --service web", "--serv=web backends", "server ls web", "server list --service web"):
            self.assertEqual(servers(*words.split()), [(self.one.ip, "active", 1), (self.two.ip, "drain", 3)], words)

    def test_lists_take_a_limit_and_a_service(self):
        self.assertEqual([len(json.loads(self.said("server", "ls", "--limit", limit, "--json"))) for limit in "13"], [1, 2])
        self.assertEqual(len(self.said("backends", "--limit", "1").splitlines()), 2)
        self.assertIn(self.address, [row["address"] for row in json.loads(self.said("addresses", "--service", "web", "--json"))])

    def test_a_dead_server_has_one_state(self):
        self.two.programs.stop()
        wait_for(lambda: f"0 of {self.hosts} nodes" in self.said("server", "ls"), WAIT_S, "all nodes know")
        for words in (["backends"], ["server", "ls"]):
            head, one, two = self.said(*words).splitlines()
            self.assertEqual([row[head.index("STATE"):].split()[0] for row in (one, two)], ["active", "failed"])
            self.assertEqual(two.count("connection refused"), 1, two)
        self.assertEqual([(row["state"], row["status"]) for row in json.loads(self.said("server", "ls", "--json"))],
                         [("active", "active"), ("active", "failed")])
        head, row = self.said("services").splitlines()
        self.assertEqual([row[head.index("FORWARD"):].split()[0], row[head.index("BACKENDS"):].split()[0]], ["fullnat", "1/2"])


class StaticTest(Walk, Example, unittest.TestCase):
    programs, own_socket = (FAIRLEAD, SMALL), "unix:///run/fairlead/fairlead.sock"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.mesh = cls.example(1)
        del cls.mesh["services"][0]["sources"]
        cls.node.start_daemon(cls.mesh, timeout=WAIT_S)
        of_cluster = [name for name, command in balancer_commands(FAIRLEAD).items() if "--local" not in command.options]
        cls.refusals = {name: "needs a cluster" for name in of_cluster if not name.startswith("import")}
        cls.refusals["deny"] = "mesh file"

    def serving_node(self):
        return self.node

    def test_one_signal_ends_a_watch_whose_reader_is_stuck(self):
        reading, writing = os.pipe()
        self.addCleanup(os.close, reading)
        watch = self.node.popen([FAIRLEAD, "watch"], stdout=writing, stderr=subprocess.PIPE, text=True)
        os.close(writing)
        self.addCleanup(watch.stderr.close)
        self.addCleanup(watch.kill)
        with Arrivals(self.client, self.address, self.port, 200):
            wait_for(lambda: "pipe_write" in self.node.output("cat /proc/[0-9]*/wchan", check=False), WAIT_S, "the pipe is full")
        watch.send_signal(signal.SIGTERM)
        self.assertEqual(watch.wait(WAIT_S), 0)
        self.assertIn("the reader did not take them", watch.stderr.read())

    def completions(self, path, line):
        """Of the program at this path, which is the only one of Fairlead's in PATH."""
        folder, name = os.path.split(path)
        script = (f"PATH={folder}:$PATH; . {ROOT}/agent/cli/completion/fairlead.bash; complete -p {name} > /dev/null || exit; "
                  f"COMP_WORDS=({name} {line}); COMP_CWORD={len(line.split())}; _fairlead; echo ${{COMPREPLY[*]}}")
        return self.said("-c", script, using="bash").split()

    def test_completion(self):
        for line, wanted in (("bac", ["backends"]), ("backends w", ["web"]), ("flows --li", ["--limit"]), ("server l", ["ls"]),
                             ("drain web 10.", [self.one.ip, self.two.ip]), ("server drain web 10.", [self.one.ip, self.two.ip]),
                             ("usage --format j", ["json"])):
            for path in FAIRLEAD, SMALL:
                self.assertEqual(self.completions(path, line), wanted, f"{path} {line}")
        self.assertEqual(self.completions(FAIRLEAD, "server dr"), ["drain"])
        self.assertEqual(self.completions(FAIRLEAD, f"-H {NOWHERE} doc"), ["doctor"])
        self.assertEqual(self.completions(SMALL, "--static mesh.json --met"), ["--metrics-addr"])
        self.assertEqual(self.completions(SMALL, "--static d"), [], "the shell completes a file's name")

    def test_detach_prints_json(self):
        self.node.kill_daemon()
        self.addCleanup(self.node.start_daemon, self.mesh, timeout=WAIT_S)
        self.assertEqual(json.loads(self.said("detach", "--format", "json")), {"detached": True})


class ClusterTest(Walk, ClusterExample, unittest.TestCase):
    own_socket = OWN
    refusals = {"reload": "fairlead apply -f"}

    def ready_words(self, command, example):
        if command.name == "server rm":
            self.said("server", "add", "web", SPARE)
        if command.name == "deny":
            self.said(*words_of(command.examples[0]))
        if command.name != "rollback":
            return words_of(example)
        retries = json.loads(self.said("export"))["services"][0].get("retries", 0) % 3 + 1
        self.here.run([FAIRLEAD, "apply", "-f", "-"], input=json.dumps({"services": [{**self.mesh["services"][0], "retries": retries}]}))
        last = max(change["number"] for change in json.loads(self.said("history", "--json")))
        return [str(last) if word.isdigit() else word for word in words_of(example)]

    def restore(self):
        self.type("server", "rm", "web", SPARE)
        self.said("apply", "-f", "mesh.json")
        super().restore()
        self.type("enable", "--local", "web", self.two.ip)

    def test_static_modes_commands_name_the_clusters(self):
        self.assert_refused(self.type("drain", self.two.ip, using=SMALL), "on a manager, or for this node alone add --local")
        self.assert_refused(self.type("export", using=SMALL), "`fairlead export` on a manager")

    def test_a_service_that_this_node_lacks_is_not_misspelt(self):
        self.said("service", "create", "-d", "--no-resolve-image", "--name", "idle", "--replicas", "0", "nginx")
        self.addCleanup(self.said, "service", "rm", "idle")
        for command in "services", "addresses":
            self.assertEqual(json.loads(self.said(command, "idle", "--json")), [])

    def test_backends_does_not_wait_for_a_daemon_that_hangs(self):
        """Its own run folder has the real one's names, and a socket that nobody serves."""
        with tempfile.TemporaryDirectory(dir=self.here.folder) as folder, socket.socket(socket.AF_UNIX) as silent:
            self.here.run(f"ln -s /run/fairlead/names /run/fairlead/director {folder}")
            silent.bind(f"{folder}/fairlead.sock")
            silent.listen()
            done = self.type("backends", "--run-dir", folder)
        self.assertIn("within a second, so the column UP ON is left out", done.stderr)
        self.assertEqual((done.returncode, self.one.ip in done.stdout, "UP ON" in done.stdout), (0, True, False), done)

    def test_service_ls_counts_servers(self):
        wait_for(lambda: self.said("service", "ls").split()[-4:-1] == ["servers", "2/2", "-"], WAIT_S, "both servers count")
        self.two.programs.stop()
        wait_for(lambda: " 1/2 " in self.said("service", "ls"), WAIT_S, "the dead one does not")
        row = json.loads(self.said("service", "ls", "--json"))
        self.assertEqual((row["Mode"], row["Replicas"], row["Image"]), ("replicated", "0/0", "scratch"))


if __name__ == "__main__":
    unittest.main()
