# SPDX-License-Identifier: BSD-2-Clause
"""Finds on the client's wire the records that were sent to another connection's port. The client's kernel would drop them unseen."""
import struct
import time

from .history import Misdelivery

RECORD_BYTES = 16  # traffic/record.h
SNAP_BYTES = 14 + 40 + 60 + RECORD_BYTES
PCAP_HEADER_BYTES = 24
PACKET_HEADER = struct.Struct("=IIII")


def _frames(path):
    """With the time by the wall clock."""
    data = path.read_bytes()
    at = PCAP_HEADER_BYTES
    while at < len(data):
        seconds, microseconds, captured, _ = PACKET_HEADER.unpack_from(data, at)
        at += PACKET_HEADER.size + captured
        yield seconds + microseconds / 1e6, data[at - captured:at]


class Payloads:
    def __init__(self, client, address):
        self._tcp_at = 14 + (40 if ":" in address else 20)
        self._capture = client.capture(f"tcp and src host {address} and greater {self._tcp_at + 32 + RECORD_BYTES}", snaplen=SNAP_BYTES)

    def _records(self):
        """Only of segments with one record, because a longer one may begin anywhere. Yields time, port and connection."""
        clock_offset = time.time() - time.monotonic()
        for at, frame in _frames(self._capture.stop()):
            segment = frame[self._tcp_at:]
            payload = segment[(segment[12] >> 4) * 4:]
            if len(payload) == RECORD_BYTES:
                yield at - clock_offset, struct.unpack_from("!H", segment, 2)[0], struct.unpack_from("=I", payload)[0]

    def check(self, connections):
        """Returns how many records it has seen, and the misdeliveries."""
        by_number = {each.number: each for each in connections}
        seen, wrong = 0, []
        for at, port, number in self._records():
            seen += 1
            if by_number[number].port != port:
                wrong.append(Misdelivery(at, by_number[number]))
        return seen, wrong
