# SPDX-License-Identifier: BSD-2-Clause
"""
The machines of a site, and its addresses. Each IPv4 address has its twin in IPv6.

    client1 -- router --+-- switch --+-------+-------+----------+---------------+
    CLIENTS    dnsmasq             host1   host2   host3   servers a to d   neighbour

The router sends VIPS to GATEWAY, as the servers do their replies to CLIENTS. That address floats, so both follow a failover.
"""
import ipaddress

from lab.dnsmasq import start_dnsmasq
from lab.announced import filter_macs
from lab.machine import twin
from lab.servers import NO_ARP, Farm

SERVERS = "abcd"
FRONT, DIRECT_FRONT = "10.99.0.200", "10.99.0.201"  # announced; the servers have the second one too
UNANNOUNCED = "10.99.0.202"
CONNECTION_LOG = "/run/connections.log"  # on each node
VIPS = ("192.0.2.10", "192.0.2.11")
GATEWAY, FLOATING = "10.99.0.210", "10.99.0.211"
FLOATING_OF_NODES = ("10.99.0.221", "10.99.0.222", "10.99.0.223")  # for services without `announce`
OWN = ("10.99.0.31", "10.99.0.32", "10.99.0.33")  # a second address of each node, which `vips` lists as if keepalived had brought it
FREE = tuple(f"10.99.0.{number}" for number in range(100, 200))
CLIENTS = {"ipv4": ipaddress.ip_network("198.18.0.0/16"), "ipv6": ipaddress.ip_network("2001:db8:c::/48")}
CLIENT_NUMBERS = range(4, 65534)  # the router sends clients 1 to 3 to the node of that number
NAT_TABLE = 101
# Such a client gets past its node only by the data plane.
NO_ROUTING = "table inet lab {{ chain routed {{ type filter hook forward priority 0; ip saddr {ipv4} drop; ip6 saddr {ipv6} drop; }}; }}"


def in_family(family, address):
    return twin(address) if family == "ipv6" else address


def client_address(family, number):
    """In IPv6 each has its own /64."""
    return str(CLIENTS[family][number << 64 | 1 if family == "ipv6" else number])


def denied_client(family):
    return client_address(family, CLIENT_NUMBERS.stop)


def server_name(label, family):
    return f"{label}.{family}.test"


class Network:
    def __init__(self, lab):
        self.lab = lab
        farm = Farm(lab)
        self.servers = {label: farm.add(f"server-{label}") for label in SERVERS}
        self.neighbour = farm.add("neighbour")
        filter_macs(lab.hosts)
        lab.client.run("sysctl -w net.ipv6.ip_nonlocal_bind=1 net.ipv4.tcp_timestamps=2")  # all clients have one clock
        lab.router.run("echo 0 | tee /proc/sys/net/ipv4/conf/*/send_redirects /proc/sys/net/ipv4/conf/*/rp_filter")
        for host, address in zip(lab.hosts, OWN):
            host.ip_batch(f"address add {address}/24 dev {host.uplink}",
                          f"address add {twin(address)}/64 dev {host.uplink} nodad preferred_lft 0")
            host.run(["nft", NO_ROUTING.format(**{family: client_address(family, host.number) for family in CLIENTS})])
        for server in self.servers.values():
            server.run(NO_ARP)
            server.unwrap()
        for family in CLIENTS:
            self._route(family)
        self.give_servers([DIRECT_FRONT, *VIPS])
        self._serve_names()

    def give_servers(self, addresses):
        """As dr and the tunnels need."""
        for server in self.servers.values():
            server.ip_batch(*(f"address replace {in_family(family, one)} dev lo" for one in addresses for family in CLIENTS))

    def _route(self, family):
        def at(address):
            return in_family(family, address)

        def batch(machine, lines):
            machine.run(["ip", f"-{family[-1]}", "-batch", "-"], input="\n".join(lines) + "\n")

        lab, clients = self.lab, CLIENTS[family]
        lab.client.own(clients)
        lines = [f"route add {clients} via {at(lab.client.ip)}"]
        lines += [f"route add {at(vip)} via {at(GATEWAY)}" for vip in VIPS]
        for host in lab.hosts:
            lines += [f"rule add from {client_address(family, host.number)} iif clients table {host.number}",
                      f"route add default via {at(host.ip)} table {host.number}"]
        batch(lab.router, lines)
        batch(self.neighbour, [f"route add {at(vip)} via {at(GATEWAY)}" for vip in VIPS])
        for server in self.servers.values():
            lines = [f"route add {to} via {at(GATEWAY)} table {NAT_TABLE}" for to in (clients, at(lab.client.ip), at(self.neighbour.ip))]
            batch(server, [*lines, f"rule add from {at(server.ip)} table {NAT_TABLE}"])

    def _serve_names(self):
        router = self.lab.router
        records = [f"--host-record={server_name(label, family)},{in_family(family, server.ip)}"
                   for label, server in self.servers.items() for family in CLIENTS]
        start_dnsmasq(router, *records)
        for host in self.lab.hosts:
            host.run(f"echo nameserver {router.ip} > /etc/resolv.conf")
