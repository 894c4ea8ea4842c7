# SPDX-License-Identifier: BSD-2-Clause
"""
An edge node: fairlead-balancer with ten services of two servers. small_node_test.py and tests/nightly/footprint use it.

    client1 -- switch --+-- host1
                        +-- web1, web2
"""
import pathlib
import re
import socket
import time

from support import BUILD, RESET_AT_CLOSE, TIMEOUT_S, WEB, inside

from lab import slots
from lab.servers import HTTP, Farm, service

PROGRAM = BUILD / "agent/balancer/fairlead-balancer"
SERVICES = 10
START_S = 60
PAUSE_S = 0.002


class SmallNode:
    def __init__(self, lab, program=PROGRAM):
        self.lab, self.host, self.program, farm = lab, lab.host(1), program, Farm(lab)
        self.servers = [farm.add(name).start(echo=(), lines=()) for name in ("web1", "web2")]
        self.since = 0

    def mesh(self, check="tcp"):
        return {"services": [service(f"web{i}", WEB + i, HTTP, self.servers, forward="fullnat", check={"type": check})
                             for i in range(SERVICES)]}

    def launch(self, *options, before=()):
        daemon = self.host.daemon
        daemon.write_mesh(self.mesh())
        self.since = daemon.log_path.stat().st_size
        with open(daemon.log_path, "ab") as log:
            daemon.process = self.host.popen([*before, self.program, "--static", daemon.mesh_path, "--uplink", "eth0",
                                              *self.lab.uplink_arguments, *options],
                                             stdout=log, stderr=log)

    def wait_ready(self):
        self.host.daemon.wait_line("ready", self.since, START_S)

    def first_connection(self):
        """Connects to the last service until a server accepts, and returns that time. Only a refusal may come before."""
        def knock():
            deadline = time.monotonic() + START_S
            while time.monotonic() < deadline:
                with socket.socket() as client:
                    client.setsockopt(*RESET_AT_CLOSE)
                    client.settimeout(TIMEOUT_S)
                    try:
                        client.connect((self.host.ip, WEB + SERVICES - 1))
                        return time.time()
                    except ConnectionRefusedError:
                        time.sleep(PAUSE_S)
            raise TimeoutError(f"no connection was forwarded:\n{self.host.daemon.log(self.since)}")
        return inside(self.lab.client, knock)

    def command(self, *words):
        return self.host.run([self.program, *words]).stdout

    def proc(self, name):
        return pathlib.Path(f"/proc/{self.host.daemon.process.pid}/{name}").read_text()

    def rss_bytes(self):
        return int(re.search(r"^Rss: +(\d+) kB", self.proc("smaps_rollup"), re.MULTILINE)[1]) * 1024

    def libraries(self):
        return set(re.findall(r"/lib([\w+]+)[^/\n]*\.so[.\d]*$", self.proc("maps"), re.MULTILINE))

    def mesh_stage(self):
        """The name of the program that tc calls after the director."""
        return slots.program_name(self.host, ("stages", 1))
