#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""This build as a release's archive and image, and the text of --version. tests/nightly/fresh tries a whole release."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import artifacts
from support import wait_for
from lab.tools import BUILD, ROOT

INSTALLED = {"sbin": ("balancer/fairlead-balancer", "daemon/fairleadd"), "bin": ("cli/fairlead",),
             "libexec/fairlead": ("container/fairlead-shim", "container/fairlead-init")}


class BundlesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for place, programs in INSTALLED.items():
            (cls.folder / "usr" / place).mkdir(parents=True)
            for program in programs:
                shutil.copy(BUILD / "agent" / program, cls.folder / "usr" / place)
        subprocess.run([sys.executable, ROOT / "packaging/bundle.py", cls.folder / "usr", "1.2.3+git4", "1700000000", cls.folder], check=True)
        cls.root = artifacts.beside_busybox(cls.folder, cls.folder / "busybox")
        cls.site = cls.enterClassContext(artifacts.Site())

    def test_archive_forwards_beside_busybox(self):
        self.site.try_root(self.root)

    def test_archive_leaves_shared_folders_alone(self):
        prefix = self.folder / "local"
        (prefix / "bin").mkdir(0o750, parents=True)
        (prefix / "sbin").symlink_to("bin")
        subprocess.run(["tar", "-xzf", *self.folder.glob("*.tar.gz"), "-C", prefix, "--strip-components=1"], check=True)
        self.assertEqual(((prefix / "sbin").is_symlink(), (prefix / "bin").stat().st_mode & 0o777), (True, 0o750))
        self.assertRegex(subprocess.check_output([prefix / "sbin/fairleadd", "--version"], text=True), r"^fairleadd \d")

    def test_image_forwards_under_crun(self):
        self.site.try_image(self.folder, self.folder / "image")

    def test_the_archives_cluster_forwards(self):
        host, inside = self.site.host, artifacts.in_root(self.root)
        since = host.daemon.log_path.stat().st_size
        with open(host.daemon.log_path, "ab") as log:
            host.daemon.process = host.popen([*inside, "fairleadd", "--no-containers"], stdout=log, stderr=log)
        host.daemon.wait_line("ready", since, artifacts.START_S)
        self.assertEqual(pathlib.Path(f"/proc/{host.daemon.process.pid}/comm").read_text(), "fairleadd\n")
        host.run([*inside, "fairlead", "swarm", "init", "--advertise-addr", host.ip])
        host.run([*inside, "fairlead", "apply", "-f", "/etc/fairlead/mesh.json"])
        for port in artifacts.PORT, artifacts.NAMED_PORT:
            wait_for(lambda: artifacts.body_of(self.site.client, host.ip, port), artifacts.START_S, f"port {port} answers")


class VersionTest(unittest.TestCase):
    def test_only_a_clean_tag_goes_without_its_commit(self):
        def shell(script):
            return subprocess.check_output(["bash", "-ec", script], cwd=folder, text=True, env={"PATH": os.environ["PATH"]}).strip()

        folder = self.enterContext(tempfile.TemporaryDirectory())
        version = "packaging/version 1.2.3"
        archived = f"git archive --prefix=out/ HEAD | tar -x; out/{version}"
        commit = "git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m x; git rev-parse --short HEAD"
        if "$Format:%h$" not in (ROOT / "packaging/version").read_text():
            self.skipTest("this tree came from git archive")
        shell(f"mkdir packaging; cp '{ROOT}/packaging/version' packaging; cp '{ROOT}/.gitattributes' .")
        self.assertEqual(shell(version), "1.2.3 (commit unknown)")
        first = shell(f"git init -q -b main; git add .; {commit}; git tag v1.2.3")
        self.assertEqual([shell(version), shell(archived)], ["1.2.3"] * 2)
        self.assertEqual(shell(f"echo >> .gitattributes; {version}; git checkout -q ."), f"1.2.3 (commit {first}-dirty)")
        second = shell(commit)
        self.assertEqual([shell(version), shell(archived)], [f"1.2.3 (commit {second})"] * 2)


if __name__ == "__main__":
    unittest.main()
