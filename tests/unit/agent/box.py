# SPDX-License-Identifier: BSD-2-Clause
"""
fairleadd as it is, with containers that run, in namespaces of the test's own. What is real: daemon, monitors, crun, the
overlay mounts, and the data plane of a node with mesh=True (others have no uplink). What is not: cgroups, which are plain
files below /sys/fs/cgroup, as version 1 has them.

    enter() -> Node("one") .. Node("three"), each with a network namespace behind one bridge: 10.9.0.1 .. 10.9.0.3
"""
import contextlib
import json
import os
import pathlib
import signal
import socket
import struct
import subprocess
import sys
import unittest
import urllib.parse

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent / "control/engine/cluster")]
from bed import PATIENCE_S, Api, Connection, eventually  # noqa: E402
from lab import image  # noqa: E402

FOLDER = pathlib.Path("/mnt")  # a tmpfs here: overlay mounts want one
CGROUPS = pathlib.Path("/sys/fs/cgroup")
CONTROLLERS = ("blkio", "cpu", "cpuacct", "freezer", "memory", "pids")
HERE_ADDRESS = "10.9.0.254"  # the test's own, for nodes
INSIDE = "FL_IN_A_BOX"

__all__ = ["Api", "BoxTest", "Connection", "Events", "FOLDER", "HERE_ADDRESS", "Node", "PATIENCE_S", "Wire", "enter", "eventually", "filters", "frames", "image",
           "main"]


def run(*words, **options):
    return subprocess.run([str(word) for word in words], check=True, **options)


def enter():
    """Begins the test anew, alone: no process, mount, interface or group of the machine's is in reach."""
    if os.geteuid():
        sys.exit(77)  # skipped
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        # The shell is an init, which reaps whoever has lost its parents: a container is over when all of it is reaped.
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", "--pid", "--net", "--ipc", "--uts", "--fork",
                              "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit $?', "sh", sys.executable, *sys.orig_argv[1:]])
    run("mount", "-t", "sysfs", "sysfs", "/sys")
    for place in (CGROUPS, FOLDER):
        run("mount", "-t", "tmpfs", "tmpfs", place)
    for controller in CONTROLLERS:
        (CGROUPS / controller).mkdir()
    run("mount", "-t", "tmpfs", "tmpfs", "/etc/systemd/system")  # docker is not enabled
    (FOLDER / "hosts").write_text("127.0.0.1 localhost\n10.9.0.1 first.example\n")
    run("mount", "--bind", FOLDER / "hosts", "/etc/hosts")
    (CGROUPS / "memory/memory.memsw.limit_in_bytes").touch()  # swap can be limited
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "wire", "type", "bridge")
    run("ip", "link", "set", "wire", "up")
    run("ip", "address", "add", f"{HERE_ADDRESS}/24", "dev", "wire")


class Node(Api):
    """A daemon; started at once."""
    count = 0

    def __init__(self, program, name="one", *flags, mesh=False):
        Node.count += 1
        self.folder = FOLDER / name
        self.folder.mkdir()
        super().__init__(str(self.folder / "sock"))
        self.program, self.name, self.flags, self.process = program, name, flags, None
        self.environment = dict(os.environ)
        self.address = f"10.9.0.{Node.count}"
        self.place = subprocess.Popen(["unshare", "--net", "--uts", "sh", "-c", f"hostname {name}; echo; exec sleep inf"],
                                      stdout=subprocess.PIPE)
        self.place.stdout.readline()
        run("ip", "link", "add", f"to{Node.count}", "master", "wire", "up", "type", "veth", "peer", "out0", "netns", self.place.pid)
        self.inside("sh", "-c", f"ip link set lo up; ip address add {self.address}/24 dev out0; ip link set out0 up")
        self.pins = self.folder / "bpf"
        self.pins.mkdir()
        if mesh:
            run("mount", "-t", "bpf", "bpf", self.pins)
        self.uplink = "out0" if mesh else "none0"
        (self.folder / "daemon.json").write_text("{}")
        (self.folder / "access.rules").write_text("")
        self.start()

    def enter_words(self, *words):
        return ["nsenter", f"--net=/proc/{self.place.pid}/ns/net", f"--uts=/proc/{self.place.pid}/ns/uts", *map(str, words)]

    def inside(self, *words, **options):
        return run(*self.enter_words(*words), **options)

    def words(self):
        return [self.program, "--state-dir", self.folder / "state", "--run-dir", self.folder / "run", "--host", f"unix://{self.path}",
                "--docker-socket", "none", "--config-file", self.folder / "daemon.json", "--access-rules", self.folder / "access.rules",
                "--crun", HERE / "crun", "--cgroup-parent", f"/{self.name}", "--pin-dir", self.pins / "fairlead", "--uplink", self.uplink,
                *self.flags]

    def start(self, *flags, **options):
        log = open(self.folder / "log", "ab")
        since = log.tell()
        self.process = subprocess.Popen(self.enter_words(*self.words(), *flags), stderr=log, env=self.environment, **options)
        log.close()
        # "ready" is the last of what a good start says.
        eventually(lambda: "ready\n" in self.said(since) or self.process.poll() is not None, "the daemon is ready")
        if self.process.poll() is not None:
            raise AssertionError(self.said(since))

    def stop(self, number=signal.SIGTERM):
        """Its status."""
        self.process.send_signal(number)
        return self.process.wait(PATIENCE_S)

    def said(self, since=0):
        return (self.folder / "log").read_bytes()[since:].decode()

    def fail_to_start(self, *flags):
        """What a daemon says that ends at once, and its status."""
        done = subprocess.run([*self.enter_words(*self.words()), *map(str, flags)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=PATIENCE_S, check=False, env=self.environment)
        return done.returncode, done.stdout

    @contextlib.contextmanager
    def listener(self, path):
        """Another program of its machine listens at a unix socket."""
        code = f"import socket, sys; s = socket.socket(socket.AF_UNIX); s.bind({str(path)!r}); s.listen(); print(flush=True); sys.stdin.read()"
        with subprocess.Popen(self.enter_words(sys.executable, "-c", code), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
            other.stdout.readline()
            yield
            other.stdin.close()
            other.wait(PATIENCE_S)

    # -- its swarm -------------------------------------------------------------------------------
    def init(self, **body):
        return self.post("/swarm/init", {"ListenAddr": "0.0.0.0:2377", **body})

    def join(self, manager, role="Worker", **body):
        """(status, answer)"""
        return self.ask("POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "RemoteAddrs": [f"{manager.address}:2377"],
                                                "JoinToken": manager.get("/swarm")["JoinTokens"][role], **body})

    def swarm(self):
        return self.get("/info")["Swarm"]

    def serve(self, name, replicas, node, *command, **template):
        """A service of web:1, whose tasks are for the node of that name."""
        container = {"Image": "web:1", "Args": list(command), "StopGracePeriod": 1}
        return self.post("/services/create", {"Name": name, "Mode": {"Replicated": {"Replicas": replicas}}, "TaskTemplate": {
            "ContainerSpec": container, "Placement": {"Constraints": [f"node.hostname=={node}"]}, **template}})["ID"]

    def update(self, target, change, query=""):
        """change(spec) of a node, a service or the swarm; again if somebody else was quicker."""
        while True:
            found = self.get(target)
            change(found["Spec"])
            status, said = self.ask("POST", f"{target}/update?version={found['Version']['Index']}{query}", found["Spec"])
            if status == 200:
                return
            if "out of sequence" not in str(said):
                raise AssertionError(f"{target}: {status} {said}")

    # -- asking ----------------------------------------------------------------------------------
    def post(self, target, body=None, status=None):
        """What it answers; the status has to be a good one, or the one given."""
        got, value = self.ask("POST", target, body)
        if got != status if status else not 200 <= got < 300:
            raise AssertionError(f"POST {target}: {got} {value}")
        return value

    def load(self, name="web:1", **config):
        """An image with busybox."""
        archive = image.busybox(self.folder / "image.tar", name, **config)
        self.post("/images/load", archive.read_bytes())

    def run(self, name, *command, start=True, **body):
        """Its ID. It has no network, which is quickest, unless HostConfig says one."""
        body = {"Image": "web:1", **({"Cmd": list(command)} if command else {}), **body}
        body["HostConfig"] = {"NetworkMode": "none", **body.get("HostConfig", {})}
        made = self.post(f"/containers/create?name={name}", body, 201)["Id"]
        if start:
            self.post(f"/containers/{made}/start", status=204)
        return made

    def group(self, container, controller, **files):
        """Files of a container's cgroup; a dot in a name is two underscores here."""
        folder = CGROUPS / controller / self.name / container
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            (folder / name.replace("__", ".")).write_text(text)
        return folder


def filters(**terms):
    """As clients write them: label=["a=1"]; a field with other letters by **{"is-task": ["true"]}."""
    return "filters=" + urllib.parse.quote(json.dumps(terms))


class Events:
    """`docker events` from now on."""

    def __init__(self, node):
        self.connection = Connection(node.path)
        self.connection.request("GET", "/events")
        self.answer = self.connection.getresponse()

    def until(self, kind, action, about=None):
        """All up to the one that is awaited: (type, action, attributes with the ID). about: an ID; others' are left out."""
        found = []
        while not found or found[-1][:2] != (kind, action):
            event = json.loads(self.answer.readline())
            if about in (None, event["Actor"]["ID"]):
                found.append((event["Type"], event["Action"], {"ID": event["Actor"]["ID"], **event["Actor"]["Attributes"]}))
        return found

    def close(self):
        self.answer.close()
        self.connection.close()


class Wire:
    """A connection that its client has for itself: attach, exec."""

    def __init__(self, node, target, body=None):
        text = json.dumps(body or {})
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE_S)
        self.socket.connect(node.path)
        self.socket.sendall(f"POST {target} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
                            f"Content-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        self.file = self.socket.makefile("rb")
        self.status = int(self.file.readline().split()[1])
        self.headers = {}
        while line := self.file.readline().strip().decode():
            name, _, value = line.partition(": ")
            self.headers[name.lower()] = value

    def frame(self):
        """(stream, bytes); None: the end."""
        head = self.file.read(8)
        if len(head) < 8:
            return None
        stream, size = struct.unpack(">B3xI", head)
        return stream, self.file.read(size)

    def rest(self):
        """What each stream says to the end: (stdout, stderr)."""
        said = {1: b"", 2: b""}
        while frame := self.frame():
            said[frame[0]] += frame[1]
        return said[1].decode(), said[2].decode()

    def close(self):
        self.file.close()
        self.socket.close()


def frames(data):
    """(stdout, stderr) of an answer made of frames."""
    said, at = {1: [], 2: []}, 0
    while at < len(data):
        stream, size = struct.unpack_from(">B3xI", data, at)
        said[stream].append(data[at + 8:at + 8 + size])
        at += 8 + size
    return b"".join(said[1]).decode(), b"".join(said[2]).decode()


class BoxTest(unittest.TestCase):
    """With a node of the class's own, `node`, which has the image web:1."""
    program = None
    flags = ()
    config = {"Cmd": ["httpd"], "ExposedPorts": {"80/tcp": {}}, "Labels": {"of": "image"}}

    @classmethod
    def setUpClass(cls):
        cls.node = Node(cls.program, cls.__name__.lower(), *cls.flags)
        cls.node.load(**cls.config)

    @classmethod
    def tearDownClass(cls):
        status = cls.node.stop()
        if status:
            raise AssertionError(f"it ends with {status}: {cls.node.said()}")

    def once(self, name, *command, **options):
        """A container of this test alone."""
        made = self.node.run(name, *command, **options)
        self.addCleanup(self.node.ask, "DELETE", f"/containers/{made}?force=1")
        return made

    def events(self):
        events = Events(self.node)
        self.addCleanup(events.close)
        return events

    def refuse(self, method, target, body, status, message):
        self.assertEqual(self.node.ask(method, target, body), (status, {"message": message}))


def main():
    """FILE_test.py FAIRLEADD [unittest's arguments]"""
    enter()
    BoxTest.program = sys.argv.pop(1)
    unittest.main(verbosity=2)
