# SPDX-License-Identifier: BSD-2-Clause
"""
A name server with faults, by UDP and TCP. It has neither thread nor clock: its user calls work().

    zone = {"web.test": ["10.0.0.1", "fd00::1"], "www.test": Alias("web.test"), "_http._tcp.test": [Srv("web.test", 80)], "*.lan": [...]}
    server.faults["web.test"] = "servfail"      # or for ("web.test", A), or for ALL; several are joined by "+"
"""
import collections
import contextlib
import random
import selectors
import socket
import struct

A, NS, CNAME, AAAA, SRV, OPT = 1, 2, 5, 28, 33, 41
RESPONSE, AUTHORITATIVE, TRUNCATED, RECURSIVE = 0x8000, 0x400, 0x200, 0x180
CODES = {"formerr": 1, "servfail": 2, "nxdomain": 3, "notimp": 4, "refused": 5, "notauth": 9}
ALL = None
DELAYS_S = {"slow": 1, "slower": 3, "late": 6}
# With these the server gives no usable answer.
FAILURES = ("silent", "late", "formerr", "servfail", "notimp", "refused", "notauth", "badvers", "referral", "short_record", "cut_message",
            "wrong_id", "truncates+tcp_hangs", "truncates+tcp_closes", "truncates+tcp_half", "truncates+tcp_truncates")
# With these it gives the whole answer to a client that asks well. consul: 3 random records, with EDNS those that fit, and never TC.
QUIRKS = ("slow", "truncates", "consul", "consul+ignores_edns", "consul+refuses_edns", "consul+drops_edns", "stranger", "capitals",
          "no_chase")
STRANGER = "10.66.66.66"

Srv = collections.namedtuple("Srv", "target port priority weight", defaults=(1, 1))
Alias = collections.namedtuple("Alias", "target")


def pack_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label) + b"\0"


def pack_record(name, kind, data):
    return pack_name(name) + struct.pack("!HHIH", kind, 1, 0, len(data)) + data


def pack_value(value):
    """(type, data)"""
    if isinstance(value, Srv):
        return SRV, struct.pack("!HHH", value.priority, value.weight, value.port) + pack_name(value.target)
    if ":" in value:
        return AAAA, socket.inet_pton(socket.AF_INET6, value)
    return A, socket.inet_aton(value)


class Query:
    def __init__(self, message, tcp):
        labels, at = [], 12
        while message[at]:
            labels.append(message[at + 1:at + 1 + message[at]].decode())
            at += 1 + message[at]
        self.id, self.tcp = int.from_bytes(message[:2]), tcp
        self.name, self.kind = ".".join(labels).lower(), int.from_bytes(message[at + 1:at + 3])
        self.question = message[12:at + 5]
        self.edns_room = int.from_bytes(message[at + 8:at + 10])  # 0: no EDNS

    def reply(self, flags, answers=(), authority=(), upper_code=0):
        options = [struct.pack("!BHHIH", 0, OPT, 1232, upper_code << 24, 0)] if self.edns_room else []
        header = struct.pack("!6H", self.id, RESPONSE | flags, 1, len(answers), len(authority), len(options))
        return b"".join([header, self.question, *answers, *authority, *options])

    def room(self):
        """For the answer's records."""
        return (65535 if self.tcp else max(self.edns_room, 512)) - len(self.reply(0))


class NameServer:
    def __init__(self, udp, tcp, zone):
        """Takes two bound sockets."""
        self.zone, self.faults, self.asked = zone, {}, collections.Counter()
        self.delayed = []  # (when, how to send, message)
        self._random, self._sockets = random.Random(0), selectors.DefaultSelector()
        tcp.listen(1024)
        self._sockets.register(udp, selectors.EVENT_READ, self._read_datagram)
        self._sockets.register(tcp, selectors.EVENT_READ, self._accept)

    def close(self):
        for key in self._sockets.get_map().values():
            key.fileobj.close()
        self._sockets.close()

    def work(self, now):
        """Does not block. True if anything came or went."""
        is_busy = False
        while ready := self._sockets.select(0):
            is_busy = True
            for key, _ in ready:
                key.data(key.fileobj, now)
        due = [reply for reply in self.delayed if reply[0] <= now]
        self.delayed = [reply for reply in self.delayed if reply[0] > now]
        for _, send, message in due:
            with contextlib.suppress(OSError):
                send(message)
        return is_busy or bool(due)

    def _accept(self, listener, _):
        self._sockets.register(listener.accept()[0], selectors.EVENT_READ, self._read_stream)

    def _read_datagram(self, udp, now):
        message, peer = udp.recvfrom(4096)
        self._serve(Query(message, False), lambda reply: udp.sendto(reply, peer), now)

    def _read_stream(self, stream, now):
        message = b""
        with contextlib.suppress(OSError):
            message = stream.recv(4096)
        query = Query(message[2:], True) if message else None
        if not query or "tcp_closes" in self._faults_of(query):
            self._sockets.unregister(stream)
            stream.close()
        elif "tcp_hangs" not in self._faults_of(query):
            end = -5 if "tcp_half" in self._faults_of(query) else None
            self._serve(query, lambda reply: stream.sendall(len(reply).to_bytes(2) + reply[:end]), now)

    def _faults_of(self, query):
        return {fault for key in (ALL, query.name, (query.name, query.kind)) for fault in self.faults.get(key, "").split("+")}

    def _serve(self, query, send, now):
        faults = self._faults_of(query)
        self.asked[query.name] += 1
        if "silent" in faults or ("drops_edns" in faults and query.edns_room):
            return
        reply = self._refusal(query, faults) or self._answer(query, faults)
        self.delayed.append((now + max(DELAYS_S.get(fault, 0) for fault in faults), send, reply))

    @staticmethod
    def _refusal(query, faults):
        if "refuses_edns" in faults and query.edns_room:
            query.edns_room = 0
            return query.reply(CODES["formerr"])
        if codes := faults & CODES.keys():
            return query.reply(RECURSIVE | CODES[min(codes)])
        if "badvers" in faults:
            query.edns_room = 512
            return query.reply(RECURSIVE, upper_code=1)
        if "referral" in faults:
            return query.reply(0, authority=[pack_record("", NS, pack_name("root.test"))])
        if "short_record" in faults:
            return query.reply(RECURSIVE, [pack_record(query.name, query.kind, b"\x0a\x42\x42")])
        if "cut_message" in faults:
            return query.reply(RECURSIVE, [pack_record(query.name, *pack_value(STRANGER))])[:-1]
        if "wrong_id" in faults:
            query.id ^= 1
            return query.reply(RECURSIVE, [pack_record(query.name, *pack_value(STRANGER))])
        if ("tcp_truncates" if query.tcp else "truncates") in faults:
            return query.reply(RECURSIVE | TRUNCATED)
        return None

    def _find(self, name):
        labels = name.split(".")
        for key in name, *(".".join(["*", *labels[i:]]) for i in range(1, len(labels))):
            if (found := self.zone.get(key)) is not None:
                return found
        return None

    def _answer(self, query, faults):
        spell = str.upper if "capitals" in faults else str
        name, records = query.name, []
        if "ignores_edns" in faults:
            query.edns_room = 0
        while isinstance(found := self._find(name), Alias):
            records.append(pack_record(spell(name), CNAME, pack_name(found.target)))
            if "no_chase" in faults or len(records) > 8:
                return query.reply(AUTHORITATIVE, records)
            name = found.target
        if found is None:
            return query.reply(RECURSIVE | CODES["nxdomain"], records)
        own = [pack_record(spell(name), kind, data) for kind, data in map(pack_value, found) if kind == query.kind]
        self._random.shuffle(own)
        if "consul" in faults and not query.tcp and not query.edns_room:
            own = own[:3]
        records += own
        if "stranger" in faults and own:
            records.append(pack_record("stranger.test", *pack_value(STRANGER)))
        while sum(map(len, records)) > query.room():
            if "consul" not in faults:
                return query.reply(RECURSIVE | TRUNCATED)
            records.pop()
        return query.reply(RECURSIVE, records)
