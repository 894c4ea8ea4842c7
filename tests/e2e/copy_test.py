# SPDX-License-Identifier: BSD-2-Clause
"""
docker save and docker cp, by docker's own client: archives out of a node and into it.

    host1: engine-serve on /run/engine.sock, its state in /var/lib/fairlead
"""
import gzip
import io
import json
import pathlib
import re
import subprocess
import sys
import tarfile
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from engine import SOCKET, Engine  # noqa: E402
from lab import image  # noqa: E402
from lab.image import entry  # noqa: E402


class Save(Engine):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        below = image.layer(image.busybox_entries())
        above = image.layer([entry("data/.wh.seed", ""), entry("long/" + "name/" * 30 + "file", "deep"), entry("x", "1" * 70000)])
        again = image.layer([entry("twice", "first"), entry("twice", "second"), entry("www/.wh..wh..opq", "")])
        image.save(cls.folder / "more.tar", [(["app:1", "app:2", "other:1"], image.config([below, above]), [below, above]),
                                             (["odd:1"], image.config([below, again]), [below, again])], pack=True)
        cls.docker("load", "-i", cls.folder / "more.tar")

    def identity(self, name):
        found, = json.loads(self.docker("image", "inspect", name))
        return found["Id"], found["RootFS"]["Layers"]

    def saved(self, *names):
        """(members by name, manifest.json) of what comes on stdout."""
        data = self.host.run(self.command("save", *names), text=False).stdout
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            files = {member.name: tar.extractfile(member).read() for member in tar if member.isfile()}
        return files, json.loads(files["manifest.json"])

    def test_an_image_comes_back(self):
        """With its ID: the layers' tars are made again, byte by byte."""
        for name in ("web:1", "app:1"):
            with self.subTest(name):
                before, path = self.identity(name), self.folder / "saved.tar"
                self.docker("save", "-o", path, name)
                self.docker("rmi", name)
                self.assertIn(f"Loaded image: {name}", self.docker("load", "-i", path))
                self.assertEqual(self.identity(name), before)

    def test_archive(self):
        files, manifest = self.saved("web:1", "app", "other:1")
        self.assertEqual([sorted(found["RepoTags"]) for found in manifest], [["web:1"], ["app:1", "app:2", "other:1"]])
        self.assertEqual(json.loads(files["oci-layout"]), {"imageLayoutVersion": "1.0.0"})
        for name, data in files.items():
            if name.startswith("blobs/"):
                self.assertEqual(image.digest(data), name.removeprefix("blobs/").replace("/", ":"))
        index = json.loads(files["index.json"])["manifests"]
        self.assertEqual({found["annotations"]["io.containerd.image.name"] for found in index},
                         {f"docker.io/library/{name}" for name in ("web:1", "app:1", "app:2", "other:1")})
        for found in index:
            described = json.loads(files["blobs/" + found["digest"].replace(":", "/")])
            for part in (described["config"], *described["layers"]):
                self.assertEqual(len(files["blobs/" + part["digest"].replace(":", "/")]), part["size"])
        self.assertEqual(manifest[1]["Config"], "blobs/" + self.identity("app:1")[0].replace(":", "/"))
        by_id, = self.saved(self.identity("app:1")[0])[1]
        self.assertIsNone(by_id["RepoTags"])

    def test_layers_without_a_record(self):
        """Of an earlier release, or with a name twice: the image comes back with the same files and another ID."""
        records = list((self.state / "images/layers").glob("*/split.gz"))
        script = "find / -xdev -type f ! -name hostname -exec md5sum {} ;"
        for name, missing in (("odd:1", []), ("app:1", records)):
            with self.subTest(name):
                kept = [(path, path.read_bytes()) for path in missing]
                for path, _ in kept:
                    path.unlink()
                before = self.run_it(*script.split(), image=name)
                self.docker("wait", before)
                files, _ = self.saved(name)
                for path, data in kept:
                    path.write_bytes(data)
                manifest = json.loads(files["manifest.json"])
                manifest[0]["RepoTags"] = ["again:1"]
                image._write(self.folder / "again.tar", {**files, "manifest.json": json.dumps(manifest).encode()})
                self.docker("load", "-i", self.folder / "again.tar")
                after = self.run_it(*script.split(), image="again:1")
                self.docker("wait", after)
                self.assertNotEqual(self.identity("again:1"), self.identity(name))
                self.assertEqual(self.docker("logs", after), self.docker("logs", before))
                self.docker("rm", after)
                self.docker("rmi", "again:1")

    def test_refusals(self):
        self.assertIn("No such image: absent:latest", self.refused("save", "absent"))
        self.assertIn("No such image: absent:latest", self.refused("save", "web:1", "absent"))


class Copy(Engine):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.folder / "in").mkdir()
        (cls.folder / "in/file").write_text("from outside\n")
        (cls.folder / "in/sub").mkdir()
        (cls.folder / "in/sub/deep").write_text("deep\n")

    def container(self, *args, **options):
        return self.run_it(*(args or ("sleep", "1000")), **options)

    def inside(self, container, script):
        return self.docker("exec", container, "sh", "-c", script)

    def test_out(self):
        running = self.container("sh", "-c", "echo made > /made; ln -s made /link; ln -s /etc/../../../../etc/passwd /out; sleep 1000")
        self.inside(running, "until [ -L /out ]; do sleep 0.1; done")
        ended = self.container("sh", "-c", "echo made > /made; ln -s made /link; ln -s /etc/../../../../etc/passwd /out")
        self.docker("wait", ended)
        for container in (running, ended):
            with self.subTest(container == running):
                out = self.folder / f"out-{container[:4]}"
                out.mkdir()
                self.docker("cp", f"{container}:/made", out / "renamed")
                self.assertEqual((out / "renamed").read_text(), "made\n")
                self.docker("cp", f"{container}:/data", out)
                self.assertEqual((out / "data/seed").read_text(), "from the image\n")
                self.docker("cp", f"{container}:/etc/.", out / "etc")
                self.assertIn("web:x:1000", (out / "etc/passwd").read_text())
                self.docker("cp", f"{container}:link", out)
                self.assertEqual(str((out / "link").readlink()), "made")
                self.docker("cp", "-L", f"{container}:/out", out / "users")
                self.assertIn("web:x:1000", (out / "users").read_text(), "the container's own, not the machine's")
                self.assertRegex(self.refused("cp", f"{container}:/absent", out),  # Debian 12's client has words of its own
                                 f"Could not find the file /absent in container {container}|No such container:path: {container}:/absent")
        data = self.host.run(self.command("cp", f"{running}:/www", "-"), text=False).stdout
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            self.assertEqual(tar.getnames(), ["www", "www/index.html"])

    def test_in(self):
        running, ended = self.container(), self.container("true")
        self.docker("wait", ended)
        for container in (running, ended):
            with self.subTest(container == running):
                self.docker("cp", self.folder / "in/file", f"{container}:/tmp/")
                self.docker("cp", self.folder / "in/file", f"{container}:/tmp/other")
                self.docker("cp", self.folder / "in", f"{container}:/tmp")
                self.docker("cp", f"{self.folder}/in/.", f"{container}:/data")
                self.docker("cp", f"{container}:/tmp", self.folder / f"back-{container[:4]}")
                back = self.folder / f"back-{container[:4]}"
                self.assertEqual([(back / name).read_text() for name in ("file", "other", "in/file", "in/sub/deep")],
                                 ["from outside\n", "from outside\n", "from outside\n", "deep\n"])
        self.assertEqual(self.inside(running, "cat /tmp/in/sub/deep /data/sub/deep /data/seed"), "deep\ndeep\nfrom the image")
        self.assertIn("cannot overwrite directory",
                      self.put(running, "/tmp", [entry("in", "x")], "&noOverwriteDirNonDir=true"))
        self.assertIn("Could not find the file /absent", self.put(running, "/absent", []))
        self.assertIn("extraction point is not a directory", self.put(running, "/etc/passwd", []))

    def put(self, container, path, entries, more=""):
        """What is said of an archive that is sent."""
        archive = self.folder / "put.tar.gz"
        archive.write_bytes(gzip.compress(image.layer(entries)))
        return self.host.output(["curl", "-s", "-T", archive, "--unix-socket", SOCKET,
                                 f"http://x/containers/{container}/archive?path={path}{more}"])

    def test_nothing_leaves_the_root(self):
        container = self.container("sh", "-c", f"ln -s {self.folder} /trap; ln -s / /root-of; sleep 1000")
        self.inside(container, "until [ -L /root-of ]; do sleep 0.1; done")
        self.assertIn("Could not find the file", self.put(container, "/trap", [entry("evil", "x")]))
        self.assertIn("is not a path", self.put(container, "/tmp", [entry("../../evil", "x")]))
        self.assertEqual(self.put(container, "/tmp", [entry("up", kind=tarfile.SYMTYPE, link="../../../../.."),
                                                      entry("up/landed", "x"), entry("hard", kind=tarfile.LNKTYPE, link="up/landed")]), "")
        self.assertEqual(self.inside(container, "ls /landed /tmp/hard"), "/landed\n/tmp/hard")
        self.assertFalse(pathlib.Path("/landed").exists() or (self.folder / "evil").exists())

    def test_volumes_and_owners(self):
        (self.folder / "bound").mkdir()
        container = self.container(user="web", mounts=[
            {"type": "volume", "source": "kept", "target": "/data"},
            {"type": "bind", "source": str(self.folder / "bound"), "target": "/bound", "read_only": True}])
        self.docker("cp", self.folder / "in/file", f"{container}:/data/new")
        self.assertEqual((self.state / "volumes/kept/_data/new").read_text(), "from outside\n")
        self.assertIn("mounted volume is marked read-only", self.refused("cp", self.folder / "in/file", f"{container}:/bound/"))
        self.docker("cp", "-a", self.folder / "in/file", f"{container}:/tmp/mine")
        self.assertEqual(self.inside(container, "stat -c '%u %g' /tmp/mine"), "1000 1001")
        self.docker("cp", f"{container}:/etc/hostname", self.folder / "hostname")
        self.assertEqual((self.folder / "hostname").read_text().strip(), self.inside(container, "hostname"))

    def test_export(self):
        container = self.container("sh", "-c", "echo made > /made", mounts=[{"type": "volume", "source": "beside", "target": "/data"}])
        self.docker("wait", container)
        self.docker("cp", self.folder / "in/file", f"{container}:/data/in-the-volume")
        # After a restart of the machine nothing is mounted.
        self.host.run(["umount", f"/var/lib/fairlead/tasks/{container}/merged"])
        self.docker("export", "-o", self.folder / "export.tar", container)
        self.docker("import", self.folder / "export.tar", "flat:1")
        shown = self.run_it("sh", "-c", "cat /made; ls /data", image="flat:1", env=["PATH=/bin"])
        self.docker("wait", shown)
        self.assertEqual(self.docker("logs", shown), "made\nseed")
        self.docker("cp", f"{container}:/made", self.folder / "made")

    def test_slow_reader(self):
        """Others are answered meanwhile, and the memory does not grow with what waits."""
        container = self.container("sh", "-c", "head -c 100000000 /dev/zero > /large; sleep 1000")
        self.inside(container, "until [ $(stat -c %s /large) = 100000000 ]; do sleep 0.1; done")
        status = pathlib.Path(f"/proc/{self.server.pid}/status")

        def resident_kb():
            return int(re.search(r"VmRSS:\s+(\d+)", status.read_text())[1])
        before = resident_kb()
        reader = self.host.popen(self.command("cp", f"{container}:/large", "-"), stdout=subprocess.PIPE)
        self.assertEqual(len(reader.stdout.read(1000)), 1000)
        time.sleep(1)
        self.assertIn(container[:12], self.docker("ps"))
        self.assertLess(resident_kb() - before, 20_000)
        reader.kill()
        reader.wait()
        reader.stdout.close()
        self.docker("rm", "-f", container)


if __name__ == "__main__":
    unittest.main()
