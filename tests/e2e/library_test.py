#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
libfairlead as its user gets it: installed files, pkg-config, and the examples as C and as C++.

    client1 -- switch --+-- host1, which runs examples/balancer.c, or examples/burst.c behind a tap
                        +-- web1, web2

FL_EXAMPLES=FOLDER has examples that are already built, and their library: nightly/package makes them from the packages.
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest

from support import BUILD, Http, start_lab, wait_for
from lab import manual
from lab.servers import HTTP, Farm

COMPILERS = {"c": ["gcc", "-x", "c", "-std=c11"], "c++": ["g++", "-x", "c++", "-std=c++11"]}
STRICT = ["-Wall", "-Wextra", "-pedantic", "-Werror"]
WAIT_S = 60
CONNECTIONS = 10


def run(words, **options):
    done = subprocess.run(words, text=True, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    if done.returncode:
        raise AssertionError(f"{words}: {done.stdout}")
    return done.stdout


class LibraryTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1)
        farm = Farm(cls.lab)
        cls.servers = [farm.add(name).start() for name in ("web1", "web2")]
        if "FL_EXAMPLES" in os.environ:
            cls.root = cls.libdir = pathlib.Path(os.environ["FL_EXAMPLES"])
        else:
            cls.build_examples()

    @classmethod
    def build_examples(cls):
        cls.root = cls.lab.dir / "installed"
        run(["meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--tags", "libfairlead,devel", "--destdir", cls.root])
        pc, = cls.root.rglob("fairlead.pc")
        cls.libdir = pc.parent.parent
        flags = run(["pkg-config", "--cflags", "--libs", "fairlead"],
                    env={**os.environ, "PKG_CONFIG_LIBDIR": str(pc.parent), "PKG_CONFIG_SYSROOT_DIR": str(cls.root)}).split()
        options = json.loads((pathlib.Path(BUILD) / "meson-info/intro-buildoptions.json").read_text(encoding="utf-8"))
        flags += [f"-fsanitize={one['value']}" for one in options if one["name"] == "b_sanitize" and one["value"] != "none"]
        cls.flags = flags
        for source in cls.root.rglob("share/fairlead/examples/*.c"):
            for language, compiler in COMPILERS.items():
                run([*compiler, *STRICT, source, "-o", f"{source.stem}-{language}", *flags], cwd=cls.root)

    def test_the_header_stands_alone_and_has_no_padding(self):
        """A caller need not zero padding, so a field could never be put there."""
        header, = self.root.rglob("include/fairlead.h")
        for compiler in (["gcc", "-x", "c", "-std=c99"], ["clang-19", "-x", "c", "-std=c99"], COMPILERS["c++"]):
            run([*compiler, *STRICT, "-Wpadded", "-fsyntax-only", header])

    def test_the_example_forwards(self):
        node, servers = self.lab.host(1), self.servers
        for language in COMPILERS:
            command = ["env", f"LD_LIBRARY_PATH={self.libdir}", self.root / f"balancer-{language}", str(HTTP), *(s.ip for s in servers)]
            with self.subTest(language), node.popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                    stderr=subprocess.STDOUT) as balancer:
                self.assertRegex(balancer.stdout.readline(), "^forwarding")
                flows = self.lab.client.flows(f"{node.ip}:{HTTP}", CONNECTIONS, timeout=WAIT_S, wait_ms=WAIT_S * 1000)
                self.assertEqual((flows.errors, set(flows.answers)), ({}, {"web1", "web2"}))
                said = balancer.communicate(timeout=WAIT_S)[0]
                self.assertEqual(said, "".join(f"{server.ip}: answered {CONNECTIONS // 2} connections\n" for server in servers))
                self.assertEqual(balancer.returncode, 0)

    def test_the_first_program_of_the_manual(self):
        node, program = self.lab.host(1), self.root / "first"
        source, = (block.text for block in manual.blocks("docs/embedding.md") if "int main" in block.text)
        run([*COMPILERS["c"], *STRICT, "-", "-o", program, *self.flags], input=source)
        with node.popen(["env", f"LD_LIBRARY_PATH={self.libdir}", program], text=True, stdin=subprocess.PIPE,
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as first:
            self.assertRegex(first.stdout.readline(), "^forwarding")
            flows = self.lab.client.flows(f"{node.ip}:8000", 2, timeout=WAIT_S, wait_ms=WAIT_S * 1000)
            self.assertEqual(flows.answers, {"web1": 1, "web2": 1})
            self.assertEqual((first.communicate(timeout=WAIT_S)[0], first.returncode), ("2 connections\n", 0))

    def test_the_controller_forwards_through_its_own_death(self):
        node, listed, (one, two) = self.lab.host(1), self.lab.dir / "servers", self.servers

        def start():
            process = node.popen(["env", f"LD_LIBRARY_PATH={self.libdir}", sys.executable, next(self.root.rglob("controller.py")), HTTP, listed,
                                  '--check={"type": "http", "path": "/whoami", "rise": 1, "fall": 1}'], stdout=subprocess.DEVNULL)
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
            return process

        def wait_usable(count):
            wait_for(lambda: f'usable_servers{{service="web",role="primary"}} {count}\n' in
                     node.run(["curl", "-s", "http://127.0.0.1:9323/metrics"], check=False).stdout, WAIT_S, f"{count} are usable")
        self.addCleanup(node.fairlead, "detach")
        listed.write_text(one.ip)
        controller = start()
        wait_usable(1)
        with Http(self.lab.client, node.ip, HTTP) as first:
            first.whoami()
            listed.write_text(f"{one.ip}\n{two.ip} 3\n")
            wait_usable(2)
            controller.kill()
            controller.wait()
            listed.unlink()
            start()
            wait_usable(2)
            with Http(self.lab.client, node.ip, HTTP) as second:
                self.assertEqual((first.whoami()[0], second.whoami()[0]), ("web1", "web2"))
        two.programs.stop()
        self.addCleanup(two.start)
        wait_usable(1)
        self.assertEqual(self.lab.client.flows(f"{node.ip}:{HTTP}", CONNECTIONS).answers, {"web1": CONNECTIONS})

    def test_the_packet_loop_forwards_without_privileges(self):
        node, address = self.lab.host(1), "192.0.2.2"
        node.run("set -e; ip tuntap add tap0 mode tap user 0; ip link set tap0 up; echo 1 > /proc/sys/net/ipv4/ip_forward; "
                 f"ip route add {address} dev tap0; ip neighbour add {address} lladdr 02:00:00:00:00:02 dev tap0")
        for machine in (self.lab.client, *self.servers):
            machine.run(f"ip route add {address} via {node.ip}")
        for language in COMPILERS:
            command = ["setpriv", "--inh-caps=-all", "--bounding-set=-all", "env", f"LD_LIBRARY_PATH={self.libdir}",
                       self.root / f"burst-{language}", *(server.ip for server in self.servers)]
            with self.subTest(language), node.popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                    stderr=subprocess.STDOUT) as loop:
                self.assertRegex(loop.stdout.readline(), "^forwarding")
                flows = self.lab.client.flows(f"{address}:{HTTP}", CONNECTIONS, timeout=WAIT_S, wait_ms=WAIT_S * 1000)
                self.assertEqual((flows.errors, set(flows.answers)), ({}, {"web1", "web2"}))
                self.assertEqual((loop.communicate(timeout=WAIT_S)[0], loop.returncode), ("", 0))


if __name__ == "__main__":
    unittest.main()
