# SPDX-License-Identifier: BSD-2-Clause
"""
The Engine API of one node behind engine-serve (agent/engine/node/node.h), which runs containers as a worker does, and
docker's own command line client.

    host1: engine-serve on /run/engine.sock, its state in /var/lib/fairlead; docker-registry on its loopback
"""
import itertools
import json
import pathlib
import re
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from conformance import shape  # noqa: E402
from lab import Lab, image  # noqa: E402
from lab.tools import BUILD  # noqa: E402

SOCKET = "/run/engine.sock"
# Of a node's own things these are keyed by data too.
shape.MAPS |= {"ExposedPorts", "IndexConfigs", "Networks", "PortBindings", "Ports", "Runtimes", "networks", "stats"}
# Where replies are not as dockerd's: what is not there, what those that were recorded did not have, and addresses
# of ports that are not published by the container itself.
MEANT = re.compile(r"""
    /info\ \.(RegistryConfig\.Allow\w+)\ is\ missing |
    \.NetworkSettings\.Ports\.\*\ is\ n, | \.Healthcheck\.\w+\ is\ not | \.percpu_usage\ is\ missing | \.GraphDriver\.Data | Ports\[\]\.(IP|PublicPort)\ is\ missing |
    \.HostConfig\.(CapAdd|Dns|ExtraHosts|Ulimits|Mounts|Sysctls|MemorySwap)\ is\ n, |
    (Labels|RepoDigests|ExposedPorts)\ is\ (map|list|not) """, re.VERBOSE)
TASK = "com.docker.swarm.task.id"
HEX = "0123456789abcdef"


class Engine(unittest.TestCase):
    """engine-serve in a lab's host, and what docker says of it."""
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1, clients=0))
        cls.host = cls.lab.host(1)
        cls.folder = pathlib.Path(cls.host.folder)
        cls.state = cls.folder / "state"
        cls.numbers = itertools.count(1)
        cls.start_server()
        cls.docker("load", "-i", image.busybox(cls.folder / "web.tar", Cmd=["httpd", "-f", "-p", "80"],
                                               ExposedPorts={"80/tcp": {}}, Labels={"of": "image"}))

    @classmethod
    def tearDownClass(cls):
        cls.stop_server()

    @classmethod
    def start_server(cls):
        cls.server = cls.host.popen([BUILD / "tests/engine-serve", SOCKET, "--cgroup", f"/{cls.lab.name}/host1", *cls.options],
                                    stdout=subprocess.PIPE, text=True)
        assert cls.server.stdout.readline() == "ready\n"

    @classmethod
    def stop_server(cls):
        cls.server.terminate()
        status = cls.server.wait(30)
        cls.server.stdout.close()
        assert status == 0, status

    # -- talking to it -------------------------------------------------------------------------
    @classmethod
    def command(cls, *words):
        return ["env", f"DOCKER_HOST=unix://{SOCKET}", f"HOME={cls.folder}", "docker", *map(str, words)]

    @classmethod
    def docker(cls, *words, **options):
        """What docker prints."""
        return cls.host.output(cls.command(*words), **options)

    def refused(self, *words, code=1):
        """What docker says of what it does not do."""
        done = self.host.run(self.command(*words), check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr.strip()

    def lines(self, *words):
        """Objects, one a line: of --format '{{json .}}'."""
        return [json.loads(line) for line in self.docker(*words, "--format", "{{json .}}").splitlines()]

    def api(self, method, path, body=None):
        """(status, object)"""
        words = ["curl", "-s", "-X", method, "--unix-socket", SOCKET, "-w", "\n%{http_code}", f"http://x{path}"]
        if body is not None:
            words += ["-H", "Content-Type: application/json", "-d", json.dumps(body)]
        text, status = self.host.output(words).rsplit("\n", 1)
        return int(status), json.loads(text) if text.strip() else None

    def run_it(self, *args, **options):
        """Starts a container, as a worker would; returns its ID."""
        number = next(self.numbers)
        options = {"id": f"{number:04x}" + HEX[1:] * 4, "name": f"c{number}", "image": "web:1", **options}
        if args:
            options["args"] = args
        self.addCleanup(self.host.run, self.command("rm", "-f", options["id"]), check=False)
        status, said = self.api("POST", "/test/run", options)
        self.assertEqual(status, 200, said)
        return said["Id"]
