# SPDX-License-Identifier: BSD-2-Clause
"""
A program that embeds libfairlead-agent: embedder.py LIBRARY HOOK NODE [CONNECTION_LOG]. Each line of its input is a mesh file.
It answers each with a line of JSON: whether the file is in force, and what the library has said.
"""
import ctypes
import json
import select
import sys
from ctypes import byref, c_char, c_char_p, c_size_t, c_uint16, c_uint32, c_uint64, c_void_p

MODES = {"xdp": 1, "tc": 2, "in-process": 3}
LOG = ctypes.CFUNCTYPE(None, c_void_p, c_char_p)
ADDRESS_BYTES = 20


class Options(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("mode", c_uint32), ("flags", c_uint32), ("paths", c_char_p * 4), ("log", LOG),
                ("log_context", c_void_p), ("limits", c_uint64 * 3), ("addresses", c_char_p), ("address_count", c_size_t),
                ("min_flows", c_uint64), ("mac", c_char * 6), ("mtu", c_uint16), ("connection_log", c_char_p)]


class Embedder:
    def __init__(self, path, hook, node, connection_log=""):
        self.library = ctypes.CDLL(path)
        self.library.fairlead_last_error.restype = c_char_p
        self.node, self.handle, self.said = node.encode(), c_void_p(), []
        self.options = Options(ctypes.sizeof(Options), MODES[hook], log=LOG(self._log))
        if hook == "in-process":
            self._describe_link()
        elif connection_log:
            self.options.connection_log = connection_log.encode()
        if self.library.fairlead_open(byref(self.options), byref(self.handle)):
            sys.exit(self.library.fairlead_last_error().decode())

    def _describe_link(self):
        address = ctypes.create_string_buffer(ADDRESS_BYTES)
        self.library.fairlead_address_parse(b"10.99.0.1", address)
        self.options.addresses, self.options.address_count = address.raw, 1
        self.options.mac, self.options.mtu = b"\2" * 6, 1500

    def _log(self, _context, line):
        self.said.append(line.decode())
        print(line.decode(), file=sys.stderr, flush=True)

    def load(self, text):
        self.said = []
        result = self.library.fairlead_agent_stage_file(self.handle, text, c_size_t(len(text)), self.node)
        if result == 0:
            result = self.library.fairlead_commit(self.handle)
        if result < 0:
            return False, self.library.fairlead_last_error().decode()
        return True, "\n".join(self.said)

    def serve(self):
        events = self.library.fairlead_fd(self.handle)
        while True:
            readable, _, _ = select.select([sys.stdin, events], [], [])
            if events in readable and self.library.fairlead_work(self.handle) < 0:
                self._log(None, self.library.fairlead_last_error())
            if sys.stdin not in readable:
                continue
            text = sys.stdin.buffer.readline()
            if not text:
                return
            print(json.dumps(self.load(text)), flush=True)


if __name__ == "__main__":
    Embedder(*sys.argv[1:]).serve()
