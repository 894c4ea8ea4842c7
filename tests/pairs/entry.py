# SPDX-License-Identifier: BSD-2-Clause
"""Writes a service's entry of the mesh file. A probe of a server's key looks at the server b, which the file lists before a."""
from . import network, probes
from .keys import KEYS, STRICT_CHECK, word_of

IDLE_SERVERS = {"server.state": "c", "server.backup": "d"}  # as companions, these keys bring a server that must get nothing


def write(service):
    entry = {"name": service.name, "ports": _ports(service)}
    for key in KEYS:
        if "." not in key and service.has(key) and _value(service, key) is not None:
            entry[key] = _value(service, key)
    entry |= _made_values(service)
    entry["backends"] = [_backend(service, label) for label in labels(service)]
    for label, backend in zip(labels(service), entry["backends"]):
        backend |= service.changes.get(label, {})
    entry |= service.changes.get("service", {})
    if service.is_control:
        _leave_out(entry, service.row.key)
    return entry


def labels(service):
    """Of the backends that the file lists."""
    idle = [label for key, label in IDLE_SERVERS.items() if service.has(key) and key != service.row.key]
    return [*service.serving, *idle]


def _value(service, key):
    return KEYS[key].probed if key == service.row.key else KEYS[key].beside


def _other_forward(service):
    return "nat" if service.forward == "fullnat" else "fullnat"


def _made_values(service):
    key, values = service.row.key, {}
    if service.has("addresses"):
        values["addresses"] = [service.front]
    if service.has("families"):
        values["families"] = [service.family]
    if key == "families" and service.family == "ipv4":
        values["families"].append("ipv6")
    if service.has("sources"):
        values["sources"] = service.sources
    if service.has("forward"):
        values["forward"] = service.forward
    if service.has("server.forward", "servers") and key != "forward" and service.is_meant_to_work:
        values["forward"] = _other_forward(service)  # each server overrides it
    if service.has("scheduler") and not service.has("servers"):
        values["scheduler"] = "wlc"  # several nodes keep no turns
    if "=" in key:
        values[word_of(key)] = key.partition("=")[2]
    if key == "on_down" and service.has("check"):
        values["check"] = STRICT_CHECK
    return values


def _ports(service):
    first = {"published": service.ports.published}
    if service.has("port.target"):
        first["target"] = service.ports.target
    ports = [first]
    if service.has("port.protocol"):
        ports.append({**first, "protocol": "udp"})
    if service.has("port.published"):
        ports.append({"published": f"{service.ports.range_first}-{service.ports.range_last}"})
    return ports


def _bearers(service, key):
    """The backends that get a server's key."""
    probed = service.row.key
    if key == f"server.{probed}":  # it would override the service's key at b
        return "a"
    if key in ("server.name", "server.forward"):
        return network.SERVERS
    if key == probed:
        return "b"
    if key == "server.weight":
        return network.SERVERS
    return IDLE_SERVERS.get(key, "b")


def _server_value(service, key, label):
    probed = service.row.key
    if key == "server.name":
        return network.server_name(label, service.family)
    if key == "server.port":
        return service.ports.of_server
    if key == "server.forward":
        return _other_forward(service) if probed == "forward" else service.forward
    if key == "server.check" and probed not in (key, "check") and service.has("check"):
        return {"rise": 2}
    if key == "server.max_connections" and probed == "timeouts":
        return probes.LIMIT
    return _value(service, key)


def _backend(service, label):
    backend = service.kind.describe(label)
    for key in KEYS:
        is_option = key.startswith("server.") and key != "server.address"
        if is_option and service.has(key) and label in _bearers(service, key):
            backend[word_of(key)] = _server_value(service, key, label)
    return backend


def _leave_out(entry, key):
    if key == "port.published":
        del entry["ports"][-1]
    elif key == "port.protocol":  # without it the port would repeat the first
        del entry["ports"][1]
    elif key == "port.target":
        for port in entry["ports"]:
            port.pop("target", None)
    elif key == "server.name":
        del entry["backends"][0]
    elif key.startswith("server."):
        del entry["backends"][0][word_of(key)]
    else:
        entry.pop(word_of(key), None)
