# SPDX-License-Identifier: BSD-2-Clause
"""Each key of a service: its probe, its value under that probe, and its value as a companion of another key's probe."""
import dataclasses
from typing import Callable

from lab.machine import twin

from . import network, probes
from .traffic import HEALTH

STRICT_CHECK = {"type": "tcp", "send": HEALTH.decode(), "expect": "well", "interval": "2s", "timeout": "2s",
                "retry_interval": "500ms", "fall": 3, "rise": 1}
MILD_CHECK = {"type": "tcp", "interval": "3s", "fall": 100, "rise": 1}  # must not do the work of an ejection
ALLOWED = [*map(str, network.CLIENTS.values()), "10.99.0.0/24", twin("10.99.0.0") + "/64"]
DENIED = [network.denied_client(family) for family in network.CLIENTS]


@dataclasses.dataclass(frozen=True)
class Key:
    """
    probed, beside  the values, unless entry.py or the probe makes them. A companion is in force, but disturbs no probe
    backends        those that the service has at first
    awaits          which of them must answer before the probe begins: "all", "any" or "none"
    spans           the probe itself calls the failover, because it leaves state that must survive
    """
    probe: Callable
    probed: object = None
    beside: object = None
    backends: str = "ba"
    awaits: str = "all"
    spans: bool = False


KEYS = {
    "name": Key(probes.connection_outlives_reload),
    "ports": Key(probes.answers, awaits="none"),
    "backends": Key(probes.answers, awaits="none"),
    "addresses": Key(probes.other_address_is_silent),
    "families": Key(probes.answers_in_ipv6, awaits="none"),
    "announce": Key(probes.answers, "arp", "arp", awaits="none"),
    "allow": Key(probes.outsider_is_ignored, ALLOWED, ALLOWED),
    "deny": Key(probes.denied_client_is_ignored, DENIED, DENIED),
    "scheduler": Key(probes.backends_keep_level, "wrr", "wrr"),
    "scheduler=wlc": Key(probes.backends_keep_level),
    "scheduler=fo": Key(probes.only_a_serves, awaits="any"),
    "affinity": Key(probes.clients_stay, "10m", "10m", backends="b", spans=True),
    "max_connections": Key(probes.b_is_limited, probes.LIMIT, 1000, spans=True),
    "rate": Key(probes.burst_is_cut, 2, 1000),
    "eject": Key(probes.hung_backend_is_avoided, "on", "on"),
    "slow_start": Key(probes.new_backend_gets_little, None, "1s", backends="b"),
    "ring_size": Key(probes.only_one_serves, 1, 1031, awaits="any"),
    "return": Key(probes.replies_skip_the_entry, "dsr", "dsr"),
    "syn_cookies": Key(probes.node_answers_syns, 2, 500, backends="b"),
    "forward": Key(probes.b_is_reached_that_way),
    "check": Key(probes.sick_server_is_avoided, STRICT_CHECK, MILD_CHECK),
    "sources": Key(probes.source_is_listed),
    "gue_port": Key(probes.tunnel_has_the_port, probes.GUE_PORT, probes.GUE_PORT),
    "port_reuse": Key(probes.closed_ports_rest, False, False, backends="b"),
    "udp_one_reply": Key(probes.answered_port_is_reused, True, True, backends="b"),
    "udp_no_reply": Key(probes.reply_is_dropped, True, True),
    "udp_per_datagram": Key(probes.one_flow_reaches_both, True, True),
    "on_down": Key(probes.sick_servers_connection_is_reset, "reset", "reset", spans=True),
    "hairpin": Key(probes.neighbour_is_seen, False, False),
    "proxy_protocol": Key(probes.header_names_the_client, True, True),
    "retries": Key(probes.refusal_reaches_a_client, 0, 3),
    "log": Key(probes.reset_connection_is_logged, "all", "all"),
    "timeouts": Key(probes.idle_connections_stop_counting, {"tcp": "3s"}, {"tcp": "1h", "udp": "10m"}, backends="b", spans=True),
    "constraints": Key(probes.excluded_node_does_not_forward, ["node.role==manager"], ["node.role==manager"], backends="b"),
    "port.published": Key(probes.range_answers),
    "port.target": Key(probes.a_is_reached_at_the_target),
    "port.protocol": Key(probes.answers_by_udp),
    "server.address": Key(probes.b_serves),
    "server.name": Key(probes.b_serves, awaits="any"),
    "server.port": Key(probes.b_is_reached_at_its_port),
    "server.weight": Key(probes.a_gets_little, 20, 2),
    "server.state": Key(probes.only_a_serves, "drain", "drain", awaits="any"),
    "server.backup": Key(probes.b_stands_in, True, True, awaits="any"),
    "server.forward": Key(probes.b_is_reached_that_way),
    "server.check": Key(probes.sick_server_is_avoided, STRICT_CHECK, MILD_CHECK),
    "server.max_connections": Key(probes.b_is_limited, probes.LIMIT, 1000, spans=True),
}
REQUIRED = ("name", "ports", "backends", "server.address")  # every row has them
COMPANIONS = tuple(key for key in KEYS if "=" not in key)


def word_of(key):
    """As the file spells it."""
    if key == "server.name":
        return "address"
    return key.rpartition(".")[2].partition("=")[0]
