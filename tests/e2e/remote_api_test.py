# SPDX-License-Identifier: BSD-2-Clause
"""
The Engine API over TCP, by docker's command line and by fairlead, with certificates.

    host1: fairleadd on its unix socket, and on tcp://0.0.0.0:2376 for clients of one CA
"""
import pathlib
import shutil
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from e2e.limited_certificates import PAGE_PORT, PORT, LimitedCertificates, Secrets  # noqa: E402
from lab import Lab, image, wait_for  # noqa: E402
from lab.certificates import CLIENT, EC, SERVER, Authority  # noqa: E402
from lab.engine import SOCKET  # noqa: E402
from lab.tools import BUILD  # noqa: E402


def make_authority(folder, key=EC):
    """A CA with certificates for a server and a client."""
    ca = Authority(folder, key)
    for name, use in (("server", SERVER), ("client", CLIENT)):
        ca.issue(name, use, "subjectAltName=IP:127.0.0.1")
    return ca


def authority(folder):
    return make_authority(folder).folder


class RemoteApi(LimitedCertificates, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1, clients=0))
        cls.host = cls.lab.host(1)
        cls.ca = make_authority(cls.lab.dir / "good", "rsa:2048")
        cls.pki = cls.ca.folder
        cls.other = authority(cls.lab.dir / "other")
        cls.planted = Secrets()
        commands = cls.lab.dir / "commands"
        commands.mkdir()
        shutil.copy(shutil.which("true"), commands)
        cls.host.engine.environment = {"HTTP_PROXY": f"http://me:{cls.planted['proxy']}@127.0.0.1:9"}
        cls.host.engine.start("--host", f"unix://{SOCKET}", "--host", f"tcp://0.0.0.0:{PORT}", *cls.ca.options("server"),
                              "--check-commands", commands, "--page-addr", f"0.0.0.0:{PAGE_PORT}")
        archive = image.busybox(cls.lab.dir / "web.tar", Cmd=["httpd", "-f", "-p", "80"])
        cls.loaded = cls.docker("load", "-i", archive)
        cls.docker("swarm", "init", "--advertise-addr", cls.host.ip)
        cls.docker("service", "create", "--name=web", "--restart-delay=1s", "web:1", "sh", "-c",
                   "echo first; exec httpd -f -p 80")
        cls.container = cls.docker("ps", "-q")

    @classmethod
    def words(cls, pki=None, client="client"):
        pki = pki or cls.pki
        return ["--tlsverify", "--tlscacert", cls.pki / "ca.pem", "--tlscert", pki / f"{client}.pem",
                "--tlskey", pki / f"{client}.key", "-H", f"tcp://127.0.0.1:{PORT}"]

    @classmethod
    def docker(cls, *words, **options):
        return cls.host.docker(*cls.words(), *words, **options)

    def test_version_ps_load(self):
        self.assertIn("Loaded image: web:1", self.loaded)
        self.assertIn("API version:", self.docker("version"))
        self.assertIn("web:1", self.docker("ps"))

    def test_fairlead_sends_and_follows_streams(self):
        self.assertIn("Loaded image: web:1", self.host.fairlead(*self.words(), "load", "-i", self.lab.dir / "web.tar"))
        command = [BUILD / "agent/cli/fairlead", *self.words(), "service", "logs", "--follow", "web"]
        with self.host.popen(command, stdout=-1, text=True) as logs:
            self.assertRegex(logs.stdout.readline(), r"^web\.1\.\w+@host1 +\| first$")  # it asks for names meanwhile
            logs.kill()

    def test_exec(self):
        self.assertEqual(self.docker("exec", self.container, "sh", "-c", "echo out; echo err >&2"), "out\nerr")
        # The client closes its half, and reads on: much more than any buffer on the way holds.
        big = "0123456789abcde\n" * (1 << 18)
        self.assertEqual(self.docker("exec", "-i", self.container, "cat", input=big), big[:-1])

    def test_exec_on_a_terminal(self):
        script = 'tty; until [ "$(stty size)" = "50 200" ]; do sleep 0.1; done 2>/dev/null; echo sized'
        screen = self.host.engine.docker_on_terminal(*self.words(), "exec", "-it", self.container, "sh", "-c", script)
        self.assertEqual(screen.split("\n")[:2], ["/dev/pts/0", "sized"])

    def test_followed_logs(self):
        with self.host.engine.popen_docker(*self.words(), "logs", "-f", self.container, stdout=-1, text=True) as logs:
            self.assertEqual(logs.stdout.readline(), "first\n")
            self.docker("exec", self.container, "sh", "-c", "echo second >/proc/1/fd/1")
            self.assertEqual(logs.stdout.readline(), "second\n")
            logs.kill()
        # Who has gone is noticed, and nothing of it stays.
        wait_for(lambda: f":{PORT}" not in self.host.output(["ss", "-Htn", "state", "established"]), 10, "no connection")

    def test_a_reader_that_stops_is_waited_for(self):
        with self.host.engine.popen_docker(*self.words(), "exec", self.container, "seq", "1000000", stdout=-1,
                                           text=True) as child:
            time.sleep(4)  # longer than a silent member of the cluster is believed to live
            self.assertEqual(child.stdout.read().split()[-1], "1000000")

    def test_strangers_are_refused(self):
        plain = self.host.docker("-H", f"tcp://127.0.0.1:{PORT}", "version", check=False)
        self.assertIn("Client sent an HTTP request to an HTTPS server", plain)
        nobody = self.host.docker("--tls", "--tlscacert", self.pki / "ca.pem", "-H", f"tcp://127.0.0.1:{PORT}", "ps",
                                  check=False)
        self.assertIn("certificate required", nobody)
        for words in (self.words(self.other), self.words(client="server")):  # another CA; not for clients
            self.assertRegex(self.host.docker(*words, "ps", check=False), "unknown certificate authority|bad certificate|"
                                                                          "unsupported certificate")
        wait_for(lambda: self.host.engine.log().count("not let in") >= 4, 5, "the log says so of each")

    def test_tls_1_2_and_nothing_older(self):
        def version(option):
            done = self.host.run(["curl", "-sS", option, "--tls-max", option[-3:], "--cacert", self.pki / "ca.pem", "--cert",
                                  self.pki / "client.pem", "--key", self.pki / "client.key",
                                  f"https://127.0.0.1:{PORT}/_ping"], check=False)
            return done.returncode, done.stdout
        self.assertEqual(version("--tlsv1.2"), (0, "OK"))
        self.assertNotEqual(version("--tlsv1.1")[0], 0)

    def test_without_certificates_the_daemon_does_not_start(self):
        def say(*words):
            done = self.host.run([BUILD / "agent/daemon/fairleadd", "--validate", "--host", "tcp://0.0.0.0:2375", *words],
                                 check=False)
            return done.returncode, done.stderr
        code, said = say()
        self.assertEqual(code, 2)
        self.assertIn("--tlsverify --tlscacert FILE --tlscert FILE --tlskey FILE", said)
        self.assertIn("--tlskey is missing", say("--tlsverify", "--tlscacert=a", "--tlscert=b")[1])


if __name__ == "__main__":
    unittest.main()
