#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Who may include whom: a folder uses those on the floors below it, and itself.
"""
import pathlib
import re
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(?:"([^"\n]+)"|<([^>\n]+)>)', re.MULTILINE)

# Folders of one line do not use each other. What is not named here belongs to the folder that it lies in.
FLOORS = """
    agent/daemon agent/cli
    agent/page agent/daemon/metrics agent/autoscale agent/balancer
    agent/engine/image agent/engine/container agent/engine/balancer agent/engine/status
    agent/engine/node agent/import agent/director agent/library
    agent/worker agent/static agent/show
    agent/status
    agent/metrics agent/supervisor
    agent/container agent/mesh
    agent/log agent/checks agent/resolver
    agent/oci agent/dns
    agent/image agent/network agent/command
    dataplane
    bpf
    control/engine/cluster
    control/engine
    control/dispatcher
    control/attachment control/mesh control/membership
    control/manager
    control/scheduler control/orchestrator
    control/allocator control/link
    control/store control/ca control/api
    control/json
    control/base raft/node
    raft/disk raft/transport
    lbtables control/proto raft/core raft/proto
"""
FLOOR = {folder: number for number, line in enumerate(reversed(FLOORS.split("\n"))) for folder in line.split()}

# The worker and the folders below it run on every node, so they use only these parts of control/.
BASE = {"control/base", "control/proto"}
# These stand alone, but for what is named.
ALONE = {"lbtables": (), "control/proto": (), "control/base": ("lbtables",), "bpf": ("lbtables",),
         "dataplane": ("bpf", "lbtables"), "raft/proto": (), "raft/core": (), "raft/disk": ("raft/core",),
         "raft/transport": ("raft/core", "raft/proto"), "raft/node": ("raft/core", "raft/disk", "raft/transport")}


def may_use(own, target):
    """Of two folders of FLOORS."""
    if own == target:
        return True
    if FLOOR[target] >= FLOOR[own]:
        return False
    if own in ALONE:
        return target in ALONE[own]
    if own.startswith("agent/") and FLOOR[own] <= FLOOR["agent/worker"]:
        return target in BASE or not target.startswith(("control/", "raft/"))
    return True


# What the build makes: its name tells whose it is.
GENERATED = {".skel.h": "bpf", "raft.pb-c.h": "raft/proto", ".pb-c.h": "control/proto",
             "assets.h": "agent/page"}

# lbtables stands on libc, liburcu and jemalloc; a header that is not named here is of another library.
LIBC = {f"{name}.h" for name in (
    "assert ctype errno fcntl float inttypes limits math poll pthread sched signal stdalign stdarg "
    "stdatomic stdbool stddef stdint stdio stdlib stdnoreturn string strings time unistd").split()}
LIBC_FOLDERS = {"arpa", "net", "netinet", "sys"}
URCU_AND_JEMALLOC = {"urcu", "urcu.h", "jemalloc"}


def folder_of(path):
    """The part of the house that a file (its path relative to the root) is in."""
    return next((str(folder) for folder in path.parents if str(folder) in FLOOR), path.parts[0])


def sources(root):
    for folder in sorted({name.split("/")[0] for name in FLOOR}):
        for path in sorted((root / folder).rglob("*.[ch]")):
            yield path.relative_to(root)


def target_of(name, root):
    """Whose "name" is, which is a path from the source root: a part of the house, or None if it is nowhere."""
    for ending, folder in GENERATED.items():
        if name.endswith(ending):
            return folder if name.startswith(f"{folder}/") else None
    return folder_of(pathlib.PurePath(name)) if (root / name).is_file() else None


def foreign(name):
    first = name.split("/")[0]
    if first in URCU_AND_JEMALLOC:
        return False
    return first not in LIBC_FOLDERS if "/" in name else name not in LIBC


def violations(root):
    """Lines "FILE: what is wrong"."""
    found = []
    for path in sources(root):
        own = folder_of(path)
        if own not in FLOOR:
            found.append(f"{path}: its folder is on none of the FLOORS of this test")
            continue
        for quoted, system in INCLUDE.findall((root / path).read_text(errors="replace")):
            if system:
                if own == "lbtables" and foreign(system):
                    found.append(f"{path}: <{system}> is not of libc, liburcu or jemalloc")
                continue
            target = target_of(quoted, root)
            if target is None:
                found.append(f'{path}: "{quoted}" is nowhere: paths begin at the source root')
            elif target not in FLOOR or not may_use(own, target):
                found.append(f'{path}: {own} may not use {target} ("{quoted}")')
    return found


class ArrowsTest(unittest.TestCase):
    def test_arrows_go_down(self):
        self.assertEqual(violations(ROOT), [])

    def test_it_looks_at_the_house(self):
        self.assertEqual({folder_of(path) for path in sources(ROOT)}, set(FLOOR) - {"control/proto", "raft/proto"})


class SelfTest(unittest.TestCase):
    """That it finds what it is there for."""

    GOOD = {
        "lbtables/rules/ring.h": "#include <stdint.h>\n#include <urcu/urcu-qsbr.h>\n",
        "lbtables/rules/ring.c": '#include "lbtables/rules/ring.h"\n#include <jemalloc/jemalloc.h>\n#include <sys/mman.h>\n',
        "bpf/maps.h": '#include "lbtables/rules/ring.h"\n#include <bpf/bpf_helpers.h>\n',
        "dataplane/dataplane.h": '#include "lbtables/rules/ring.h"\n',
        "dataplane/kernel/xdp.c": '#include "bpf/xdp.skel.h"\n#include "dataplane/dataplane.h"\n#include "bpf/maps.h"\n',
        "raft/core/log.h": "",
        "raft/disk/wal.h": "",
        "raft/transport/tls.h": "",
        "control/base/id.h": '#include "lbtables/rules/ring.h"\n',
        "control/store/store.h": '#include "control/base/id.h"\n#include "control/proto/task.pb-c.h"\n',
        "control/manager/manager.h": '#include "raft/core/log.h"\n#include "control/store/store.h"\n',
        "agent/worker/worker.h": '#include "dataplane/dataplane.h"\n#include "control/base/id.h"\n',
        "agent/daemon/main.c": '#include "agent/worker/worker.h"\n#include "control/manager/manager.h"\n',
    }

    def check(self, **changed):
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            for name, text in {**self.GOOD, **changed}.items():
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text(text)
            return violations(root)

    def test_good_house(self):
        self.assertEqual(self.check(), [])

    def test_arrows_up(self):
        for file, include in (
                ("lbtables/x.c", "dataplane/dataplane.h"), ("bpf/x.h", "dataplane/dataplane.h"),
                ("lbtables/x.c", "bpf/xdp.skel.h"), ("lbtables/x.c", "control/base/id.h"),
                ("raft/node/x.c", "control/base/id.h"), ("raft/disk/x.c", "lbtables/rules/ring.h"),
                ("raft/core/x.c", "raft/disk/wal.h"), ("raft/disk/x.c", "raft/transport/tls.h"),
                ("control/store/x.c", "control/manager/manager.h"), ("control/json/x.c", "control/store/store.h"),
                ("control/manager/x.c", "dataplane/dataplane.h"), ("control/engine/cluster/x.c", "agent/worker/worker.h"),
                ("agent/worker/x.c", "control/store/store.h"),
                ("agent/worker/x.c", "raft/core/log.h"), ("dataplane/x.c", "control/proto/task.pb-c.h"),
                ("dataplane/x.c", "control/base/id.h"), ("control/proto/x.h", "lbtables/rules/ring.h")):
            with self.subTest(file=file, include=include):
                found = self.check(**{file: f'  #  include "{include}"\n'})
                self.assertEqual(len(found), 1, found)
                self.assertIn(f"{file}: ", found[0])
                self.assertIn("may not use", found[0])

    def test_foreign_library_under_lbtables(self):
        for name in ("jansson.h", "bpf/libbpf.h", "openssl/evp.h", "linux/bpf.h"):
            with self.subTest(name=name):
                found = self.check(**{"lbtables/x.h": f"#include <{name}>\n"})
                self.assertEqual(len(found), 1, found)

    def test_not_from_the_source_root(self):
        for name in ("raft/absent.h", "log.h", "../raft/log.h", "xdp.skel.h"):
            with self.subTest(name=name):
                self.assertIn("is nowhere", self.check(**{"control/manager/x.c": f'#include "{name}"\n'})[0])

    def test_folder_without_a_floor(self):
        self.assertIn("FLOORS", self.check(**{"control/x.c": ""})[0])


if __name__ == "__main__":
    sys.exit(unittest.main())
