# SPDX-License-Identifier: BSD-2-Clause
"""
What other accounts of a node may do with the daemon's files: nothing, whatever the umask of who starts the daemon.

    host1, umask 000    host2, umask 022    host3, umask 077        all managers, each with a task
"""
import fnmatch
import subprocess
import unittest

from swarm_support import Lab, Swarm, image

UMASKS = ("000", "022", "077")
STATE, RUN, PINS = "/var/lib/fairlead", "/run/fairlead", "/sys/fs/bpf/fairlead"
SOCKET = f"{RUN}/fairlead.sock"
OTHER = 65534  # nobody
PROGRAM = "usr/bin/whoami"  # of the image: setuid root

KEPT = {  # what a node keeps, and is nobody else's
    "a container's root": f"{STATE}/tasks/*/merged/{PROGRAM}", "a layer": f"{STATE}/images/layers/*/{PROGRAM}",
    "an image's config": f"{STATE}/images/blobs/sha256/*", "a container's log": f"{STATE}/tasks/*-json.log",
    "a volume": f"{STATE}/volumes/files/_data/bin/whoami", "a secret": f"{RUN}/memory/files/*/0",
    "the cluster's log": f"{STATE}/raft/*", "a key": f"{STATE}/certificates/*.key", "the API": SOCKET,
    "a command in a container": f"{RUN}/exec/*"}

# Which of the paths that stand in its input the caller can read, write, execute or pass.
USABLE = """
import os, sys
for path in sys.stdin.read().split("\\0"):
    if any(os.access(path, mode) for mode in (os.R_OK, os.W_OK, os.X_OK)):
        print(path)
"""


def with_umask(umask):
    """Words before a command."""
    return "sh", "-c", f'umask {umask}; exec "$@"', "sh"


def as_other(host, *command, group=OTHER, **options):
    """What a command of another account says, both streams in one."""
    command = ["setpriv", f"--reuid={OTHER}", f"--regid={group}", "--clear-groups", *command]
    return host.run(command, check=False, stderr=subprocess.STDOUT, **options).stdout.strip()


def look_around(host):
    """What another account can use of the daemon's folders, and all that is in them."""
    paths = host.run(["find", STATE, RUN, PINS, "-print0"], check=False).stdout
    return as_other(host, "python3", "-c", USABLE, input=paths).splitlines(), paths.split("\0")


class OtherAccounts(Swarm):
    hosts, managers, clients = 3, 3, 0

    @classmethod
    def prepare(cls):
        for host, umask in zip(cls.lab.hosts, UMASKS):
            host.engine.starter = with_umask(umask)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        layer = image.layer([*image.busybox_entries(), image.entry("usr"), image.entry("usr/bin"),
                             image.entry(PROGRAM, image.BUSYBOX.read_bytes(), mode=0o4755)])
        archive = cls.lab.dir / "tool.tar"
        image.save(archive, [(["tool:1"], image.config([layer]), [layer])])
        for host in cls.lab.hosts:
            host.docker("load", "-i", archive)
        cls.docker("secret", "create", "token", "-", input="s3cret")

    def setUp(self):
        """A task on each host, with all that a node keeps for one. Its volume is a copy of what the image has there."""
        self.docker("service", "create", "--detach", "--name=web", "--mode=global", "--secret=token",
                    "--user=1000:1001", "--mount=type=volume,source=files,target=/usr", "--stop-signal=KILL", "tool:1",
                    "sh", "-c", "echo started; sleep 1000")
        self.running("web", self.hosts)

    def container(self, host):
        return host.docker("ps", "-q", "--no-trunc")

    def test_nothing_is_open(self):
        """The run folder itself can be passed, for the sake of the API's socket."""
        for host, umask in zip(self.lab.hosts, UMASKS):
            with self.subTest(umask=umask), host.engine.popen_docker(
                    "exec", "-i", self.container(host), "sh", "-c", "echo runs; read word", stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE, text=True) as command:
                self.assertEqual(command.stdout.readline(), "runs\n")
                usable, paths = look_around(host)
                self.assertEqual([what for what, pattern in KEPT.items() if not fnmatch.filter(paths, pattern)], [])
                self.assertEqual(usable, [RUN])

    def test_api_is_its_groups(self):
        ask = ("curl", "-sS", "--unix-socket", SOCKET, "http://docker/_ping")
        for host, umask in zip(self.lab.hosts, UMASKS):
            with self.subTest(umask=umask):
                group = host.output(["stat", "-c", "%g", SOCKET])
                self.assertEqual(as_other(host, *ask, group=group), "OK")
                self.assertIn("curl: (7) ", as_other(host, *ask))  # it cannot connect

    def test_tasks_have_what_is_theirs(self):
        """Also those of users: they come to their files by mounts, and not by the folders."""
        for host, umask in zip(self.lab.hosts, UMASKS):
            with self.subTest(umask=umask):
                said = host.docker("exec", self.container(host), "sh", "-c",
                                   "id -u; umask; ls /usr; cat /run/secrets/token; cat /etc/hosts /etc/hostname /etc/resolv.conf >/dev/null")
                self.assertEqual(said.split(), ["1000", "0022", "bin", "s3cret"])

    def test_folders_of_an_older_release(self):
        """They are closed when the daemon starts, and containers run on."""
        host = self.lab.hosts[0]
        container = self.container(host)
        program = f"{STATE}/tasks/{container}/merged/{PROGRAM}"
        pid = host.docker("inspect", "-f", "{{.State.Pid}}", container)
        host.engine.stop()
        host.run(f"""cd {STATE}
                     chmod 711 . tasks tasks/* volumes; chmod 701 volumes/*; chmod 755 images images/blobs {RUN}/netns""")
        self.assertIn(program, look_around(host)[0])
        host.engine.start()
        self.assertEqual(look_around(host)[0], [RUN])
        self.assertIn("Permission denied", as_other(host, "sh", "-c", program))
        self.assertEqual(host.docker("inspect", "-f", "{{.State.Pid}} {{.State.Status}}", container), f"{pid} running")


class StaticMode(unittest.TestCase):
    def test_nothing_is_open(self):
        with Lab(hosts=1, clients=0) as lab:
            host = lab.host(1)
            host.daemon.starter = with_umask("000")
            host.start_daemon(lab.mesh())
            usable, paths = look_around(host)
            self.assertLess({f"{RUN}/names", PINS}, set(paths))
            self.assertEqual([path for path in usable if path != STATE], [RUN])  # static mode has no state
