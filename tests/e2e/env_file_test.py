#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Files of --env-file as editors save them: `fairlead` takes and refuses what docker's client does, in its words."""
import unittest

from swarm_support import Swarm

FILES = {
    "mark": b"\xef\xbb\xbfNAME=a\nB=b\n",
    "windows": b"\xef\xbb\xbf# a comment\r\nNAME=a b \r\n\r\n  \tINDENTED=x=y\r\nHOME\r\nNOT_THERE\r\n",
    "latin1": b"NAME=a\nB=M\xfcller\n",
    "utf16": "NAME=a\n".encode("utf-16"),
    "blanks": b"NAME = a\n",
    "export": b"export NAME=a\n",
    "nameless": b"A=1\n=x\n",
}
GOOD = {"mark": ["NAME=a", "B=b"], "windows": ["NAME=a b ", "INDENTED=x=y", "HOME=/root"]}


class EnvFileTest(Swarm):
    hosts, clients = 1, 0

    def create(self, program, name):
        """What it says, and the service's environment."""
        host = self.manager
        words = f"service create --quiet --detach --no-resolve-image --name {name} --env-file {host.folder}/{name} nginx"
        said = host.run(f"{program} {words}", check=False, env={"HOME": "/root", "PATH": "/usr/bin:/bin"})
        found = host.engine.get("/services")
        for service in found:
            self.docker("service", "rm", service["ID"])
        return (said.returncode, said.stderr,
                [service["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] for service in found])

    def test_both_clients_read_the_same(self):
        from lab import dockercli, tools
        docker = f"{dockercli.program()} -H unix:///run/fairlead/fairlead.sock"
        fairlead = tools.BUILD / "agent/cli/fairlead"
        for name, content in FILES.items():
            with self.subTest(name):
                (self.manager.folder / name).write_bytes(content)
                own = self.create(fairlead, name)
                self.assertEqual(own, self.create(docker, name))
                self.assertEqual(own[2], [GOOD[name]] if name in GOOD else [])

    def test_no_line_is_lost_in_silence(self):
        """Docker's client reads these as one comment, and as one variable."""
        from lab import tools
        for name, content in {"cr": b"# a comment\rA=1\r", "nul": b"A=1\0B=2\n"}.items():
            (self.manager.folder / name).write_bytes(content)
            code, said, created = self.create(tools.BUILD / "agent/cli/fairlead", name)
            self.assertEqual((bool(code), created), (True, []))
            self.assertIn("a NUL or a CR inside line 1", said)


if __name__ == "__main__":
    unittest.main()
