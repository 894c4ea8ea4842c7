# SPDX-License-Identifier: BSD-2-Clause
"""
The daemon as systemd starts it, and what it gives on to containers.

    host1 (manager)
"""
import os
import re
import socket
import unittest

from swarm_support import Swarm, wait_for

# What systemd.exec(5) lists for the main process of a unit such as ours.
UNIT = {"INVOCATION_ID": "0123456789abcdef0123456789abcdef", "JOURNAL_STREAM": "8:1", "STATE_DIRECTORY": "/var/lib/fairlead",
        "RUNTIME_DIRECTORY": "/run/fairlead", "CREDENTIALS_DIRECTORY": "/run/credentials/fairleadd.service",
        "SYSTEMD_EXEC_PID": "1", "MAINPID": "1", "MANAGERPID": "1", "WATCHDOG_PID": "1", "WATCHDOG_USEC": "30000000",
        "LISTEN_PID": "1", "LISTEN_FDS": "1", "LISTEN_FDNAMES": "api", "MEMORY_PRESSURE_WATCH": "/dev/null"}


class Notify(Swarm):
    hosts, clients = 1, 0

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        path = str(cls.manager.folder / "notify")
        cls.supervisor = cls.enterClassContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        cls.supervisor.bind(path)
        cls.supervisor.settimeout(10)
        cls.manager.engine.stop()
        cls.manager.engine.environment = {**UNIT, "NOTIFY_SOCKET": path}
        cls.manager.engine.start()

    def environment(self, pid):
        words = self.manager.output(f"tr '\\0' '\\n' < /proc/{pid}/environ").splitlines()
        return {word.partition("=")[0] for word in words}

    def test_tasks_run_and_know_nothing_of_the_unit(self):
        """crun with NOTIFY_SOCKET waits until the container says READY=1."""
        self.assertIn(b"READY=1", iter(lambda: self.supervisor.recv(100), None))
        self.docker("service", "create", "--name=web", "--health-cmd=[ -e /tmp/health ] || env > /tmp/health",
                    "--health-interval=100ms", "nginx")
        container, = self.docker("ps", "-q").split()
        pid = int(self.docker("inspect", "-f", "{{.State.Pid}}", container))
        shim = int(self.manager.output(f"awk '/^PPid/ {{print $2}}' /proc/{pid}/status"))
        self.assertIn("fairlead-shim", self.manager.output(f"cat /proc/{shim}/comm"))
        ours = {*UNIT, "NOTIFY_SOCKET"}
        for who in (shim, pid):
            self.assertEqual(self.environment(who) & ours, set())
        for command in (["env"], ["cat", "/tmp/health"]):
            names = {line.partition("=")[0] for line in self.docker("exec", container, *command).splitlines()}
            self.assertIn("PATH", names)
            self.assertEqual(names & ours, set())


class Limits(Swarm):
    """Tasks have the daemon's, as with Docker, unless their service says otherwise."""
    hosts, clients = 1, 0

    @classmethod
    def prepare(cls):
        cls.lab.hosts[0].engine.starter = ("prlimit", "--nofile=2048:4096", "--memlock=1048576:2097152", "--core=0:1048576")

    def limits(self, *options):
        """{what: (soft, hard)} of a program that runs in a task."""
        self.docker("service", "create", "--name=web", *options, "nginx")
        container, = self.docker("ps", "-q").split()
        said = [self.docker("exec", container, "cat", f"/proc/{pid}/limits") for pid in (1, "self")]
        self.assertEqual(*said)
        return {what: tuple(map(int, found)) for what in ("core file size", "locked memory", "open files")
                for found in re.findall(rf"Max {what} +(\d+) +(\d+)", said[0])}

    def test_of_the_daemon(self):
        self.assertEqual(self.limits(), {
            "core file size": (0, 1048576), "locked memory": (1048576, 2097152), "open files": (4096, 4096)})

    def test_of_the_service(self):
        self.assertEqual(self.limits("--ulimit=nofile=1000:2000", "--ulimit=memlock=4096:8192"), {
            "core file size": (0, 1048576), "locked memory": (4096, 8192), "open files": (1000, 2000)})


class Stock(Swarm):
    """A machine as Debian installs it forwards nothing."""
    hosts, clients = 1, 0

    def test_info_finds_nothing_amiss(self):
        """Forwarding is on where the mesh needs it."""
        self.manager.run("echo 0 > /proc/sys/net/ipv4/ip_forward")
        self.assertNotIn("WARNING", self.docker("info"))


class Failing(Swarm):
    hosts, clients = 1, 0

    def test_why_it_does_not_start(self):
        """`docker service ps` says it, and the log; each try waits longer than the one before (control/orchestrator/restart.h)."""
        self.docker("service", "create", "--detach", "--name=web", "nginx", "nosuch")
        said = wait_for(lambda: re.findall(r"starting container failed: .*nosuch.*", self.docker("service", "ps", "--no-trunc", "web")),
                        20, "the second try has failed")
        self.assertRegex(self.manager.engine.log(), r"task \w+ of web: starting container failed: .*nosuch")
        self.assertRegex(said[0], "executable file .*not found")


class Hanging(Swarm):
    """
    A crun that starts the container and then hangs, as under a release that gave it NOTIFY_SOCKET: nobody in the
    container says READY=1.
    """
    hosts, clients = 1, 0

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.crun = cls.manager.folder / "crun"
        cls.crun.write_text(f"#!/bin/sh\nexport NOTIFY_SOCKET={cls.manager.folder}/notify\nexec crun \"$@\"\n")
        cls.crun.chmod(0o755)
        cls.supervisor = cls.enterClassContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        cls.supervisor.bind(f"{cls.manager.folder}/notify")

    def setUp(self):
        self.restart("--crun", self.crun)

    def restart(self, *arguments):
        """SIGTERM waits for no container. It does wait for the verifier."""
        engine = self.manager.engine
        wait_for(lambda: "routing mesh" in engine.log().rpartition("ending;")[2], 120, "the data plane is loaded")
        since = engine.log_path.stat().st_size
        engine.stop()
        self.assertNotIn("ending without it", engine.log(since))
        engine.start(*arguments)
        wait_for(lambda: self.docker("node", "ls", check=False).count("Ready") == 1, 20, "the node is back")

    def hanging(self, *options):
        """The ID of a container whose program runs, and whose crun does not end."""
        self.docker("service", "create", "--detach", "--name=web", *options, "nginx")
        container = wait_for(lambda: self.docker("ps", "-aq", "--no-trunc", "--filter", "status=created"), 20, "its container")
        wait_for(lambda: self.processes(container), 20, "its program runs")
        task, = wait_for(lambda: self.manager.engine.tasks("web", "starting"), 20, "the manager has heard that it starts")
        self.assertEqual(task["Status"]["ContainerStatus"]["ContainerID"], container)
        return container

    def processes(self, container):
        """Of the container, its monitor and crun."""
        return self.manager.output(f"grep -l '[{container[0]}]{container[1:]}' /proc/[0-9]*/cgroup /proc/[0-9]*/cmdline || true")

    def gone(self, container):
        wait_for(lambda: not self.processes(container), 20, "nothing of it runs")

    def test_rm_f(self):
        container = self.hanging("--restart-condition=none")
        self.docker("rm", "-f", container)
        self.gone(container)
        self.assertNotIn(container, self.docker("ps", "-aq", "--no-trunc"))

    def test_service_rm(self):
        container = self.hanging("--stop-grace-period=2s")
        self.docker("service", "rm", "web")
        self.gone(container)

    def test_adopted(self):
        container = self.hanging()
        self.restart("--crun", "crun")
        self.docker("service", "rm", "web")
        self.gone(container)


class MachineEnd(Swarm):
    """
    SIGTERM of a unit that is stopped, and of a machine that goes down: `systemctl is-system-running` tells them apart.

        host1 (manager)    host2
    """
    hosts, clients = 2, 0

    def setUp(self):
        self.worker = self.lab.hosts[1]
        self.path = self.worker.folder / "path"
        self.path.mkdir(exist_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as supervisor:
            supervisor.bind(f"{self.path}/notify")  # nobody reads it
        self.worker.engine.stop()
        self.worker.engine.environment = {"PATH": f"{self.path}:{os.environ['PATH']}", "NOTIFY_SOCKET": f"{self.path}/notify"}
        self.worker.engine.start()
        wait_for(lambda: self.docker("node", "ls").count("Ready") == 2, 20, "the node is back")
        self.addCleanup((self.path / "notify").unlink)

    def answer(self, state):
        program = self.path / "systemctl"
        program.write_text(f"#!/bin/sh\n[ \"$*\" = is-system-running ] && echo {state}\n")
        program.chmod(0o755)

    def run_on_worker(self, *options):
        """The container's ID. Its end by the right signal is told by its exit code."""
        self.docker("service", "create", "--name=web", "--stop-signal=USR1", *options, "nginx", "sh", "-c",
                    "trap 'sleep 0.3; exit 7' USR1; while :; do sleep 0.05; done")
        return self.worker.docker("ps", "-q")

    def test_reboot(self):
        """Containers end as by `docker stop`, and their tasks are elsewhere before the machine is gone."""
        self.answer("stopping")
        container = self.run_on_worker("--replicas=2")
        self.worker.engine.stop()
        self.assertEqual(self.worker.output("pgrep -x fairlead-shim || true"), "")
        node = self.docker("node", "inspect", "-f", "{{.Status.State}}", self.worker.name)
        wait_for(lambda: len(self.manager.docker("ps", "-q").split()) == 2, 20, "both tasks run on the other node")
        self.assertEqual(node, "down")
        self.answer("running")
        self.worker.engine.start()
        self.assertIn("Exited (7)", self.worker.docker("ps", "-a", "--filter", f"id={container}"))
        wait_for(lambda: self.docker("node", "ls").count("Ready") == 2, 20, "the node is back")

    def test_restart_of_the_unit(self):
        self.answer("running")
        container = self.run_on_worker("--replicas=2")
        self.worker.engine.stop()
        shim = self.worker.output("pgrep -x fairlead-shim")
        self.assertIn(f"/{self.lab.name}/{self.worker.name}/monitors\n", self.worker.output(f"cat /proc/{shim}/cgroup"),
                      "it is not among the processes of the daemon's unit")
        self.worker.engine.start()
        self.assertEqual(self.worker.docker("ps", "-q"), container)


if __name__ == "__main__":
    unittest.main()
