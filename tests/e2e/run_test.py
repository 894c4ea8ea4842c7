# SPDX-License-Identifier: BSD-2-Clause
"""
docker run, with docker's own client: containers of one node, in no swarm and in one.

    host1: fairleadd; client1 asks its ports
    host1, host2: a swarm with an attachable network
"""
import json
import pathlib
import signal
import subprocess
import sys
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from image_test import REGISTRY, REGISTRY_CONFIG  # noqa: E402
from lab import CommandError, Lab, image, wait_for  # noqa: E402
from swarm_support import Swarm  # noqa: E402


def listens(host, name):
    """Waits until a container's server does, at port 80: `docker run -d` does not."""
    wait_for(lambda: ":80 " in host.docker("exec", name, "netstat", "-ltn"), 30, f"{name} listens")


class Run(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1, clients=1))
        cls.host = cls.lab.hosts[0]
        cls.host.engine.start()
        cls.docker = cls.host.docker
        cls.docker("load", "-i", image.busybox(cls.lab.dir / "web.tar", Cmd=["httpd", "-f", "-p", "80"],
                                               ExposedPorts={"80/tcp": {}}, Labels={"of": "image"}))

    def tearDown(self):
        for name in self.docker("ps", "-aq").split():
            self.docker("rm", "-f", name)

    def refused(self, *words, code=125):
        with self.assertRaises(CommandError) as caught:
            self.docker(*words)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return str(caught.exception)

    def state(self, name):
        return self.docker("inspect", "--format", "{{.State.Status}} {{.State.ExitCode}} {{.RestartCount}}", name)

    def answers(self, port):
        """httpd has no page: 404 is an answer."""
        done = self.lab.client.run(["curl", "-s", "-m", "2", "-o", "/dev/null", "-w", "%{http_code}",
                                    f"http://{self.host.ip}:{port}/"], check=False)
        return done.stdout == "404"

    # -- one life after the other ----------------------------------------------------------------
    def test_life(self):
        (self.lab.dir / "shared").mkdir()
        name = self.docker("create", "--name", "solo", "-v", "/own", "-v", f"{self.lab.dir}/shared:/shared", "-e",
                           "A={{.Node.ID}}", "--hostname", "me", "--add-host", "db:10.1.1.1", "--shm-size", "1m", "web:1",
                           "sh", "-c", "echo $A $(hostname); echo x >> /count; wc -l < /count; df -k /dev/shm | tail -1; "
                           "cat /etc/hosts > /shared/new; mv /shared/new /shared/hosts; sleep 100")
        self.assertEqual(self.state("solo"), "created 0 0")
        self.docker("start", "solo")
        wait_for(lambda: (self.lab.dir / "shared/hosts").exists(), 5, "it has run")
        self.assertIn("10.1.1.1\tdb\n", (self.lab.dir / "shared/hosts").read_text())
        self.assertIn("solo", self.docker("ps", "--format", "{{.Names}}"))
        address = self.docker("inspect", "--format", "{{.NetworkSettings.IPAddress}}", "solo")
        self.docker("stop", "-t", "0", "solo")
        self.assertEqual(self.state("solo"), "exited 137 0")
        self.docker("start", "solo")
        wait_for(lambda: len(self.docker("logs", "solo").splitlines()) == 6, 5, "it has run twice")
        self.docker("restart", "-t", "0", "solo")
        said = wait_for(lambda: (lines := self.docker("logs", "solo").splitlines()) and len(lines) == 9 and lines, 5,
                        "it has run three times")
        self.assertEqual([line for line in said if "shm" not in line], ["{{.Node.ID}} me", "1", "{{.Node.ID}} me", "2",
                                                                        "{{.Node.ID}} me", "3"])
        self.assertEqual(said[2].split()[1], "1024")
        self.assertEqual(self.docker("inspect", "--format", "{{.NetworkSettings.IPAddress}}", "solo"), address)
        self.assertIn("A /count", self.docker("diff", "solo"))
        self.assertIn("already in use", self.refused("run", "-d", "--name", "solo", "web:1"))
        self.docker("kill", "solo")
        self.assertEqual(self.docker("wait", "solo"), "137")
        self.docker("rm", "solo")
        self.assertNotIn(name[:12], self.docker("ps", "-a"))

    def test_refusals(self):
        self.assertIn("executable file not found in $PATH", self.refused("run", "-d", "--name", "odd", "web:1", "nothing",
                                                                         code=127))
        self.assertIn("--cpu-shares is not supported", self.refused("run", "-d", "--cpu-shares", "5", "web:1"))
        status, said = self.host.engine.ask("POST", "/containers/create", {"Image": "nobody/has:this"})
        self.assertEqual((status, said), (404, {"message": "No such image: nobody/has:this"}))

    def test_privileged(self):
        work = "mkdir /m && mount -t tmpfs none /m && ls /dev/null /dev/kmsg && grep CapEff /proc/self/status"
        self.assertIn("/dev/kmsg", self.docker("run", "--rm", "--privileged", "web:1", "sh", "-c", work))
        self.refused("run", "--rm", "web:1", "sh", "-c", work, code=1)

    def test_pulls_what_is_missing(self):
        config = self.lab.dir / "registry.yml"
        config.write_text(REGISTRY_CONFIG.format(folder=self.lab.dir / "registry"))
        with self.host.popen(["docker-registry", "serve", config], stdout=subprocess.DEVNULL,
                             stderr=subprocess.DEVNULL) as registry:
            self.addCleanup(registry.kill)
            wait_for(lambda: self.host.run(["curl", "-s", f"http://{REGISTRY}/v2/"], check=False).returncode == 0, 20,
                     "the registry")
            archive = image.busybox(self.lab.dir / "pulled.tar", Cmd=["echo", "pulled"])
            self.host.run(["skopeo", "copy", "--insecure-policy", "--dest-tls-verify=false", f"docker-archive:{archive}",
                           f"docker://{REGISTRY}/app:1"])
            said = self.docker("run", "--rm", f"{REGISTRY}/app:1")
            registry.kill()
        self.assertIn(f"Unable to find image '{REGISTRY}/app:1' locally", said)
        self.assertEqual(said.splitlines()[-1], "pulled")

    # -- attached --------------------------------------------------------------------------------
    def test_output_and_exit_code(self):
        self.assertEqual(self.docker("run", "--rm", "web:1", "echo", "hello"), "hello")
        with self.assertRaises(CommandError) as caught:
            self.docker("run", "--rm", "web:1", "sh", "-c", "printf 'no line end'; exit 7")
        self.assertEqual((caught.exception.code, caught.exception.output), (7, "no line end"))
        much = self.docker("run", "--rm", "web:1", "sh", "-c", "head -c 5000000 /dev/zero | tr '\\0' a")
        self.assertEqual((len(much), set(much)), (5000000, {"a"}))
        self.assertEqual(self.docker("ps", "-aq"), "")

    def test_input(self):
        self.assertEqual(self.docker("run", "-i", "--rm", "web:1", "wc", "-c", input="x" * 1000000), "1000000")
        self.docker("run", "-di", "--name", "reader", "web:1", "sh", "-c", "read line; echo got $line; read line")
        self.host.engine.kill()
        self.host.engine.start()  # another daemon finds the monitor
        with self.host.engine.popen_docker("attach", "reader", stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                           text=True) as client:
            client.stdin.write("this\n")
            client.stdin.flush()
            self.assertEqual(client.stdout.readline(), "got this\n")
            self.docker("kill", "reader")
            client.stdin.close()
            self.assertEqual(client.wait(10), 137)

    def test_terminal(self):
        seen = self.host.engine.docker_on_terminal("run", "-it", "--rm", "web:1", "sh", typed="sleep 1; stty size; exit\n")
        self.assertTrue(seen.endswith("\n50 200"), seen)

    def test_goes_with_its_end(self):
        self.docker("run", "-d", "--rm", "--name", "short", "web:1", "sleep", "0.2")
        wait_for(lambda: "short" not in self.docker("ps", "-a"), 10, "it is removed")

    # -- ports and restarts ----------------------------------------------------------------------
    def test_ports_in_a_swarm_and_in_none(self):
        self.docker("run", "-d", "--name", "web", "-p", "8000:80", "--restart", "always", "web:1")
        listens(self.host, "web")
        self.assertTrue(self.answers(8000))
        self.assertEqual(self.docker("port", "web"), "80/tcp -> 0.0.0.0:8000")
        self.assertIn("port is already allocated", self.refused("run", "-d", "-p", "8000:80", "web:1"))
        self.docker("swarm", "init")
        wait_for(lambda: self.answers(8000), 5, "it answers in a swarm")
        self.host.engine.kill()
        self.host.engine.start()
        self.assertTrue(self.answers(8000))
        self.docker("restart", "-t", "0", "web")
        listens(self.host, "web")
        self.assertTrue(self.answers(8000))
        self.docker("swarm", "leave", "--force")
        wait_for(lambda: self.answers(8000), 10, "it answers after the swarm")

    def test_ports_at_one_address(self):
        """-p 127.0.0.1:... is for the node's own programs; at its other addresses the port is whoever's it was."""
        other = "192.0.2.77"
        self.host.run(["ip", "address", "add", f"{other}/32", "dev", "lo"])
        server = self.host.popen(["python3", "-m", "http.server", "8003", "--bind", other, "--directory", self.lab.dir],
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

        def asked(address, port, by=self.host):
            return by.run(["curl", "-s", "-m", "2", "-o", "/dev/null", "-w", "%{http_code} %{exitcode}",
                           f"http://{address}:{port}/"], check=False).stdout
        refused, there = "000 7", "404 0"  # exit code 7: at once, not after a timeout
        wait_for(lambda: asked(other, 8003) == "200 0", 30, "the node's own server listens")
        self.docker("run", "-d", "--name", "local", "-p", "127.0.0.1:8001:80", "web:1")
        self.docker("run", "-d", "--name", "two", "-p", f"{self.host.ip}:8003:80", "-p", "127.0.0.1:8003:80", "web:1")
        for name in ("local", "two"):
            listens(self.host, name)
        self.assertEqual([asked(address, 8001) for address in ("127.0.0.1", "localhost", self.host.ip, other)],
                         [there, there, refused, refused])
        self.assertEqual(asked(self.host.ip, 8001, self.lab.client), refused)
        self.assertEqual([asked(address, 8003) for address in ("127.0.0.1", self.host.ip, other)], [there, there, "200 0"])
        self.assertEqual(asked(self.host.ip, 8003, self.lab.client), there)
        self.lab.client.run(["ip", "route", "add", f"{other}/32", "via", self.host.ip])
        self.assertEqual(asked(other, 8003, self.lab.client), "200 0")
        self.assertEqual(self.docker("port", "local"), "80/tcp -> 127.0.0.1:8001")
        self.assertEqual(sorted(self.docker("port", "two").splitlines()),
                         sorted(f"80/tcp -> {address}:8003" for address in ("127.0.0.1", self.host.ip)))
        self.assertIn("127.0.0.1:8001->80/tcp", self.docker("ps", "--format", "{{.Ports}}", "--filter", "name=local"))
        self.assertIn("Bind for 198.51.100.9:8005 failed: cannot assign requested address",
                      self.refused("run", "-d", "-p", "198.51.100.9:8005:80", "web:1"))
        self.assertIn("Bind for 127.0.0.1:8003 failed: port is already allocated",
                      self.refused("run", "-d", "-p", "127.0.0.1:8003:80", "web:1"))
        self.docker("run", "-d", "--name", "beside", "-p", "127.0.0.2:8003:81", "web:1")  # nothing listens on 81
        self.assertEqual([asked(address, 8003) for address in ("127.0.0.1", "127.0.0.2", other)], [there, refused, "200 0"])
        self.assertEqual([row["address"] for row in json.loads(self.host.fairlead("services", "--json"))
                          if row["published"] == 8003], [self.host.ip, "127.0.0.1", "127.0.0.2"])
        self.host.engine.kill()
        self.host.engine.start()
        self.assertEqual([asked(address, 8001) for address in ("127.0.0.1", self.host.ip)], [there, refused])
        self.assertEqual(asked(self.host.ip, 8003, self.lab.client), there)

    def test_stopped_between_restarts(self):
        self.docker("run", "-d", "--name", "loop", "--restart", "always", "web:1", "false")
        wait_for(lambda: int(self.state("loop").split()[2]) > 2, 10, "it was started some times")
        self.assertIn("loop", self.docker("ps", "--format", "{{.Names}}"))
        self.docker("stop", "loop")
        before = self.state("loop")
        time.sleep(1)
        self.assertEqual(self.state("loop"), before)
        self.assertNotIn("restarting", before)

    def test_runs_that_end_before_the_daemon_looks(self):
        """As on a busy node. Each run waits at a gate, and passes it while the daemon is paused."""
        engine, crun, gate = self.host.engine, self.host.folder / "gated-crun", self.host.folder / "gate"
        crun.write_text(f'#!/bin/sh\ncase " $* " in *" run "*) touch {gate}; while [ -e {gate} ]; do sleep 0.01; done;; esac\nexec crun "$@"\n')
        crun.chmod(0o755)
        engine.stop()
        self.addCleanup(engine.start)
        self.addCleanup(setattr, engine, "arguments", engine.arguments)
        self.addCleanup(engine.stop)
        engine.start("--crun", crun)

        def is_over():
            if gate.exists():
                engine.process.send_signal(signal.SIGSTOP)
                try:
                    gate.unlink()
                    wait_for(lambda: not self.host.output("pgrep -f '[f]airlead-shim /' || true"), 30, "the monitor has ended")
                finally:
                    engine.process.send_signal(signal.SIGCONT)
            return self.state("brief") == "exited 3 2"
        self.docker("create", "--name", "brief", "--restart", "on-failure:2", "web:1", "sh", "-c", "echo said; exit 3")
        start = engine.popen_docker("start", "brief", stdout=subprocess.DEVNULL)
        wait_for(is_over, 60, "its restarts are used up")
        self.assertEqual(start.wait(30), 0)
        self.assertEqual(self.docker("logs", "brief").split(), ["said"] * 3)

    def test_restart_policies(self):
        self.docker("run", "-d", "--name", "fails", "--restart", "on-failure:2", "web:1", "sh", "-c", "exit 3")
        for name, policy in ("always", "always"), ("stopped", "unless-stopped"), ("never", "no"):
            self.docker("run", "-d", "--name", name, "--restart", policy, "web:1", "sleep", "1000")
        wait_for(lambda: self.state("fails") == "exited 3 2", 10, "it was started three times")
        self.docker("stop", "-t", "0", "always", "stopped")
        time.sleep(0.3)
        self.assertEqual(self.state("always"), "exited 137 0")
        self.lab.power_off(self.host)
        self.lab.power_on(self.host)
        self.host.engine.start()
        wait_for(lambda: self.state("always").startswith("running"), 10, "it runs again")
        self.assertEqual(self.state("stopped"), "exited 137 0")
        self.assertEqual(self.state("never"), "exited 255 0")
        self.docker("start", "never")  # its root and its network are made again
        self.assertIn("172.17.", self.docker("exec", "never", "ip", "address"))


class Networks(Swarm):
    """--network of the swarm: host1 has a service's task there, host2 a container."""
    hosts, clients, options = 2, 0, {}

    def test_attachable(self):
        there = self.lab.hosts[1].docker
        archive = image.busybox(self.lab.dir / "web.tar")
        for host in self.lab.hosts:
            host.docker("load", "-i", archive)
        self.docker("network", "create", "-d", "overlay", "--attachable", "app")
        self.docker("network", "create", "-d", "overlay", "closed")
        self.docker("service", "create", "--detach", "--name", "web", "--network", "app", "--constraint",
                    "node.hostname==host1", "nginx")
        self.serving("web")
        there("run", "-d", "--name", "solo", "--network", "app", "--network-alias", "other", "--ip", "10.0.1.77", "--restart", "always",
              "web:1", "sh", "-c", "echo it is me > /index.html; httpd -f -h / -p 80")
        self.assertIn("10.0.1.77", there("exec", "solo", "wget", "-qO-", "http://web/"))  # whom it saw

        def is_reached(name):
            ask = "run", "--rm", "--network", "app", "web:1", "wget", "-qO-", f"http://{name}/"
            listens(self.lab.hosts[1], "solo")
            self.assertEqual(self.docker(*ask), "it is me")
        is_reached("other")
        there("restart", "-t", "0", "solo")
        is_reached("solo")
        self.lab.hosts[1].engine.kill()
        self.lab.hosts[1].engine.start()
        is_reached("10.0.1.77")
        pid = there("inspect", "-f", "{{.State.Pid}}", "solo")
        self.lab.hosts[1].engine.kill()
        self.lab.hosts[1].run(f"kill -9 {pid}")
        self.lab.hosts[1].engine.start()
        wait_for(lambda: there("inspect", "-f", "{{.State.Pid}}", "solo") not in ("0", pid), 30, "its policy has started it")
        self.assertEqual(self.lab.hosts[1].engine.log().count("starts before"), 0, "the leader did not hear of a start")
        there("rm", "-f", "solo")
        for network, words in ("closed", "not manually attachable"), ("nowhere", "network nowhere not found"):
            with self.assertRaises(CommandError) as caught:
                there("create", "--network", network, "web:1")
            self.assertIn(words, str(caught.exception))


if __name__ == "__main__":
    unittest.main()
