# SPDX-License-Identifier: BSD-2-Clause
"""The load balancers of `fairlead-bench balancers`. Each has a host of its own, in front of the same two servers."""
import contextlib
import json
import os
import re
import signal
import typing

import needs
from e2e import beds
from lab import Host, wait_for
from lab.servers import Server, service

START_S, FORWARDER_S = 60, 15
NGINX = """load_module {module};
daemon off;
worker_processes 1;
worker_rlimit_nofile 16384;
pid {folder}/nginx.pid;
events {{ worker_connections 8192; }}
stream {{
    upstream web {{ server {a}:{web}; server {b}:{web}; }}
    server {{ listen {published} backlog=4096; proxy_pass web; }}
}}
"""


class Contender:
    """Takes the servers in turn, and hides the client's address. method may hold {version}."""
    title, method = "", ""
    programs: tuple[str, ...] = ()

    def __init__(self, host: Host, servers: list[Server], dpdk: str) -> None:
        self.host, self.servers, self.dpdk = host, servers, dpdk
        self.target = f"{host.ip}:{beds.PUBLISHED}"
        self.places = {"entry": host.ip, "published": beds.PUBLISHED, "web": beds.WEB, "bulk": beds.BULK,
                       "a": servers[0].ip, "b": servers[1].ip}

    def start(self) -> None:
        raise NotImplementedError

    def version_command(self) -> list[object]:
        return [self.programs[0], "-v"]

    def description(self) -> str:
        done = self.host.run(self.version_command(), check=False)
        version = re.search(r"\d+\.\d+(\.\d+)?", done.stdout + done.stderr)
        return self.method.format(version=version[0] if version else "(unknown version)", dpdk=self.dpdk)

    @contextlib.contextmanager
    def turn(self) -> typing.Iterator[None]:
        """All traffic is sent inside it. Raises RuntimeError if the traffic took another path than the title says."""
        yield


class FairleadXdp(Contender):
    title = "Fairlead, XDP"
    method = "Fairlead {version}, fullnat in native XDP on a veth, which copies each frame as a NIC does not. Forwards packets."
    programs: tuple[str, ...] = needs.DAEMON

    def arguments(self) -> list[str]:
        return ["--uplink-mode", "xdp"]

    def start(self) -> None:
        web = service("web", beds.PUBLISHED, beds.WEB, self.servers, scheduler="rr")
        self.host.start_daemon({"services": [web]}, self.arguments(), timeout=START_S)

    def version_command(self) -> list[object]:
        return [needs.ours("fairleadd"), "--version"]


class FairleadDpdk(FairleadXdp):
    """The forwarder polls. It is stopped outside its turns, and so is the daemon, which would take that for a hang."""
    title = "Fairlead, DPDK"
    method = ("Fairlead {version}, fullnat in the DPDK forwarder ({dpdk}), on an AF_XDP socket that copies each frame. "
              "This is not the speed of DPDK on a dedicated NIC and CPU. Forwards packets.")
    programs = (*needs.DAEMON, "fairlead-dpdk")

    def arguments(self) -> list[str]:
        return ["--dataplane", "dpdk", "--dpdk", self.dpdk]

    def forwarder(self) -> dict[str, int]:
        """Waits until it runs. The daemon may be starting or replacing it."""
        def shown() -> typing.Any:
            return json.loads(self.host.fairlead("dataplane", "show", "--json"))
        try:
            return dict(wait_for(lambda: shown()["dpdk"], FORWARDER_S, "the forwarder runs"))
        except TimeoutError as error:
            raise RuntimeError(shown().get("dpdk_error") or error) from None

    def start(self) -> None:
        super().start()
        self.pid = self.forwarder()["pid"]
        self.pause()

    def pause(self) -> None:
        os.kill(self.host.daemon.process.pid, signal.SIGSTOP)
        self.host.run(f"kill -STOP {self.pid}", check=False)

    @contextlib.contextmanager
    def turn(self) -> typing.Iterator[None]:
        self.host.run(f"kill -CONT {self.pid}; sleep 0.1")
        os.kill(self.host.daemon.process.pid, signal.SIGCONT)
        try:
            before = self.forwarder()
            yield
            after = self.forwarder()
            self.pid = after["pid"]
        finally:
            self.pause()
        if after["pid"] != before["pid"] or after["received"] == before["received"]:
            raise RuntimeError("the forwarder ended or received nothing, so the kernel forwarded in its place")


class Nftables(Contender):
    title = "nftables"
    method = "nftables {version}, DNAT by numgen and masquerade, with the kernel's conntrack. Forwards packets."
    programs = ("nft",)

    def start(self) -> None:
        self.host.run(["nft", "-f", "-"], input=beds.NFT.format(**self.places, out="eth0"))


class Haproxy(Contender):
    title = "HAProxy"
    method = "HAProxy {version} in TCP mode, with one thread. A proxy: it opens a second connection to the server."
    programs = ("haproxy",)

    def start(self) -> None:
        beds.start_haproxy(self.host, self.places)


class Nginx(Contender):
    title = "nginx"
    method = "nginx {version} with its stream module and one worker. A proxy: it opens a second connection to the server."
    programs = (str(needs.NGINX), needs.STREAM)

    def start(self) -> None:
        folder = self.host.folder
        (folder / "nginx.conf").write_text(NGINX.format(**self.places, folder=folder, module=needs.STREAM))
        self.host.run("echo '1024 65535' > /proc/sys/net/ipv4/ip_local_port_range")
        self.host.popen([needs.NGINX, "-e", folder / "nginx.log", "-c", folder / "nginx.conf"])


CONTENDERS: dict[str, type[Contender]] = {"fairlead": FairleadXdp, "fairlead-dpdk": FairleadDpdk, "nftables": Nftables,
                                          "haproxy": Haproxy, "nginx": Nginx}
