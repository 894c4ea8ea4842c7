#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
fairleadd as a process: what it refuses to start with, where it answers, what its service manager hears, and how it ends:
daemon_test.py FAIRLEADD
"""
import os
import pathlib
import signal
import socket
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import PATIENCE_S, Api, BoxTest, Node, eventually, image, main  # noqa: E402


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node(BoxTest.program, cls.__name__.lower())
        cls.folder = cls.node.folder

    def tearDown(self):
        """As it was: without flags, and running."""
        if self.node.process.poll() is None:
            self.assertEqual(self.node.stop(), 0, self.node.said())
        self.node.start()

    def again(self, *flags, **options):
        """Starts with these flags; what it says until it is ready."""
        self.assertEqual(self.node.stop(), 0, self.node.said())
        since = len(self.node.said())
        self.node.start(*flags, **options)
        return self.node.said()[since:]


class StartTest(Case):
    def test_one_daemon_for_a_state_folder(self):
        status, said = self.node.fail_to_start()
        self.assertEqual(status, 1)
        self.assertIn(f"error another fairleadd uses {self.folder}/state: end it, or choose another folder with --state-dir", said)

    def test_what_it_does_not_start_with(self):
        self.node.stop()
        (self.folder / "bad.rules").write_text("8000 from nobody at all\n")
        for flags, status, says in (
                (("--uplink-mode", "odd"), 2, "--uplink-mode odd: auto, xdp and tc are known"),
                (("--dataplane", "odd"), 2, "--dataplane odd: xdp and dpdk are known"),
                (("--dpdk", " ".join("x" * 33)), 1, "--dpdk: more than 32 arguments"),
                (("--crun", "nosuch"), 1, "nosuch, which runs containers, is not installed (Debian: crun)"),
                (("--access-rules", self.folder / "bad.rules"), 1, "bad.rules"),
                (("--run-dir", "/proc/x"), 1, "cannot make /proc/x: "),
                (("--host", "tcp://127.0.0.1:2376", "--tlsverify", "--tlscacert", "/no/ca", "--tlscert", "/no/c", "--tlskey", "/no/k"), 1, "/no/ca"),
                (("--host", "tcp://127.0.0.1:2376"), 2, "(--tlsverify is missing)"),
                (("--metrics-addr", "odd"), 2, "odd"), (("--page-addr", "odd"), 2, "--page-addr odd"),
                (("--host", "unix:///proc/no/sock"), 1, "/proc/no/sock"), (("surplus",), 2, "surplus")):
            with self.subTest(flags):
                got, said = self.node.fail_to_start(*flags)
                self.assertEqual(got, status, said)
                self.assertIn(says, said)

    def test_flags_that_end_it(self):
        def run(*words):
            done = subprocess.run([self.node.program, *map(str, words)], capture_output=True, text=True, check=False)
            return done.returncode, done.stdout, done.stderr
        self.assertRegex(run("--version")[1], r"^fairleadd \d+\.\d+\.\d+( \(commit [\w-]+\))?\n$")
        usage = run("--help")[1]
        self.assertTrue(usage.startswith("Usage: fairleadd [OPTIONS]\n"))
        self.assertRegex(usage, r"(?m)^  -H, --host URL +Engine API listen address")
        self.assertRegex(usage, r"(?m)^      --tlsverify  +require client")
        rules = self.folder / "some.rules"
        config = ("--config-file", self.folder / "daemon.json")
        rules.write_text("")
        self.assertEqual(run("--validate", *config, "--access-rules", rules), (0, "configuration OK\n", ""))
        good, bad = self.folder / "daemon.json", self.folder / "bad.json"
        bad.write_text('{"uplink-mode": "odd"}')
        for words in (("--validate", "--last-good-config", good), ("--last-good-config", self.folder / "absent")):
            self.assertEqual(run("--config-file", bad, *words), (2, "", "fairleadd: --uplink-mode odd: auto, xdp and tc are known\n"))
        rules.write_text("odd odd odd\n")
        status, out, error = run("--validate", *config, "--access-rules", rules)
        self.assertEqual((status, out), (2, ""))
        self.assertTrue(error.startswith("fairleadd: "), error)

    def test_a_folder_with_other_files_keeps_its_mode(self):
        self.node.stop()
        shared = self.folder / "shared"
        shared.mkdir(mode=0o755)
        (shared / "mine").touch()
        self.node.start("--state-dir", shared)
        self.assertIn(f"{shared} holds other files too, so its mode stays as it is", self.node.said())
        self.assertEqual(shared.stat().st_mode & 0o777, 0o755)
        self.assertEqual((self.folder / "state").stat().st_mode & 0o777, 0o700)

    def test_log_levels(self):
        self.assertRegex(self.again(), r"(?m)^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ info  ready$")
        self.assertEqual(self.node.stop(), 0, self.node.said())
        since = len(self.node.said())
        process = subprocess.Popen(self.node.enter_words(*self.node.words(), "-l", "error"), stderr=subprocess.PIPE)
        eventually(lambda: pathlib.Path(self.node.path).exists(), "it answers")
        process.terminate()
        self.assertEqual(process.communicate()[1], b"")
        self.assertEqual(self.node.said()[since:], "")


class AnswerTest(Case):
    def certificates(self):
        """Of a CA, a server and a client; the paths' common beginning."""
        base = self.folder / "tls"
        base.mkdir(exist_ok=True)

        def openssl(*words):
            subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)
        new = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", 2)
        openssl("req", "-x509", *new, "-subj", "/CN=ca", "-keyout", base / "ca.key", "-out", base / "ca.pem")
        for name in ("server", "client"):
            openssl("req", "-x509", *new, "-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:{self.node.address}", "-addext",
                    "basicConstraints=critical,CA:FALSE", "-CA", base / "ca.pem", "-CAkey", base / "ca.key",
                    "-keyout", base / f"{name}.key", "-out", base / f"{name}.pem")
        return base

    def curl(self, *words):
        """(exit code, what is answered)"""
        done = self.node.inside("sh", "-c", 'curl -s -m 20 "$@"; echo " $?"', "sh", *words, capture_output=True, text=True)
        text, _, code = done.stdout.rpartition(" ")
        return int(code), text

    def test_without_a_host_it_answers_in_its_run_folder(self):
        words = self.node.words()
        at = words.index("--host")
        self.node.stop()
        process = subprocess.Popen(self.node.enter_words(*words[:at], *words[at + 2:]), stderr=subprocess.DEVNULL)
        usual = self.folder / "run/fairlead.sock"
        eventually(usual.exists, "it answers")
        self.assertEqual(Api(str(usual)).get("/info")["Name"], self.node.name)
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0)
        self.assertFalse(usual.exists())

    def test_several_hosts(self):
        base = self.certificates()
        said = self.again("--host", f"unix://{self.folder}/other", "--host", "tcp://0.0.0.0:2376", "--tlsverify",
                          "--tlscacert", base / "ca.pem", "--tlscert", base / "server.pem", "--tlskey", base / "server.key")
        for host in (f"unix://{self.node.path}", f"unix://{self.folder}/other", "tcp://0.0.0.0:2376"):
            self.assertIn(f"the Engine API answers at {host}\n", said)
        self.assertEqual(Api(f"{self.folder}/other").get("/info")["Name"], self.node.name)
        url, trust = f"https://{self.node.address}:2376/_ping", ("--cacert", base / "ca.pem")
        self.assertEqual(self.curl(*trust, "--cert", base / "client.pem", "--key", base / "client.key", url), (0, "OK"))
        self.assertNotEqual(self.curl(*trust, url)[0], 0)

    def test_much_over_tls(self):
        """Either side has to wait for the other, and those who never shake hands take nobody's place."""
        base, archive = self.certificates(), self.folder / "large.tar"
        self.again("--host", "tcp://0.0.0.0:2376", "--tlsverify", "--tlscacert", base / "ca.pem",
                   "--tlscert", base / "server.pem", "--tlskey", base / "server.key")
        for _ in range(40):
            self.addCleanup(socket.create_connection((self.node.address, 2376)).close)
        tar = image.layer([image.entry("file", os.urandom(16 << 20))])
        image.save(archive, [(["large:1"], image.config([tar]), [tar])])
        url = f"https://{self.node.address}:2376/images"
        known = "--cacert", base / "ca.pem", "--cert", base / "client.pem", "--key", base / "client.key"
        self.assertIn("Loaded image: large:1", self.curl(*known, "-X", "POST", "-T", archive, f"{url}/load")[1])
        archive.unlink()
        self.assertEqual(self.curl(*known, "--limit-rate", "20M", "-o", archive, f"{url}/large:1/get"), (0, ""))
        self.assertTrue(tar in archive.read_bytes())

    def test_page(self):
        said = self.again("--page-addr", "127.0.0.1:9324")
        self.assertIn("the live page is at http://127.0.0.1:9324\n", said)
        self.assertNotIn("unencrypted", said)
        self.assertIn("<html", self.curl("http://127.0.0.1:9324/")[1])

    def test_page_for_others(self):
        token, base = self.folder / "token", self.certificates()
        token.write_text("0123456789abcdef0123456789abcdef\n")
        said = self.again("--page-addr", f"{self.node.address}:9324", "--page-token-file", token)
        self.assertIn("the live page and its token travel unencrypted: give the daemon a certificate", said)
        url = f"http://{self.node.address}:9324/"
        status = ("-o", "/dev/null", "-w", "%{http_code}")
        self.assertEqual(self.curl(*status, url), (0, "401"))
        self.assertEqual(self.curl(*status, "-H", f"Authorization: Bearer {token.read_text().strip()}", url), (0, "200"))
        said = self.again("--page-addr", f"{self.node.address}:9324", "--page-token-file", token, "--tlscert", base / "server.pem",
                          "--tlskey", base / "server.key")
        self.assertIn(f"the live page is at https://{self.node.address}:9324\n", said)
        self.assertNotIn("unencrypted", said)
        self.assertEqual(self.curl(*status, "--cacert", base / "ca.pem", url.replace("http", "https")), (0, "401"))
        said = self.again("--page-addr", f"{self.node.address}:9324", "--tlsverify", "--tlscacert", base / "ca.pem",
                          "--tlscert", base / "server.pem", "--tlskey", base / "server.key")
        self.assertNotEqual(self.curl("--cacert", base / "ca.pem", url.replace("http", "https"))[0], 0)
        self.node.stop()
        token.write_text("short\n")
        self.assertIn("it is to hold one line", self.node.fail_to_start("--page-addr", "127.0.0.1:9324", "--page-token-file", token)[1])

    def test_metrics(self):
        self.again("--metrics-addr", "127.0.0.1:9323")
        status, text = self.curl("http://127.0.0.1:9323/metrics")
        self.assertEqual(status, 0)
        self.assertRegex(text, r"(?m)^engine_daemon_\w+")


class DockerSocketTest(Case):
    """--docker-socket: docker's own, while nobody else is there."""

    def setUp(self):
        self.path = self.folder / "docker.sock"
        self.path.unlink(missing_ok=True)

    def test_it_answers_there_too(self):
        self.assertIn(f"the Engine API answers at unix://{self.path} too\n", self.again("--docker-socket", self.path))
        self.assertEqual(Api(str(self.path)).get("/info")["Name"], self.node.name)
        self.node.stop()
        self.assertFalse(self.path.exists())

    def test_an_old_file_is_replaced(self):
        """Nobody listens there any more."""
        with socket.socket(socket.AF_UNIX) as old:
            old.bind(str(self.path))
        self.again("--docker-socket", self.path)
        self.assertEqual(Api(str(self.path)).get("/info")["Name"], self.node.name)

    def somebodys(self):
        said = self.again("--docker-socket", self.path)
        self.assertIn(f"{self.path} is docker's, or somebody else's: for this node, set DOCKER_HOST\n", said)

    def test_who_listens_keeps_it(self):
        with self.node.listener(self.path):
            inode = self.path.stat().st_ino
            self.somebodys()
            self.assertEqual(self.path.stat().st_ino, inode)

    def test_what_is_no_socket_stays(self):
        self.path.write_text("mine")
        self.somebodys()
        self.assertEqual(self.path.read_text(), "mine")

    def test_docker_keeps_it_where_it_is_enabled(self):
        system = pathlib.Path("/etc/systemd/system")
        for target, unit in (("sockets.target", "docker.socket"), ("multi-user.target", "docker.service")):
            wants = system / f"{target}.wants"
            wants.mkdir(exist_ok=True)
            (wants / unit).symlink_to(f"/lib/systemd/system/{unit}")
            self.somebodys()
            self.assertFalse(self.path.exists())
            (system / unit).symlink_to("/dev/null")  # masked: it cannot start
            self.assertIn(" too\n", self.again("--docker-socket", self.path))
            (system / unit).unlink()
            (wants / unit).unlink()

    def test_one_of_its_hosts_is_not_opened_twice(self):
        self.assertNotIn(" too\n", self.again("--docker-socket", self.node.path))

    def test_its_service_manager_keeps_it_for_the_next_daemon(self):
        """Containers that have it mounted have the file itself."""
        manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        manager.settimeout(PATIENCE_S)
        manager.bind(f"{self.folder}/notify")
        self.addCleanup(manager.close)
        self.addCleanup(self.node.environment.pop, "NOTIFY_SOCKET")
        self.addCleanup(pathlib.Path(f"{self.folder}/notify").unlink)
        self.node.environment["NOTIFY_SOCKET"] = f"{self.folder}/notify"
        self.again("--docker-socket", self.path)
        said, (kept,), _, _ = socket.recv_fds(manager, 4096, 1)
        name = said.decode().split("FDNAME=")[1]
        inode = self.path.stat().st_ino
        self.assertTrue(said.startswith(b"FDSTORE=1\n"))
        self.node.stop()
        self.assertEqual((self.path.exists(), (self.folder / "run/docker.sock").stat().st_ino), (False, inode))
        while manager.recv(4096) != b"STOPPING=1":
            pass
        words = self.node.enter_words("sh", "-c", 'LISTEN_PID=$$ exec "$@"', "sh", *self.node.words(), "--docker-socket", self.path)
        os.dup2(kept, 3)
        process = subprocess.Popen(words, pass_fds=[3], stderr=subprocess.DEVNULL,
                                   env={**self.node.environment, "LISTEN_FDS": "1", "LISTEN_FDNAMES": name})
        while manager.recv(4096) != b"READY=1":
            pass
        self.assertEqual(self.path.stat().st_ino, inode)
        self.assertEqual(Api(str(self.path)).get("/info")["Name"], self.node.name)
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0)


class SupervisedTest(Case):
    """What systemd hears, and says of the machine."""

    def setUp(self):
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.manager.settimeout(PATIENCE_S)
        self.manager.bind(f"{self.folder}/notify")
        self.addCleanup(self.manager.close)
        tools = self.folder / "bin"
        tools.mkdir(exist_ok=True)
        (tools / "systemctl").write_text(f"""#!/bin/sh
test "$*" = is-system-running && cat {self.folder}/machine
test "$*" = "list-jobs --no-legend fairlead-containers.service" && cat {self.folder}/jobs
""")
        (self.folder / "jobs").write_text("7 fairlead-containers.service start waiting\n")
        (tools / "systemctl").chmod(0o755)
        (self.folder / "machine").write_text("running\n")
        self.node.environment |= {"NOTIFY_SOCKET": f"{self.folder}/notify", "PATH": f"{tools}:{os.environ['PATH']}"}

    def tearDown(self):
        self.node.environment = dict(os.environ)
        super().tearDown()
        (self.folder / "notify").unlink()

    def heard(self, last):
        """All that the manager hears up to this."""
        found = [self.manager.recv(4096).decode()]
        while found[-1] != last:
            found.append(self.manager.recv(4096).decode())
        return found

    def test_it_says_how_it_is(self):
        rules = self.folder / "access.rules"
        self.again()
        self.assertEqual(self.heard("READY=1"), ["READY=1"])
        for text, says in (("odd odd odd\n", "; the rules before stay in force\n"), ("", "read the access rules again\n")):
            rules.write_text(text)
            since = len(self.node.said())
            self.node.process.send_signal(signal.SIGHUP)
            self.assertEqual(self.heard("READY=1"), ["RELOADING=1", "READY=1"])
            self.assertIn(says, self.node.said()[since:])
        self.node.stop()
        self.assertEqual(self.heard("STOPPING=1"), ["STOPPING=1"])

    def run_two(self):
        """Containers that take notice of SIGTERM, and one that has ended."""
        self.again()
        self.node.load()
        for name in ("aa", "bb"):
            self.node.run(name, "sh", "-c", "trap 'exit 5' TERM; echo ready; while :; do sleep 0.01; done")
            self.addCleanup(self.node.ask, "DELETE", f"/containers/{name}?force=1")
            eventually(lambda n=name: b"ready" in (self.node.ask("GET", f"/containers/{n}/logs?stdout=1")[1] or b""), "its trap")
        return [self.node.get(f"/containers/{name}/json")["State"]["Pid"] for name in ("aa", "bb")]

    def states(self):
        return [self.node.get(f"/containers/{name}/json")["State"] for name in ("aa", "bb")]

    def test_containers_outlive_it(self):
        pids = self.run_two()
        self.again()
        self.assertEqual([state["Pid"] for state in self.states()], pids)
        self.assertIn("ending; containers and the data plane go on\n", self.node.said())

    def test_it_ends_while_containers_are_removed(self):
        """What happens to them is still told, to parts that are closed by then."""
        self.node.load()
        made = [self.node.run(f"brief{i}", "sleep", "1000", HostConfig={"AutoRemove": True}) for i in range(6)]
        for container in made:
            self.node.post(f"/containers/{container}/kill", status=204)
        self.again()
        eventually(lambda: not {one["Id"] for one in self.node.get("/containers/json?all=1")} & set(made), "they are gone")

    def test_containers_end_with_their_unit(self):
        self.run_two()
        (self.folder / "jobs").write_text("7 fairlead-containers.service stop waiting\n")
        self.assertEqual(self.node.stop(), 0)
        (self.folder / "jobs").write_text("")
        self.node.start()
        self.assertEqual([(state["Status"], state["ExitCode"]) for state in self.states()], [("exited", 5)] * 2)

    def test_containers_end_with_the_machine(self):
        self.run_two()
        (self.folder / "machine").write_text("stopping\n")
        since = len(self.node.said())
        self.assertEqual(self.node.stop(), 0)
        self.assertRegex(self.node.said()[since:], r"(?s)the machine goes down: ending its containers\n.*all containers have ended\n")
        (self.folder / "machine").write_text("running\n")
        self.node.start()
        self.assertEqual([(state["Status"], state["ExitCode"]) for state in self.states()], [("exited", 5)] * 2)


if __name__ == "__main__":
    main()
