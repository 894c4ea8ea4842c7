#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Balances a TCP port over the servers in a file, follows that file, checks the servers, and serves /metrics.

Each line of the file is ADDRESS [WEIGHT]. The kernel forwards while this program is down. After a restart it continues with the
servers that it had, even if the file is missing or wrong at that moment.
"""
import argparse
import ctypes
import errno
import http.server
import pathlib
import select
import threading
from ctypes import byref, c_char_p, c_size_t, c_uint8, c_uint16, c_uint32, c_uint64, c_void_p

LIBRARY = ctypes.CDLL("libfairlead-agent.so.0")
LIBRARY.fairlead_error.restype = c_char_p
SERVICE = b"web"
SERVERS_MAX = 1024
LOG = ctypes.CFUNCTYPE(None, c_void_p, c_char_p)


# A struct may end early: the library takes the missing fields as zeros.
class Address(ctypes.Structure):
    _fields_ = [("family", c_uint32), ("bytes", c_uint8 * 16)]


class Options(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("mode", c_uint32), ("flags", c_uint32), ("uplink", c_char_p), ("pin_dir", c_char_p),
                ("run_dir", c_char_p), ("cgroup", c_char_p), ("log", LOG)]


class Port(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("published", c_uint16), ("target", c_uint16), ("protocol", c_uint32)]


class Backend(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("address", Address), ("weight", c_uint32)]


class Service(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("name", c_char_p), ("ports", ctypes.POINTER(Port)), ("port_count", c_size_t),
                ("backends", ctypes.POINTER(Backend)), ("backend_count", c_size_t), ("options", c_char_p), ("allow", c_void_p),
                ("allow_count", c_size_t), ("ring_size", c_uint32), ("forward", c_uint16), ("gue_port", c_uint16),
                ("sources", c_void_p), ("source_count", c_size_t), ("tcp_timeout_s", c_uint32), ("udp_timeout_s", c_uint32),
                ("flags", c_uint64), ("check", c_char_p)]


class Balancer:
    """One thread at a time may use the handle: hold `lock`."""

    def __init__(self, port: int, check: str) -> None:
        self.handle, self.lock = c_void_p(), threading.Lock()
        self.log = LOG(lambda _, line: print(line.decode(errors="replace"), flush=True))
        self.checked(LIBRARY.fairlead_open(byref(Options(ctypes.sizeof(Options), log=self.log)), byref(self.handle)))
        result = LIBRARY.fairlead_restore(self.handle)
        servers = [] if result == -errno.ENOENT or self.checked(result) else self.backends()
        self.call("service_set", byref(Service(ctypes.sizeof(Service), SERVICE, ctypes.pointer(Port(ctypes.sizeof(Port), port)), 1,
                                               (Backend * len(servers))(*servers), len(servers), b"scheduler=wlc", check=check.encode())))
        self.call("commit")

    def checked(self, result: int) -> int:
        if result < 0:
            raise OSError(-result, LIBRARY.fairlead_error(self.handle).decode(errors="replace"))
        return result

    def call(self, function: str, *arguments: object) -> int:
        return self.checked(getattr(LIBRARY, f"fairlead_{function}")(self.handle, *arguments))

    def backends(self) -> list[Backend]:
        found = (Backend * SERVERS_MAX)(Backend(ctypes.sizeof(Backend)))
        return list(found[:self.call("backends_get", SERVICE, found, c_size_t(SERVERS_MAX))])

    def follow(self, wanted: list[Backend]) -> None:
        try:
            addresses = {bytes(backend.address) for backend in wanted}
            for backend in self.backends():
                if bytes(backend.address) not in addresses:
                    self.call("backend_remove", SERVICE, byref(backend.address), c_uint16(0))
            for backend in wanted:
                self.call("backend_set", SERVICE, byref(backend))
            self.call("commit")
        finally:
            LIBRARY.fairlead_abort(self.handle)

    def metrics(self) -> bytes:
        text = c_char_p()
        self.call("agent_metrics", 0, byref(text))
        return text.value or b""


def parse(text: str) -> list[Backend]:
    backends = []
    for address, *rest in filter(None, (line.partition("#")[0].split() for line in text.splitlines())):
        backends.append(Backend(ctypes.sizeof(Backend), weight=int(rest[0]) if rest else 1))
        if LIBRARY.fairlead_address_parse(address.encode(), byref(backends[-1].address)) or not backends[-1].weight:
            raise ValueError(f"{address}: write an IP address, and maybe a weight from 1")
    if not backends:  # an editor empties the file before it writes it
        raise ValueError("the list is empty; add a server")
    return backends


def serve_metrics(balancer: Balancer, port: int) -> None:
    class Page(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:  # noqa: N802
            with balancer.lock:
                page = balancer.metrics()
            self.send_response_only(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(page)
    threading.Thread(target=http.server.ThreadingHTTPServer(("127.0.0.1", port), Page).serve_forever, daemon=True).start()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("servers", type=pathlib.Path)
    parser.add_argument("--check", default='{"type": "tcp"}', help="as in a mesh file")
    parser.add_argument("--metrics-port", type=int, default=9323, help="at localhost")
    arguments = parser.parse_args()
    balancer = Balancer(arguments.port, arguments.check)
    events, applied, said = balancer.call("fd"), None, ""
    serve_metrics(balancer, arguments.metrics_port)
    while True:
        try:
            with balancer.lock:
                balancer.call("work")
                text = arguments.servers.read_text(encoding="utf-8-sig")
                if text != applied:
                    balancer.follow(parse(text))
                    applied = text
                state = f"balancing over {len(balancer.backends())} servers"
        except (OSError, ValueError) as error:
            state = f"keeping the servers: {error}"
        if state != said:
            print(said := state, flush=True)
        select.select([events], [], [])


if __name__ == "__main__":
    main()
