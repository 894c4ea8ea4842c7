# SPDX-License-Identifier: BSD-2-Clause
"""fairleadd as a node of a cluster in a host, and docker's own command line to drive it."""
import fcntl
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import termios
import urllib.parse

from . import dockercli
from .machine import CommandError
from .screen import Screen
from .tools import BUILD, LATE, program
from .waiting import wait_for

SOCKET = "/run/fairlead/fairlead.sock"
LOG_TAIL_BYTES = 8000


class Connection(http.client.HTTPConnection):
    """To a unix socket."""

    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Engine:
    """One host's daemon. It may be started again after kill(); the log goes on in the same file."""

    def __init__(self, host):
        self.host, self.process, self.build = host, None, BUILD
        self.environment = {}  # of later starts, besides ours
        self.log_path = host.folder / "engine.log"
        self.log_path.touch()
        self.arguments, self.environment = (), {}  # what it is started with
        self.starter, self.descriptors = (), ()  # words before its own, and what they find open

    # -- its life --------------------------------------------------------------------------------
    def start(self, *arguments, timeout=10):
        """Starts it and waits until it answers. Arguments hold for later starts, too."""
        self.arguments = arguments or self.arguments
        cgroup = f"/{self.host.lab.name}/{self.host.name}"
        environment = {**os.environ, **self.environment}
        for name, is_wanted in (("late.so", LATE), ("loop_watch.so", self.host.lab.watch_loops)):
            if is_wanted:
                environment["LD_PRELOAD"] = f"{self.host.lab.tools / name}:{environment.get('LD_PRELOAD', '')}".rstrip(":")
        since = self.log_path.stat().st_size
        with open(self.log_path, "ab") as log:
            self.process = self.host.popen(
                [*self.starter, program(self.build, "fairleadd"), "--cgroup-parent", cgroup, "--log-level", "debug",
                 *self.host.lab.uplink_arguments, *self.arguments], stdout=log, stderr=log, pass_fds=self.descriptors,
                env=environment)
        wait_for(lambda: self._says("ready", since), timeout, f"{self.host.name}: fairleadd is ready")
        return self

    def _says(self, word, since):
        text = self.log(since)
        if self.process.poll() is not None:
            raise RuntimeError(f"{self.host.name}: fairleadd ended with {self.process.returncode}:\n"
                               f"{text[-LOG_TAIL_BYTES:]}")
        return re.search(rf"\b{word}\b.*\n", text)

    def set_clock(self, ahead_s):
        """The daemon's clock is so much ahead of the machine's, or behind: from its next start on, and at once if it
        had one of its own before."""
        path = pathlib.Path(self.host.folder) / "clock"
        with open(path, "r+b" if path.exists() else "wb") as file:
            file.write(struct.pack("l", ahead_s))
        self.environment = {"LD_PRELOAD": str(self.host.lab.tools / "clock.so"), "LAB_CLOCK": str(path)}

    def kill(self, number=signal.SIGKILL, timeout=20):
        self.process.send_signal(number)
        return self.process.wait(timeout)

    def stop(self):
        return self.kill(signal.SIGTERM)

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def log(self, since=0):
        with open(self.log_path, "rb") as log:
            log.seek(since)
            return log.read().decode(errors="replace")

    # -- the Engine API, without a client between ------------------------------------------------
    def ask(self, method, path, body=None, timeout=30):
        """(status, what the JSON says) of one request."""
        connection = Connection(f"/proc/{self.host.spaces.pid}/root{SOCKET}", timeout)
        try:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json"} if text else {})
            answer = connection.getresponse()
            data = answer.read()
            return answer.status, json.loads(data) if data else None
        except http.client.IncompleteRead as error:
            raise ConnectionError(f"{self.host.name}: {method} {path}: the answer has ended early") from error
        finally:
            connection.close()

    def get(self, path):
        status, answer = self.ask("GET", path)
        if status != 200:
            raise OSError(f"{self.host.name}: GET {path}: {status} {answer}")
        return answer

    def tasks(self, service, state="running"):
        """A service's tasks that are in this state and are to be."""
        filters = json.dumps({"service": [service], "desired-state": ["running"]})
        return [task for task in self.get(f"/tasks?filters={urllib.parse.quote(filters)}")
                if task["Status"]["State"] == state]

    # -- docker's command line ---------------------------------------------------------------------
    def snapshot_index(self):
        """Of the last Raft entry in this manager's newest snapshot. A new cluster begins with a snapshot of no command."""
        names = self.host.output("ls /var/lib/fairlead/raft").split()
        return max(int(name.split("-")[0], 16) for name in names if name.endswith(".snapshot"))

    def popen_docker(self, *words, **options):
        home = pathlib.Path(self.host.folder) / "home"
        home.mkdir(exist_ok=True)
        environment = {"PATH": os.environ["PATH"], "HOME": str(home), "DOCKER_HOST": f"unix://{SOCKET}",
                       "TERM": "xterm", "COLUMNS": "200", **options.pop("env", {})}
        return self.host.popen([dockercli.program(), *words], env=environment, **options)

    def docker(self, *words, check=True, timeout=60, input=None):
        """
        What it prints, both streams in one, as a person sees it; without the final line end. The client reads an object and
        writes it back: where the cluster has changed it in between, the command is typed again, twice at most.
        """
        for _ in range(3):
            code, output = self._type(words, timeout, input)
            if not (check and code and "update out of sequence" in output):
                break
        if check and code:
            raise CommandError(self.host.name, ["docker", *words], code, output, "")
        return output.rstrip("\n")

    def _type(self, words, timeout, input):
        options = {"stdin": subprocess.PIPE} if input is not None else {}
        with self.popen_docker(*words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                               **options) as child:
            try:
                output, _ = child.communicate(input, timeout=timeout)
            except BaseException:
                child.kill()
                raise
        return child.returncode, output

    def docker_on_terminal(self, *words, timeout=120, typed=""):
        """What is on the terminal when the command has ended: progress is drawn over itself there."""
        ours, theirs = os.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 200, 0, 0))
        screen = Screen()
        with self.popen_docker(*words, stdin=theirs, stdout=theirs, stderr=theirs) as child:
            os.close(theirs)
            os.write(ours, typed.encode())
            try:
                screen.read(ours, timeout)
            except BaseException:
                child.kill()
                raise
            finally:
                os.close(ours)
        return screen.text()
