# SPDX-License-Identifier: BSD-2-Clause
"""
What the end-to-end tests share: sockets inside the lab's machines, HTTP over them, digests.

A socket belongs to the network namespace in which it was made, for ever; a thread may enter another
namespace. So the test's own process talks from any machine, without a helper program.
"""
import errno
import hashlib
import itertools
import json
import os
import pathlib
import socket
import struct
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
from lab import CommandError, Lab, Task, namespace, wait_for  # noqa: E402,F401
from lab.flows import too_many_lost  # noqa: E402
from lab.ports import give_to_kernel  # noqa: E402
from lab.tools import BUILD  # noqa: E402,F401

WEB, ECHO = 8000, 7007  # published ports
TIMEOUT_S = 20          # of a socket: much longer than any answer takes
CHUNK = 1 << 18
RESET_AT_CLOSE = (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # its port is free at once
MAY_FRAGMENT = (socket.IPPROTO_IP, 10, 5)  # IP_MTU_DISCOVER, IP_PMTUDISC_OMIT: no DF, whatever it has heard of the path
TCP_REPAIR = 19         # of tcp(7)
TRIES_MAX = 200         # connections until one falls to a given task
# A nightly step of its own sets this. Beside other labs, a test gets too little of the CPUs to hold a rate or a time.
IS_ALONE = bool(os.environ.get("FL_ALONE"))

# Each socket gets a port that no other had: a port that comes back through another node is aliased in
# the task's eyes, and chance would decide what a test sees. The kernel's own choices lie above.
OWN_PORTS = itertools.cycle(range(2000, 32768))


def start_lab(test_class, **options):
    """A lab for all tests of a class."""
    lab = Lab(**options)
    test_class.addClassCleanup(lab.close)
    for client in lab.clients:
        give_to_kernel(client)
    return lab


def network_of(where):
    """Path of the network namespace of a machine or of a task; a path stands for itself."""
    if isinstance(where, str):
        return where
    pid = where.pid if isinstance(where, Task) else where.spaces.pid
    return f"/proc/{pid}/ns/net"


def inside(where, action):
    """Runs action() in a thread inside the network of a machine or task; returns what it returns."""
    return namespace.inside(network_of(where), action)


def bind(made, address, port):
    """Where other programs choose ports from all there are, one of ours may be taken."""
    for _ in range(TRIES_MAX):
        try:
            made.bind((address, port or next(OWN_PORTS)))
            return
        except OSError as error:
            if port or error.errno != errno.EADDRINUSE:
                raise
    raise OSError(errno.EADDRINUSE, "no port is free")


def make_socket(where, kind=socket.SOCK_STREAM, port=None, address="0.0.0.0", options=()):
    """A socket of the address's family in a machine or task, bound (to a port of its own). options: of setsockopt."""
    def make():
        made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
        try:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            for option in options:
                made.setsockopt(*option)
            made.settimeout(TIMEOUT_S)
            bind(made, address, port)
        except BaseException:
            made.close()
            raise
        return made
    return inside(where, make)


def vanish(end):
    """Closes without a segment, as a reboot does."""
    end.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
    end.close()


def any_address(peer):
    """What a socket towards this peer binds to."""
    return "::" if ":" in peer else "0.0.0.0"


def connect(where, address, port=WEB, source_port=None, options=()):
    """A TCP connection from a machine."""
    made = make_socket(where, port=source_port, address=any_address(address), options=options)
    try:
        made.connect((address, port))
    except BaseException:
        made.close()
        raise
    return made


def ask_udp(where, address, payload="hello", port=ECHO, source_port=None):
    """Sends a datagram; (the words of the answer, own port)."""
    with make_socket(where, socket.SOCK_DGRAM, source_port, any_address(address)) as asking:
        asking.connect((address, port))
        return send_until_answered(asking, payload).split(" "), asking.getsockname()[1]


class Datagrams:
    """Of this file's tests: how many were answered, and how many had to be sent again."""
    answered = again = 0


def send_until_answered(asking, payload, attempts=5):
    """
    UDP may lose a packet on a busy machine; asks again then, and fails where that becomes the rule. And the first that is
    too long for the tunnel comes back as an error, by which its sender learns the path's MTU.
    """
    asking.settimeout(2)
    for attempt in range(1, attempts + 1):
        try:
            asking.send(payload.encode())
            answer = asking.recv(65535).decode()
        except OSError as error:
            if attempt == attempts or not (isinstance(error, TimeoutError) or error.errno == errno.EMSGSIZE):
                raise
            Datagrams.again += isinstance(error, TimeoutError)
            continue
        Datagrams.answered += 1
        if too_many_lost(Datagrams.again, Datagrams.answered):
            raise AssertionError(f"{Datagrams.again} datagrams were sent again, and {Datagrams.answered} answered")
        return answer
    return None


class Http:
    """HTTP/1.1 over one connection, kept alive."""

    def __init__(self, where, address, port=WEB, source_port=None, options=()):
        self.socket = connect(where, address, port, source_port, options)
        self._rest = b""

    @property
    def own(self):
        """Own end as nginx writes it."""
        return "{}:{}".format(*self.socket.getsockname())

    def get(self, path):
        return b"".join(self._request(path))

    def digest(self, path):
        """SHA-256 of what a GET returns."""
        digest = hashlib.sha256()
        for piece in self._request(path):
            digest.update(piece)
        return digest.hexdigest()

    def whoami(self):
        """(task, the client as the task sees it)"""
        return self.get("/whoami").decode().split()[:2]

    def put(self, path, file):
        size = pathlib.Path(file).stat().st_size
        self._send(f"PUT {path} HTTP/1.1\r\nHost: lab\r\nContent-Length: {size}\r\n\r\n")
        with open(file, "rb") as body:
            self.socket.sendfile(body)
        status, length = self._head()
        for _ in self._body(length):
            pass
        if status not in (201, 204):
            raise OSError(f"PUT {path}: status {status}")

    def _send(self, text):
        self.socket.sendall(text.encode())

    def _request(self, path):
        self._send(f"GET {path} HTTP/1.1\r\nHost: lab\r\n\r\n")
        status, length = self._head()
        if status != 200:
            raise OSError(f"GET {path}: status {status}")
        yield from self._body(length)

    def _receive(self):
        data = self.socket.recv(CHUNK)
        if not data:
            raise ConnectionResetError("closed in the middle of an answer")
        return data

    def _head(self):
        while b"\r\n\r\n" not in self._rest:
            self._rest += self._receive()
        head, self._rest = self._rest.split(b"\r\n\r\n", 1)
        lines = head.decode().split("\r\n")
        fields = dict(line.lower().split(": ", 1) for line in lines[1:])
        return int(lines[0].split()[1]), int(fields.get("content-length", 0))

    def _body(self, length):
        while length:
            data, self._rest = (self._rest or self._receive()), b""
            if len(data) > length:
                data, self._rest = data[:length], data[length:]
            length -= len(data)
            yield data

    def close(self):
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()


def http_to(task, where, address, port=WEB):
    """A connection that the mesh gave to this task; it takes as many as the ring's whim wants."""
    for _ in range(TRIES_MAX):
        http = Http(where, address, port)
        if http.whoami()[0] == task.name:
            return http
        http.close()
    raise AssertionError(f"{TRIES_MAX} connections to {address}, and none to {task.name}")


def file_digest(path):
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        while piece := file.read(CHUNK):
            digest.update(piece)
    return digest.hexdigest()


def ip_checksum(header):
    total = sum(struct.unpack(f"!{len(header) // 2}H", header))
    while total > 0xffff:
        total = (total & 0xffff) + (total >> 16)
    return ~total & 0xffff


def fragments(source, destination, payload, number, size=1000):
    """A UDP datagram without a checksum, in IP packets that carry `size` bytes. The kernel fills in their checksums."""
    whole = struct.pack("!HHHH", source[1], destination[1], 8 + len(payload), 0) + payload
    return [struct.pack("!BBHHHBBH4s4s", 0x45, 0, 0, number, at // 8 | (0x2000 if at + size < len(whole) else 0), 64,
                        socket.IPPROTO_UDP, 0, socket.inet_aton(source[0]), socket.inet_aton(destination[0])) +
            whole[at:at + size] for at in range(0, len(whole), size)]


def checksum_errors(lab):
    """Where segments came with a wrong checksum: {place: {counter: how many}}."""
    places = [*lab.hosts, *lab.clients, *(task for host in lab.hosts for task in host.tasks.values())]
    wrong = {place.name: {name: count for name, count in place.snmp().items()
                          if name.endswith("InCsumErrors") and count} for place in places}
    return {name: counts for name, counts in wrong.items() if counts}


def wait_peers_answer(lab):
    """A static node counts a peer that starts 3 s later as silent, and perhaps as dead, until it has read a probe's answer."""
    two_rounds = 4 * (len(lab.hosts) - 1)  # the counter has probes and replies

    def has_heard(host):
        if reasons(host)["tunnel_probe"] < two_rounds:
            return False
        nodes = json.loads(host.fairlead("status", "--json", check=False))["nodes"]
        return all(node["state"] != "unreachable" for node in nodes)
    wait_for(lambda: all(map(has_heard, lab.hosts)), 30, "the nodes know that each answers probes")


def reasons(host):
    """{why: packets}: what the host's data plane did."""
    return json.loads(host.fairlead("counters", "--json"))


def services(host):
    """{service's name: what `fairlead services` says of it}"""
    return {service["name"]: service for service in json.loads(host.fairlead("services", "--json"))}


def flows(host):
    """The connections of a host's tasks that its data plane knows."""
    return json.loads(host.fairlead("flows", "--json"))
