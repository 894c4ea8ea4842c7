# SPDX-License-Identifier: BSD-2-Clause
"""
Ordinary servers: machines without a daemon, in three places.

    client1 -- router --+-- switch 10.99.0.0/24 --+-------------+------------------+
    (Lab(routed=True))  |                         |             |                  | 10.99.0.253
                        | eth0                    | eth0        |               gateway
                      host1                     host2         "link"               | 10.98.0.254
                        | eth1 10.97.0.1          | eth1      10.99.0.11 ...       |
                        +-- 10.97.0.0/24 ---------+-- "inner" 10.97.0.11 ...    "routed" 10.98.0.11 ...
                            (the router is on this network too)

    farm = Farm(lab)
    web = farm.add("web1").start()
    web.prepare("dr")
    lab.host(1).start_daemon({"vips": [VIP], "services": [service("web", 8000, HTTP, [web], forward="dr")]})
    farm.route(lab.hosts[:1])
    lab.client.curl(f"http://{VIP}:8000/whoami")

dr, ipip and gue cannot change the port: publish HTTP, ECHO and LINES themselves, or start the programs on other ports.
In a Lab(ipv6=True) every machine also has the twin of its address, and nginx and udpecho listen in both families.
"""
import os
import pathlib
import platform
import re
import signal

from . import bundle, tools
from .lab import BENCH, BRIDGE, NO_IPV6, QUIET_IPV6, ROUTER6, WIRE
from .machine import Machine, twin
from .waiting import wait_for

VIP = "192.0.2.10"
VIP6 = twin(VIP)
HTTP, ECHO, LINES = 80, 7007, 7000  # the ports of nginx, udpecho and lineserver
GUE_PORT = 6080
NETWORKS = {"link": "10.99.0", "routed": "10.98.0", "inner": "10.97.0"}
BRIDGES = {"link": "br0", "routed": "br-routed", "inner": "br-inner"}  # in the switch
GATEWAY, GATEWAY_INSIDE = "10.99.0.253", "10.98.0.254"
CONTAINER, CONTAINER_GATEWAY = "172.17.0.2", "172.17.0.1"
CONTAINER_LINK = "docker0"
FIRST_NUMBER = 11
START_S = 20
DIRECT_TABLE = 100  # routes replies from a VIP past the node

BACKLOGS = "cd /proc/sys/net; echo 65535 > core/somaxconn; echo 65535 > ipv4/tcp_max_syn_backlog\n"
ROUTING = "cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo 0 | tee conf/*/send_redirects conf/*/rp_filter\n"
NO_ARP = "cd /proc/sys/net/ipv4/conf; echo 1 > all/arp_ignore; echo 2 > all/arp_announce\n"
# By the 5-tuple. Policy 1 would take the sending socket's hash, which crosses a veth and changes with each timeout.
ECMP = "cd /proc/sys/net/ipv4; echo 0x37 > fib_multipath_hash_fields; echo 3 > fib_multipath_hash_policy\n"
DECAPSULATE = "ip link set tunl0 up; echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter\n"


def plug_by_bridge(host, container):
    host.run(f"""set -e
        ip link add {CONTAINER_LINK} type bridge
        ip link add veth0 up master {CONTAINER_LINK} type veth peer name {CONTAINER_LINK} netns {container.network}
        """, only_net=True)


def plug_by_veth(host, container):
    host.run(f"ip link add {CONTAINER_LINK} type veth peer name {CONTAINER_LINK} netns {container.network}", only_net=True)


def service(name, published, target, servers, protocols=("tcp",), **keys):
    """A service of a mesh file. servers: Server or Programs, or what their backend() returned."""
    return {"name": name, **keys,
            "ports": [{"published": published, "target": target, "protocol": protocol} for protocol in protocols],
            "backends": [server if isinstance(server, dict) else server.backend() for server in servers]}


class Programs:
    """
    nginx, udpecho and lineserver in one machine, which may be a node. They answer as in a task (task.py).
    name: in their answers, except lineserver's, which has the machine's.
    """

    def __init__(self, machine, name=None, address=None):
        self.machine, self.name, self.address = machine, name or machine.name, address or machine.ip
        self.data = machine.folder / f"{self.name}-data"
        self.data.mkdir(exist_ok=True)
        self.uploads = self.data / "upload"
        self._processes = []

    def start(self, http=(HTTP,), echo=(ECHO,), lines=(LINES,), workers=1, listen="backlog=65535", logs=False):
        """
        Starts each program on these ports, if any, and waits until they listen. listen: nginx's options for its ports.
        logs: nginx writes data/access.log.
        """
        lab = self.machine.lab
        commands = [self._nginx(http, workers, listen, logs)] if http else []
        both = ["ipv6"] if lab.ipv6 else []
        commands += [[lab.tools / "udpecho", self.name, port, *both] for port in echo]
        commands += [[lab.tools / "lineserver", port, lab.static / bundle.LOCK_FILE, *both] for port in lines]
        with open(self.data / "output.log", "ab") as log:
            self._processes += [self.machine.popen(command, stdout=log, stderr=log) for command in commands]
        wait_for(lambda: self._ports("tcp") >= {*http, *lines} and self._ports("udp") >= {*echo}, START_S,
                 f"{self.name} listens")
        return self

    def stop(self):
        """The kernel closes the programs' connections, and refuses new ones."""
        for process in self._processes:
            process.send_signal(signal.SIGTERM)
        for process in self._processes:
            process.wait(START_S)
        self._processes = []

    def kill(self):
        self._signal(signal.SIGKILL)
        for process in self._processes:
            process.wait(START_S)
        self._processes = []
        wait_for(lambda: not self._ports("tcp"), START_S, f"{self.name} listens no more")

    def pause(self, paused=True):
        """The programs hang, or go on. The kernel completes handshakes until their backlogs are full."""
        self._signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def _signal(self, number):
        for process in self._processes:
            workers = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
            for pid in (process.pid, *map(int, workers)):
                os.kill(pid, number)

    def backend(self, **keys):
        return {"address": self.address, **keys}

    def _nginx(self, ports, workers, options, logs):
        places = {"/data": self.data, "/tmp": self.data, "/static": self.machine.lab.static, "/etc": "/etc/nginx"}
        text = bundle.NGINX_CONF.format(name=self.name, access_log="/data/access.log lab" if logs else "off", listen="\n".join(
            f"listen {address}{port} reuseport {options};" for port in ports
            for address in (("", "[::]:") if self.machine.lab.ipv6 else ("",))))
        text = re.sub(rf"(?<= )({'|'.join(places)})\b", lambda found: str(places[found[1]]), text)
        text = text.replace("worker_processes 1;", f"worker_processes {workers}; worker_rlimit_nofile {bundle.FILES_MAX};")
        (self.data / "nginx.conf").write_text(text.replace("worker_connections 65536", "worker_connections 16384"))
        return [tools.NGINX, "-e", self.data / "error.log", "-c", self.data / "nginx.conf"]

    def _ports(self, protocol):
        if any(process.poll() is not None for process in self._processes):
            raise RuntimeError(f"a program of {self.name} has ended: {(self.data / 'output.log').read_text()}")
        table = f"{protocol}6" if self.machine.lab.ipv6 else protocol
        lines = pathlib.Path(f"/proc/{self.machine.spaces.pid}/net/{table}").read_text().splitlines()[1:]
        return {int(row[1].split(":")[1], 16) for row in map(str.split, lines) if protocol == "udp" or row[3] == "0A"}


class Server(Machine):
    """place: "link", "inner" or "routed". It has a default route where its network has a router."""

    def __init__(self, farm, name, ip, place):
        super().__init__(farm.lab, name, ip)
        self.farm, self.place = farm, place
        self.router = f"{NETWORKS[place]}.254" if self.lab.routed or place == "routed" else None
        self.programs = Programs(self)

    def start(self, **ports):
        self.programs.start(**ports)
        return self

    def backend(self, **keys):
        return self.programs.backend(**keys)

    def link(self, up=True):
        self.lab.switch.link_set(self.name, up)

    def prepare(self, forward, via=None, vip=VIP):
        """
        Does what the manual asks of a server for this `forward`. The preparations add up, until reset().
        via: for nat, the address that replies are routed to; by default the first host's.
        """
        if forward == "nat":
            self._route_replies(via or self.farm.address_of(self.lab.hosts[0], self.place))
        elif forward != "fullnat":
            script = NO_ARP + (DECAPSULATE if forward != "dr" else "")
            if forward == "gue":
                script += f"ip fou show | grep -q {GUE_PORT} || ip fou add port {GUE_PORT} gue\n"
            self.run(f"set -e; {script}ip address replace {vip}/32 dev {'lo' if forward == 'dr' else 'tunl0'}\n"
                     f"ip rule show from {vip} | grep -q . || ip rule add from {vip} table {DIRECT_TABLE}")
            if self.place == "routed":
                self.farm.gateway.run(f"ip rule show from {vip} | grep -q . || ip rule add from {vip} table {DIRECT_TABLE}")
        return self

    def prepare_families(self, forward, inner, outer):
        """As prepare(), for clients of one IP version and packets from the node of another or the same."""
        device = {(4, 4): "tunl0", (6, 4): "sit0"}.get((inner, outer), "ip6tnl0")
        if forward == "nat" and self.place == "link":
            self.run(f"ip -6 route replace default via {self.lab.hosts[0].ip6}")
        if forward in ("ipip", "gue"):
            self.run("set -e; " + ("ip -6 tunnel change ip6tnl0 mode any\n" if outer == 6 else "")
                     + f"ip link set {device} up; echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter")
        if forward == "gue":
            self.run(f"ip fou add port {GUE_PORT} gue {'-6' if outer == 6 else ''}", check=False)  # it may exist
        if forward in ("dr", "ipip", "gue"):
            self.run(f"ip address replace {VIP6}/128 dev lo" if inner == 6 else f"{NO_ARP}ip address replace {VIP}/32 dev {device}")
        return self

    def unwrap(self):
        """A BPF program stands in for the devices of ipip and gue, which many kernels lack. The server is prepared as for dr."""
        program = self.lab.static / "unwrap.o"
        if not program.exists():
            self.run(["clang-19", "-O2", "-target", "bpf", f"-I/usr/include/{platform.machine()}-linux-gnu", "-c",
                      pathlib.Path(__file__).with_name("unwrap.bpf.c"), "-o", program])
        self.run(f"tc qdisc replace dev eth0 clsact; tc filter replace dev eth0 ingress pref 1 handle 1 bpf da obj {program} sec tc")

    def reset(self):
        """Undoes prepare(). The routed servers share their gateway's routes."""
        self.run("ip address flush dev lo scope global; ip address flush dev tunl0; ip route flush proto static; "
                 + (f"ip route replace default via {self.router}" if self.router else ""), check=False)
        if self.lab.ipv6 and self.router:
            self.run(f"ip -6 route replace default via {twin(self.router)}")
        if self.place == "routed" and self.lab.routed:
            self.farm.gateway.run(f"ip route replace default via {self.lab.router.ip}")
        return self

    def _route_replies(self, via):
        clients = ["default"] if self.lab.routed else [client.ip for client in self.lab.clients]
        machine = self.farm.gateway if self.place == "routed" else self
        machine.ip_batch(*(f"route replace {to} via {via} proto static" for to in clients))


class Farm:
    """The servers of a lab, and their networks. gateway: the router before the "routed" servers, once there is one."""

    def __init__(self, lab):
        self.lab, self.servers, self.gateway = lab, [], None
        self._places = {"link"}

    def add(self, name, place="link"):
        if place not in self._places:
            self._places.add(place)
            self.lab.switch.run(f"ip link add {BRIDGES[place]} up mtu {self.lab.mtu} {BRIDGE}")
            (self._add_gateway if place == "routed" else self._add_second_interfaces)()
        number = FIRST_NUMBER + sum(server.place == place for server in self.servers)
        server = self._boot(Server(self, name, f"{NETWORKS[place]}.{number}", place), BACKLOGS)
        self._plug(server, "eth0", name, place, server.ip, server.router)
        self.servers.append(server)
        return server

    def add_container(self, host, plug=plug_by_bridge):
        """
        A machine behind the host, which masquerades it as dockerd does. plug(host, container) makes the link CONTAINER_LINK in both.
        The lab needs ipv6.
        """
        container = self._boot(Machine(self.lab, f"{host.name}-container", CONTAINER), "")
        plug(host, container)
        for machine, address in ((host, CONTAINER_GATEWAY), (container, container.ip)):
            machine.run(f"""set -e
                ip link set {CONTAINER_LINK} up
                ip address add {address}/24 dev {CONTAINER_LINK}
                ip address add {twin(address)}/64 dev {CONTAINER_LINK} nodad
                """, only_net=True)
        host.run(f"""set -e
            sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
            nft 'table inet docker {{ chain out {{ type nat hook postrouting priority srcnat; iifname {CONTAINER_LINK} masquerade; }}; }}'
            """, only_net=True)
        container.run(f"set -e; ip route add default via {CONTAINER_GATEWAY}; ip route add default via {twin(CONTAINER_GATEWAY)}")
        return container

    @staticmethod
    def address_of(host, place):
        """A node's address as the servers in this place see it."""
        return f"{NETWORKS['inner']}.{host.number}" if place == "inner" else host.ip

    def route(self, hosts, vip=VIP):
        """Routes the VIP to these nodes, by ECMP if they are several."""
        for machine in [self.lab.router] if self.lab.routed else self.lab.clients:
            machine.run(ECMP + f"ip route replace {vip}/32 " + " ".join(f"nexthop via {host.ip}" for host in hosts))
            if self.lab.ipv6:
                machine.run(f"ip route replace {twin(vip)}/128 " + " ".join(f"nexthop via {host.ip6}" for host in hosts))

    def _add_second_interfaces(self):
        for host in self.lab.hosts:
            self._plug(host, "eth1", f"{host.name}-inner", "inner", self.address_of(host, "inner"))
        if self.lab.routed:  # for direct return
            self._plug(self.lab.router, "eth1", "router-inner", "inner", f"{NETWORKS['inner']}.254")

    def _add_gateway(self):
        self.gateway = self._boot(Machine(self.lab, "gateway", GATEWAY), ROUTING + (ROUTER6 if self.lab.ipv6 else ""))
        self._plug(self.gateway, "eth0", "gateway", "link", GATEWAY, self.lab.router and self.lab.router.ip)
        self._plug(self.gateway, "eth1", "gateway-routed", "routed", GATEWAY_INSIDE)
        for host in self.lab.hosts:
            host.run(f"ip route add {NETWORKS['routed']}.0/24 via {GATEWAY}")
            if self.lab.ipv6:
                host.run(f"ip route add {twin(NETWORKS['routed'] + '.0')}/64 via {twin(GATEWAY)}")

    def _boot(self, machine, script):
        self.lab.machines.append(machine)
        process = machine.setup((QUIET_IPV6 if self.lab.ipv6 else NO_IPV6) + script)
        _, errors = process.communicate()
        if process.returncode:
            raise RuntimeError(f"{machine.name}: {errors}")
        return machine

    def _plug(self, machine, interface, port, place, address, router=None):
        mtu, features = self.lab.mtu, BENCH if self.lab.offloads else WIRE
        mac = "02:00:" + ":".join(f"{int(byte):02x}" for byte in address.split("."))
        way = f"via {router}" if router else "dev eth0"
        self.lab.switch.run(f"set -e; ip link add {port} mtu {mtu} type veth peer name {interface} mtu {mtu}"
                            f" address {mac} netns {machine.network}\n"
                            f"ip link set {port} master {BRIDGES[place]} up; ethtool -K {port} {features}", only_net=True)
        machine.run(f"set -e; ethtool -K {interface} {features}; ip link set {interface} up\n"
                    f"ip address add {address}/24 brd + dev {interface}\n"
                    + (f"ip route add default via {router}\n" if router else "")
                    + (f"ip route add default {way} table {DIRECT_TABLE}" if interface == "eth0" else ""))
        if self.lab.ipv6:
            machine.run(f"set -e; ip address add {twin(address)}/64 dev {interface} nodad\n"
                        + (f"ip route add default via {twin(router)}" if router else ""))
