# SPDX-License-Identifier: BSD-2-Clause
"""
wireguard-go in place of the kernel's WireGuard, which the lab's kernel may lack.

    fairleadd --netlink messages (wireguard.c)--> StandIn --wireguard-go's text protocol--> a tun device in the host
"""
import base64
import errno
import os
import socket
import socketserver
import struct
import subprocess
import threading

from .waiting import wait_for

FAMILY = 1023
NLMSG_ERROR, NLMSG_DONE = 2, 3
HEADER = struct.Struct("=IHHII")
# linux/wireguard.h
GET_DEVICE = 0
IFNAME, PRIVATE_KEY, PUBLIC_KEY, LISTEN_PORT, PEERS = 2, 3, 4, 6, 8
PEER_KEY, PEER_FLAGS, ENDPOINT, KEEPALIVE, HANDSHAKE, ADDRESSES = 1, 3, 4, 5, 6, 9
REMOVE_ME, IPADDR = 1, 2
IFLA_IFNAME, CTRL_ATTR_FAMILY_ID = 3, 1


def _attribute(kind, payload):
    return struct.pack("=HH", 4 + len(payload), kind) + payload + bytes(-len(payload) % 4)


def _attributes(data):
    found = {}
    while data:
        length, kind = struct.unpack_from("=HH", data)
        found[kind & 0x3fff] = data[4:length]
        data = data[(length + 3) & ~3:]
    return found


def _peer_lines(peer):
    yield f"public_key={peer[PEER_KEY].hex()}"
    if PEER_FLAGS in peer and peer[PEER_FLAGS][0] & REMOVE_ME:
        yield "remove=true"
        return
    if ENDPOINT in peer:
        yield f"endpoint={socket.inet_ntoa(peer[ENDPOINT][4:8])}:{int.from_bytes(peer[ENDPOINT][2:4], 'big')}"
        yield "replace_allowed_ips=true"
        yield f"allowed_ip={socket.inet_ntoa(_attributes(_attributes(peer[ADDRESSES])[0])[IPADDR])}/32"
    yield f"persistent_keepalive_interval={struct.unpack('=H', peer[KEEPALIVE])[0]}"


class StandIn(socketserver.ThreadingUnixStreamServer):
    """For a host's later daemons. present False: their kernel has no WireGuard."""
    socket_type, daemon_threads = socket.SOCK_SEQPACKET, True

    def __init__(self, host, present=True):
        self.host, self.present, self._processes = host, present, {}
        path = str(host.folder / "wireguard.sock")
        super().__init__(path, None)
        host.engine.environment = {"LD_PRELOAD": str(host.lab.tools / "wireguard.so"), "LAB_WIREGUARD": path}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, client_address):
        data = request.recv(4096)
        _, kind, _, sequence, _ = HEADER.unpack_from(data)

        def message(kind, payload):
            return HEADER.pack(HEADER.size + len(payload), kind, 0, sequence, 0) + payload
        try:
            answer = self._answer(kind, data[HEADER.size:])
            reply = message(kind, bytes(4) + answer) if answer else b""
            reply += message(NLMSG_DONE, bytes(4))
        except OSError as error:
            reply = message(NLMSG_ERROR, struct.pack("=i", -(error.errno or errno.EIO)) + data[:HEADER.size])
        try:
            request.send(reply)
        except BrokenPipeError:
            pass  # the daemon was killed

    def _answer(self, kind, body):
        if not self.present:
            raise OSError(errno.ENOENT, "no such family")
        if kind != FAMILY:
            if body[0]:  # CTRL_CMD_GETFAMILY; a link's message begins with AF_UNSPEC
                return _attribute(CTRL_ATTR_FAMILY_ID, struct.pack("=H", FAMILY))
            return self._create(_attributes(body[16:])[IFLA_IFNAME][:-1].decode())
        device = _attributes(body[4:])
        name = device[IFNAME][:-1].decode()
        return self._get(name) if body[0] == GET_DEVICE else self._set(name, device)

    def _socket(self, name):
        return f"/proc/{self.host.spaces.pid}/root/run/wireguard/{name}.sock"

    def _create(self, name):
        if name in self._processes:  # it ends with its device
            self._processes[name].wait(30)
        self._processes[name] = self.host.popen(["wireguard-go", "--foreground", name], stdout=subprocess.DEVNULL,
                                                stderr=subprocess.DEVNULL)
        wait_for(lambda: self._listens(name), 30, "wireguard-go listens")

    def _listens(self, name):
        try:
            return os.path.exists(self._socket(name)) and self._talk(name, ["get=1"]) is not None
        except ConnectionRefusedError:
            return False

    def _talk(self, name, lines):
        with socket.socket(socket.AF_UNIX) as control, control.makefile("r") as answers:
            control.connect(self._socket(name))
            control.sendall("\n".join([*lines, "\n"]).encode())
            *said, status = [line.strip().split("=", 1) for line in iter(answers.readline, "\n") if line or _ended()]
        if int(status[1]):
            raise OSError(abs(int(status[1])), "wireguard-go refuses")
        return said

    def _set(self, name, device):
        lines = ["set=1"]
        if PRIVATE_KEY in device:
            lines += [f"private_key={device[PRIVATE_KEY].hex()}", f"listen_port={struct.unpack('=H', device[LISTEN_PORT])[0]}"]
        if PEERS in device:
            lines += _peer_lines(_attributes(_attributes(device[PEERS])[0]))
        self._talk(name, lines)

    def _get(self, name):
        own, peers = b"", []
        for key, value in self._talk(name, ["get=1"]):
            if key == "private_key":
                public = subprocess.check_output(["wg", "pubkey"], input=base64.b64encode(bytes.fromhex(value)))
                own = _attribute(PUBLIC_KEY, base64.b64decode(public))
            elif key == "public_key":
                peers.append(_attribute(PEER_KEY, bytes.fromhex(value)))
            elif key == "last_handshake_time_sec":
                peers[-1] += _attribute(HANDSHAKE, struct.pack("=qq", int(value), 0))
            elif key == "persistent_keepalive_interval":
                peers[-1] += _attribute(KEEPALIVE, struct.pack("=H", int(value)))
            elif key == "allowed_ip":
                peers[-1] += _attribute(ADDRESSES, _attribute(0, _attribute(IPADDR, socket.inet_aton(value.split("/")[0]))))
        return own + _attribute(PEERS, b"".join(_attribute(0, peer) for peer in peers))


def _ended():
    raise OSError(errno.ENODEV, "wireguard-go has ended")
