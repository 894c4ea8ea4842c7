# SPDX-License-Identifier: BSD-2-Clause
"""
Images of one node, by the library in agent/image (fairlead-run drives it): archives, good and bad, and a real
registry.

    host1: fairlead-run, its state in /var/lib/fairlead; docker-registry on its loopback, port 5000
"""
import gzip
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from lab import image, wait_for  # noqa: E402
from lab.image import entry  # noqa: E402
from node import Node  # noqa: E402
import registries  # noqa: E402

REGISTRY = "127.0.0.1:5000"
REGISTRY_CONFIG = """version: 0.1
storage: {{filesystem: {{rootdirectory: {folder}}}}}
http: {{addr: "127.0.0.1:5000"}}
log: {{level: error}}
"""


class Images(Node):
    def names(self):
        return sorted(name for found in self.fl("images")[0] for name in found["RepoTags"] or [])

    def blobs(self):
        return sorted(path.name for path in (self.state / "images/blobs/sha256").iterdir())

    def snapshot(self):
        """All that the store holds."""
        return self.names(), self.blobs(), sorted(path.name for path in (self.state / "images/layers").iterdir()), \
            list((self.state / "images/tmp").iterdir())

    def make(self, *layers, name="test:1", pack=False, **run):
        path = self.images / "test.tar"
        tars = [image.layer(entries) for entries in layers]
        image.save(path, [([name], image.config(tars, **run), tars)], pack)
        return path

    def load(self, *layers, **options):
        self.addCleanup(self.host.run, [*self.program, "rmi", "test:1", "force"], check=False)
        return self.fl("load", self.make(*layers, **options))[-1]

    def refused(self, path, says):
        """The archive is refused with these words, and nothing of it stays."""
        before = self.snapshot()
        self.assertIn(says, self.fails("load", path))
        self.assertEqual(self.snapshot(), before)

    # -- archives ------------------------------------------------------------------------------
    def test_save_archives(self):
        for pack in (False, True):
            with self.subTest(pack=pack):
                self.assertEqual(self.load(image.busybox_entries(), [entry("extra", "2")], pack=pack,
                                           Cmd=["cat", "/extra"]), ["Loaded image: test:1"])
                self.assertEqual(self.output(image="test:1"), "2")
                self.host.run([*self.program, "rmi", "test:1", "force"], check=False)

    def test_whole_archive_packed(self):
        path = self.make([entry("x", "1")])
        packed = self.images / "test.tar.gz"
        packed.write_bytes(gzip.compress(path.read_bytes()))
        self.addCleanup(self.fl, "rmi", "test:1")
        self.assertEqual(self.fl("load", packed)[-1], ["Loaded image: test:1"])

    def test_layout(self):
        path, tar = self.images / "layout.tar", image.layer(image.busybox_entries())
        image.layout(path, "fromlayout:7", image.config([tar], Cmd=["echo", "layout"]), [tar])
        self.assertEqual(self.fl("load", path)[-1], ["Loaded image: fromlayout:7"])
        self.assertEqual(self.output(image="fromlayout:7"), "layout")

    def test_inspect(self):
        found = self.fl("inspect", "web:1")[0]
        self.assertEqual(found["RepoTags"], ["web:1"])
        self.assertEqual(found["Config"]["Env"], ["PATH=/bin"])
        self.assertEqual(found["RootFS"]["Type"], "layers")
        self.assertEqual(found["Created"], "2026-11-21T07:02:13.683298509Z")
        for name in (found["Id"], found["Id"][7:19], "docker.io/library/web:1", "library/web:1"):
            self.assertEqual(self.fl("inspect", name)[0]["Id"], found["Id"])
        self.assertIn("No such image: absent", self.fails("inspect", "absent"))
        self.assertIn("No such image: nosuch:1",
                      self.fails("run", json.dumps({"id": "noimage", "image": "nosuch:1"})))

    # -- layers --------------------------------------------------------------------------------
    def test_whiteouts(self):
        self.load([*image.busybox_entries(), entry("d"), entry("d/old", "1"), entry("d/keep", "1"),
                   entry("o"), entry("o/old", "1"), entry("file", "1")],
                  [entry("d/.wh.old", ""), entry("o/.wh..wh..opq", ""), entry("o/new", "2"),
                   entry(".wh.file", ""), entry("file"), entry("file/inside", "2")],
                  [entry("d/top", "3")])
        self.assertEqual(self.output("sh", "-c", "cd /; ls d o file", image="test:1").split(),
                         "d: keep top file: inside o: new".split())

    def test_folder_removed_and_filled_again(self):
        """By a layer that has no entry for the folder itself: what was in it is gone, what is new is there."""
        self.load([*image.busybox_entries(), entry("d"), entry("d/in"), entry("d/in/old", "1")],
                  [entry(".wh.d", ""), entry("d/in/new", "2")], [entry("d/in/.wh.new", ""), entry("d/in/top", "3")],
                  [entry("d/.wh.in", ""), entry("d/in/deep/last", "4")])
        self.assertEqual(self.output("find", "/d", image="test:1").split(), ["/d", "/d/in", "/d/in/deep", "/d/in/deep/last"])

    def test_whiteouts_of_nothing(self):
        """Those inside a folder that hides all, and of names that no layer below has: nobody sees them."""
        self.load([*image.busybox_entries(), entry("o"), entry("o/old", "1"), entry("first"), entry("first/.wh.x", "")],
                  [entry("o/.wh.old", ""), entry("o/.wh..wh..opq", ""), entry("o/.wh.gone", ""), entry("o/new", "2"),
                   entry("own"), entry("own/.wh.absent", ""), entry("own/file", "2"), entry(".wh.never", "")])
        script = "cd /; ls -A first o own; ls -A | grep never; cp -r first o own /tmp/ && touch o/more && rm -r first o own && echo done"
        self.assertEqual(self.output("sh", "-c", script, image="test:1").split(),
                         "first: o: new own: file done".split())

    def test_owners_modes_and_attributes(self):
        self.load(image.busybox_entries(), [
            entry("suid", "x", mode=0o4755, uid=5, gid=6), entry("hard", kind=tarfile.LNKTYPE, link="suid"),
            entry("pipe", kind=tarfile.FIFOTYPE)])
        said = self.output("sh", "-c", "cd /; stat -c '%a %u %g %h %Y' suid hard; test -p pipe && echo pipe",
                           image="test:1")
        self.assertEqual(said, "4755 5 6 2 1600000000\n4755 5 6 2 1600000000\npipe")

    def test_many_layers(self):
        self.load(image.busybox_entries(), *([entry(f"f{n}", str(n))] for n in range(126)))
        self.assertEqual(self.output("sh", "-c", "ls /f* | wc -l", image="test:1"), "126")

    def test_devices(self):
        """
        They are there, and open what the container's cgroup allows: null, and not 120:0 (for local use, so
        nothing is behind it: allowed, it would say "No such device"). One that is 0:0 hides no file below.
        """
        layers = ([*image.busybox_entries(), entry("below", "seen\n")],
                  [entry("own"), entry("own/null", kind=tarfile.CHRTYPE, device=(1, 3)),
                   entry("own/disk", kind=tarfile.BLKTYPE, device=(120, 0)),
                   entry("own/port", kind=tarfile.CHRTYPE, device=(120, 0)),
                   entry("below", kind=tarfile.CHRTYPE, device=(0, 0))])
        script = "cat /below; cd /own; echo x > null && stat -c '%n %F %t:%T' *; cat disk port 2>&1"
        self.assertEqual(self.load(*layers), ["Loaded image: test:1"])
        self.assertEqual(self.output("sh", "-c", script + "; true", image="test:1").splitlines(), [
            "seen", "disk block special file 78:0", "null character special file 1:3", "port character special file 78:0",
            "cat: can't open 'disk': Operation not permitted", "cat: can't open 'port': Operation not permitted"])

    def test_devices_that_cannot_be_made(self):
        """Where the kernel refuses them, as in a container: the image is there without them, and the log says so."""
        path = self.make([*image.busybox_entries(), entry("own"), entry("own/disk", kind=tarfile.BLKTYPE, device=(120, 0))])
        self.addCleanup(self.host.run, [*self.program, "rmi", "test:1", "force"], check=False)
        loaded = self.host.run(["setpriv", "--bounding-set", "-mknod", *self.program, "load", path])
        for place, said in (("progress", loaded.stdout), ("log", loaded.stderr)):
            with self.subTest(place):
                self.assertIn("device files that cannot be made here are left out: 1", said)
        self.assertEqual(self.output("ls", "-A", "/own", image="test:1"), "")

    def test_users_of_an_image_whose_passwd_is_a_device(self):
        """The agent reads that file itself: it opens no device."""
        self.load([made for made in image.busybox_entries() if made[0].name != "etc/passwd"],
                  [entry("etc/passwd", kind=tarfile.CHRTYPE, device=(120, 0))])
        self.assertIn("/etc/passwd or /etc/group: Invalid argument",
                      self.fails("run", json.dumps({"id": "device", "image": "test:1", "user": "root"})))

    def test_layers_that_are_refused(self):
        for bad, says in ((entry("../evil", "x"), "is not a path"),
                          (entry("a/../../evil", "x"), "is not a path"),
                          (entry("x", kind=tarfile.LNKTYPE, link="../../etc/passwd"), "hard link"),
                          (entry(".wh...", ""), "malformed whiteout")):
            with self.subTest(bad=bad[0].name):
                self.refused(self.make([entry("good", "1"), bad]), says)

    def test_layers_that_are_contained(self):
        outside = self.images / "outside"
        outside.mkdir(exist_ok=True)
        self.load(image.busybox_entries(), [
            entry("up", kind=tarfile.SYMTYPE, link="../../../../.."), entry("up/evil", "x"),
            entry("/abs", "x"), entry("self", kind=tarfile.SYMTYPE, link="/proc/self/root")])
        self.assertEqual(self.output("ls", "/evil", "/abs", image="test:1"), "/abs\n/evil")
        self.assertEqual(list(outside.iterdir()), [])

    def test_stranger_passwd_is_not_the_machines(self):
        """A link from the image's passwd to the machine's: read inside the image, where nothing is."""
        self.load([made for made in image.busybox_entries() if made[0].name != "etc/passwd"],
                  [entry("etc/passwd", kind=tarfile.SYMTYPE, link="/../../../../etc/shadow")])
        self.assertIn("unable to find user root",
                      self.fails("run", json.dumps({"id": "stranger", "image": "test:1", "user": "root"})))

    # -- archives that are refused -------------------------------------------------------------
    def test_diff_id_that_does_not_match(self):
        tar = image.layer([entry("x", "1")])
        description = image.config([tar])
        description["rootfs"]["diff_ids"] = ["sha256:" + "1" * 64]
        image.save(self.images / "test.tar", [(["test:1"], description, [tar])])
        self.refused(self.images / "test.tar", "and not sha256:1111")

    def test_other_archives_that_are_refused(self):
        path, tar = self.images / "test.tar", image.layer([entry("x", "1")])
        for what, says in ((lambda: image.save(path, [(["Bad Name"], image.config([tar]), [tar])]),
                            "invalid reference format"),
                           (lambda: image.save(path, [(["a:1"], b"{", [tar])]), "image config"),
                           (lambda: image.save(path, [(["a:1"], image.config([tar, tar]), [tar])]),
                            "layers length mismatch: expected 1, got 2"),
                           (lambda: path.write_bytes(b"no archive"), "archive:"),
                           (lambda: path.write_bytes(b""), "archive:"),
                           (lambda: path.write_bytes(image.layer([entry("x", "1")])), "has neither manifest.json"),
                           (lambda: path.write_bytes(image.layer([entry("manifest.json", "[")])), "is not valid JSON"),
                           (lambda: path.write_bytes(image.layer([entry(
                               "manifest.json", '[{"Config":"absent"}]')])), "which is not there"),
                           (lambda: path.write_bytes(image.layer([entry("../manifest.json", "[]")])),
                            "is not a path"),
                           (lambda: path.write_bytes(image.layer(
                               [entry("l", kind=tarfile.SYMTYPE, link="../../x")])), "leads out of it")):
            with self.subTest(says=says):
                what()
                self.refused(path, says)

    def test_truncated_archive(self):
        path = self.make(image.busybox_entries())
        whole = path.read_bytes()
        for part in (513, len(whole) // 2):
            path.write_bytes(whole[:part])
            self.refused(path, "archive:")

    def test_several_images_are_loaded_together(self):
        """Where the last one of an archive is bad, the first is not there either, and its name stays where it was."""
        self.load([entry("x", "before")])
        path, tar = self.images / "several.tar", image.layer([entry("x", "after")])
        good, bad = (["test:1", "several:1"], image.config([tar]), [tar]), (["several:2"], b"{", [tar])
        image.save(path, [good, bad])
        found = self.fl("inspect", "test:1")[0]["Id"]
        self.refused(path, "image config")
        self.assertEqual(self.fl("inspect", "test:1")[0]["Id"], found)
        image.save(path, [good, (["several:2"], *good[1:])])
        self.assertEqual(self.fl("load", path)[-1], [f"Loaded image: {name}" for name in ("test:1", "several:1", "several:2")])
        for name in ("several:1", "several:2"):
            self.fl("rmi", name)

    def platforms(self, path, *architectures, absent=()):
        """An archive whose index.json has an image for each, under one name; of `absent` ones the layers are missing."""
        files, entries = {}, []
        for architecture in architectures:
            tar = image.layer([entry("for", architecture)])
            description = {**image.config([tar], Cmd=[architecture]), "architecture": architecture}

            def collect(made):
                described = json.loads(made["index.json"])["manifests"][0]
                manifest = json.loads(made["blobs/" + described["digest"].replace(":", "/")])
                if architecture in absent:
                    del made["blobs/" + manifest["layers"][0]["digest"].replace(":", "/")]
                entries.append({**described, "platform": {"os": "linux", "architecture": architecture}})
                files.update(made)
                files["index.json"] = json.dumps({"schemaVersion": 2, "manifests": entries}).encode()
                made.clear()
                made.update(files)
            image.layout(path, "platforms:1", description, [tar], tamper=collect)
        return path

    def test_image_for_several_platforms(self):
        """Under one name in index.json: the machine's is taken, wherever it stands, and nothing is asked of the others."""
        path = self.images / "platforms.tar"
        own = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
        for order in ((own, "s390x", "riscv64"), ("s390x", "riscv64", own)):
            with self.subTest(order=order):
                self.assertEqual(self.fl("load", self.platforms(path, *order, absent=("s390x",)))[-1],
                                 ["Loaded image: platforms:1"])
                self.assertEqual(self.fl("inspect", "platforms:1")[0]["Config"]["Cmd"], [own])
                self.fl("rmi", "platforms:1")
        self.refused(self.platforms(path, "s390x", "riscv64"), f"platforms:1: no matching manifest for linux/{own}")

    # -- names and removal ---------------------------------------------------------------------
    def test_tag_and_remove(self):
        before = self.snapshot()
        self.fl("load", self.make([entry("x", "removal")]))
        self.fl("tag", "test:1", "other:2")
        self.assertIn("image is referenced in multiple repositories",
                      self.fails("rmi", self.fl("inspect", "test:1")[0]["Id"]))
        self.assertEqual(self.fl("rmi", "test:1")[0], [{"Untagged": "test:1"}])
        done = self.fl("rmi", "other:2")[0]
        self.assertEqual([list(line)[0] for line in done], ["Untagged", "Deleted", "Deleted"])
        self.assertEqual(self.snapshot(), before)

    def test_image_in_use_stays(self):
        self.load(image.busybox_entries(), [entry("used", "1")])
        container = self.run_it("sleep", "100", image="test:1", detach=True)
        self.assertIn(f"container {container['id']} is using its referenced image", self.fails("rmi", "test:1"))
        self.fl("stop", container["id"], "0")
        self.fl("rm", container["id"])
        self.fl("rmi", "test:1")

    def test_name_moves(self):
        self.load([entry("x", "1")])
        first = self.fl("inspect", "test:1")[0]["Id"]
        self.load([entry("x", "2")])
        second = self.fl("inspect", "test:1")[0]["Id"]
        self.assertNotEqual(first, second)
        self.assertEqual(self.fl("inspect", first)[0]["RepoTags"], [])
        self.fl("rmi", first)

    # -- the disk ------------------------------------------------------------------------------
    def test_leftovers_are_swept(self):
        tmp = self.state / "images/tmp"
        (tmp / "layer-half/root").mkdir(parents=True)
        (tmp / "blob-half").write_text("x")
        (self.state / "images/layers" / ("0" * 24) / "root").mkdir(parents=True)
        self.fl("images")
        self.assertEqual(list(tmp.iterdir()), [])
        self.assertFalse((self.state / "images/layers" / ("0" * 24)).exists())

    def test_damaged_index(self):
        index, kept = self.state / "images/index.json", self.images / "kept"
        shutil.copytree(self.state / "images", kept, symlinks=True, dirs_exist_ok=True)
        index.write_text('{"version":1,"images":[{"id"')
        self.assertEqual(self.fl("images"), [[]])
        self.assertTrue((self.state / "images/index.json.damaged").exists())
        self.fl("load", self.images / "web.tar")

    def test_damaged_config(self):
        self.load([entry("x", "damage")])
        found = self.fl("inspect", "test:1")[0]["Id"][7:]
        blob = self.state / "images/blobs/sha256" / found
        blob.chmod(0o600)
        blob.write_bytes(blob.read_bytes().replace(b"amd64", b"arm64"))
        self.assertNotIn("test:1", self.names())
        self.load([entry("x", "damage")])
        self.assertIn("test:1", self.names())

    def test_full_disk(self):
        """A small disk of its own: the words of the kernel, and no half image."""
        self.host.run("mkdir -p /tmp/small && mount -t tmpfs -o size=1m small /tmp/small")
        program = [*self.program, "--state", "/tmp/small"]
        shown = self.host.run([*program, "load", self.images / "web.tar"], check=False)
        self.assertEqual(shown.returncode, 1)
        self.assertIn("No space left on device", shown.stderr)
        self.assertEqual(self.host.output("ls /tmp/small/images/tmp /tmp/small/images/layers | grep -v :"), "")
        self.assertEqual(self.host.output([*program, "images"]), "[]")


class Registry(Node):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        config = cls.images / "registry.yml"
        config.write_text(REGISTRY_CONFIG.format(folder=cls.images / "registry"))
        cls.registry = cls.host.popen(["docker-registry", "serve", config], stdout=subprocess.DEVNULL,
                                       stderr=subprocess.DEVNULL)
        wait_for(lambda: cls.host.run(["curl", "-s", f"http://{REGISTRY}/v2/"], check=False).returncode == 0, 20,
                 "the registry")
        tar = image.layer([*image.busybox_entries(), entry("pulled", "pulled")])
        image.save(cls.images / "pushed.tar", [(["pushed:1"], image.config([tar], Cmd=["cat", "/pulled"]), [tar])])
        cls.host.run(["skopeo", "copy", "--insecure-policy", "--dest-tls-verify=false",
                      f"docker-archive:{cls.images / 'pushed.tar'}", f"docker://{REGISTRY}/app/web:1"])

    def test_pull_and_run(self):
        *progress, result = self.fl("pull", f"{REGISTRY}/app/web:1")
        self.assertEqual([event["status"] for event in progress if event["status"] != "Downloading"],
                         ["Pulling fs layer", "Download complete", "Pull complete"])
        self.assertTrue(result["fresh"])
        found = self.fl("inspect", f"{REGISTRY}/app/web:1")[0]
        self.assertEqual(found["RepoDigests"], [f"{REGISTRY}/app/web@{result['digest']}"])
        self.assertEqual(self.output(image=f"{REGISTRY}/app/web:1"), "pulled")
        *progress, result = self.fl("pull", f"{REGISTRY}/app/web:1")
        self.assertEqual(progress, [], "as dockerd, of an image that is there")
        self.assertFalse(result["fresh"])
        # As swarm's services have it: name, tag and digest.
        self.fl("pull", f"{REGISTRY}/app/web@{result['digest']}")
        self.assertEqual(self.fl("inspect", f"{REGISTRY}/app/web:1@{result['digest']}")[0]["Id"], found["Id"])

    def test_words_of_refusals(self):
        self.assertIn(f"manifest for {REGISTRY}/app/web:absent not found: manifest unknown: manifest unknown",
                      self.fails("pull", f"{REGISTRY}/app/web:absent"))
        self.assertIn(f"manifest for {REGISTRY}/absent:latest not found", self.fails("pull", f"{REGISTRY}/absent"))
        self.assertIn('Get "http://127.0.0.1:9/v2/x/manifests/latest"', self.fails("pull", "127.0.0.1:9/x"))
        self.assertIn("invalid reference format", self.fails("pull", "Bad Name"))

    def serve(self, answers, **options):
        return registries.serve(self, self.host, answers, **options)

    def lying(self, change, **options):
        """Answers for web:1, as change(answers, names of config and layer) has them."""
        # A layer that no other lie has: what is there already is not fetched.
        tar = image.layer([entry("x", f"lie {next(self.ids)}")])
        config = json.dumps(image.config([tar])).encode()
        names = [image.digest(config), image.digest(tar)]
        manifest = {"schemaVersion": 2, "config": {"digest": names[0], "size": len(config)},
                    "layers": [{"digest": names[1], "size": len(tar)}]}
        answers = {f"/v2/web/blobs/{names[0]}": (200, config), f"/v2/web/blobs/{names[1]}": (200, tar)}
        change(manifest, answers, *names)
        answers.setdefault("/v2/web/manifests/1", (200, json.dumps(manifest).encode()))
        return f"127.0.0.1:{self.serve(answers, **options)}/web:1"

    def test_registries_that_lie(self):
        def other_bytes(_, answers, config, layer):
            status, body = answers[f"/v2/web/blobs/{layer}"]
            answers[f"/v2/web/blobs/{layer}"] = (status, body.replace(b"lie", b"LIE"))

        def more_bytes(_, answers, config, layer):
            answers[f"/v2/web/blobs/{layer}"] = (200, answers[f"/v2/web/blobs/{layer}"][1] + b"x")

        def fewer_bytes(manifest, answers, config, layer):
            answers[f"/v2/web/blobs/{layer}"] = (200, answers[f"/v2/web/blobs/{layer}"][1][:-1])

        def huge_manifest(_, answers, *__):
            answers["/v2/web/manifests/1"] = (200, b" " * (5 << 20))

        def denied(_, answers, *__):
            answers["/v2/web/manifests/1"] = (401, b'{"errors":[{"code":"UNAUTHORIZED","message":"authentication '
                                                   b'required"}]}')

        def no_platform(_, answers, *__):
            answers["/v2/web/manifests/1"] = (200, b'{"manifests":[{"digest":"sha256:%s","size":1,"platform":'
                                                   b'{"os":"plan9","architecture":"amd64"}}]}' % (b"1" * 64))

        def to_a_file(_, answers, config, layer):
            answers[f"/v2/web/blobs/{layer}"] = (307, b"file:///etc/passwd")
        for change, says in ((other_bytes, "filesystem layer verification failed for digest sha256:"),
                             (more_bytes, "content is longer than"),
                             (fewer_bytes, "bytes where the manifest says"),
                             (huge_manifest, "larger than 4 MiB"),
                             (denied, "repository does not exist or may require 'docker login'"),
                             (no_platform, "no matching manifest for linux/"),
                             (to_a_file, 'Protocol "file" ')):  # "not supported" or "disabled", by libcurl's version
            with self.subTest(change=change.__name__):
                before = self.fl("images")
                self.assertIn(says, self.fails("pull", self.lying(change)))
                self.assertEqual(self.fl("images"), before)
                self.assertEqual(list((self.state / "images/tmp").iterdir()), [])

    def test_honest_one(self):
        """That the bed of the lies gives a good image where nothing is changed."""
        self.assertTrue(self.fl("pull", self.lying(lambda *_: None))[-1]["fresh"])

    def pull_with(self, *answers):
        """
        Pulls an image whose layer is asked for several times: each answer is made of the layer and the place where
        the request wants it to begin. Returns these places, and the layer's length.
        """
        left, asked, lengths = list(answers), [], []

        def change(_, all_answers, config, layer):
            content = all_answers[f"/v2/web/blobs/{layer}"][1]
            lengths.append(len(content))

            def give(headers):
                asked.append(int((headers["Range"] or "bytes=0-").removeprefix("bytes=").removesuffix("-")))
                return left.pop(0)(content, asked[-1])
            all_answers[f"/v2/web/blobs/{layer}"] = give
        *progress, result = self.fl("pull", self.lying(change))
        self.assertTrue(result["fresh"])
        self.assertEqual(left, [])
        self.assertEqual([event["status"] for event in progress if "Retrying" in event["status"]],
                         ["Retrying in 1 second", "Retrying in 2 seconds"][:len(answers) - 1])
        return asked, lengths[0]

    def test_layers_that_break_off(self):
        """The rest is asked for; a registry that has no parts gives all of it again."""
        def half(content, begin):
            """And the connection is closed."""
            end = begin + (len(content) - begin) // 2
            return (206 if begin else 200), content[begin:end], ("Content-Length", str(len(content) - begin))

        def rest(content, begin):
            return 206, content[begin:], ("Content-Range", f"bytes {begin}-{len(content) - 1}/{len(content)}")

        def whole(content, begin):
            return 200, content
        asked, length = self.pull_with(half, half, rest)
        self.assertEqual(asked, [0, length // 2, length // 2 + (length - length // 2) // 2])
        asked, length = self.pull_with(half, whole)
        self.assertEqual(asked, [0, length // 2])

    def test_busy_registries(self):
        """What passes is waited for."""
        def busy(status, *headers):
            return lambda content, begin: (status, b"{}", *headers)
        asked, _ = self.pull_with(busy(503), busy(429, ("Retry-After", "1")), lambda content, begin: (200, content))
        self.assertEqual(asked, [0, 0, 0])

    def test_busy_registries_that_are_asked_for_manifests(self):
        """And whoever gives tokens for them: the same."""
        asked = []

        def passing(what, *answers):
            left = list(answers)

            def give(headers):
                asked.append(what)
                return left.pop(0) if len(left) > 1 else left[0]
            return give

        def busy(manifest, answers, *_):
            wants = (401, b"{}", ("WWW-Authenticate", f'Bearer realm="http://127.0.0.1:{tokens}/token",service="reg"'))
            answers["/v2/web/manifests/1"] = passing("manifest", (503, b""), None, wants, wants,
                                                     (200, json.dumps(manifest).encode()))
        tokens = self.serve({"/token?service=reg": passing("token", (429, b"", ("Retry-After", "1")), (200, b'{"token":"t"}'))})
        self.assertTrue(self.fl("pull", self.lying(busy))[-1]["fresh"])
        self.assertEqual(asked, ["manifest", "manifest", "manifest", "token", "manifest", "token", "manifest"])

    def test_tls_without_a_certificate_to_trust(self):
        """Who need not prove who he is may still speak TLS."""
        tls = registries.certificate(self.images)
        self.assertTrue(self.fl("pull", self.lying(lambda *_: None, tls=tls))[-1]["fresh"])

    def test_quota(self):
        """A registry that has had enough of its user, and names no time: that is said at once."""
        asked = []

        def no_more(_, answers, config, layer):
            def refuse(headers):
                asked.append(layer)
                return 429, b'{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your pull rate limit"}]}'
            answers[f"/v2/web/blobs/{layer}"] = refuse
        self.assertIn("toomanyrequests: You have reached your pull rate limit", self.fails("pull", self.lying(no_more)))
        self.assertEqual(len(asked), 1)

    def all_tags(self, *pages):
        """Pulls all tags of web, whose list has these pages: (address, tags, where it goes on). The registry's name."""
        def change(manifest, answers, *_):
            for address, tags, link in pages:
                answers[f"/v2/web/tags/{address}"] = (200, json.dumps({"tags": tags}).encode(), *([("Link", link)] if link else ()))
                for tag in tags or ():
                    answers[f"/v2/web/manifests/{tag}"] = (200, json.dumps(manifest).encode())
        name = self.lying(change).removesuffix(":1")
        self.fl("pull", name, "all")
        return name

    def test_list_of_tags_with_pages(self):
        """The registry says where it goes on, and only the way there counts: other hosts are asked nothing."""
        asked = []
        other = self.serve({"/v2/web/tags/last": lambda headers: (asked.append(headers), (404, b"{}"))[1]})
        name = self.all_tags(("list", ["a"], '<list>; rel="prev", </v2/web/tags/list?page=2>; rel="next"'),
                             ("list?page=2", None, '<list?page=3>; rel="next"'),
                             ("list?page=3", ["b", "c"], f'<http://127.0.0.1:{other}/v2/web/tags/last>; rel="next"'),
                             ("last", ["d"], None))
        pulled = [tag for found in self.fl("images")[0] for tag in found["RepoTags"] or [] if tag.startswith(name)]
        self.assertEqual(sorted(pulled), [f"{name}:{tag}" for tag in "abcd"])
        self.assertEqual(asked, [])

    def test_list_of_what_is_no_tag(self):
        self.assertIn("the list contains an invalid tag", self.fails("pull", self.lying(lambda _, answers, *__: answers.update(
            {"/v2/web/tags/list": (200, b'{"tags":["a?b"]}')})).removesuffix(":1"), "all"))

    def test_registry_that_wants_tokens(self):
        """Tokens are good for two requests here: the third is refused, and asks for another one."""
        asked, uses = [], []

        def with_tokens(manifest, answers, *_):
            answers["/v2/web/manifests/1"] = (200, json.dumps(manifest).encode())
            for path, answer in list(answers.items()):
                answers[path] = lambda headers, answer=answer: guard(headers, answer)

        def guard(headers, answer):
            if headers["Authorization"] != f"Bearer t{len(asked)}" or uses.count(len(asked)) == 2:
                return (401, b'{"errors":[{"code":"UNAUTHORIZED","message":"authentication required"}]}',
                        ("WWW-Authenticate", f'Bearer realm="http://127.0.0.1:{tokens}/token",service="reg",'
                                             'scope="repository:web:pull"'))
            uses.append(len(asked))
            return answer

        def give(headers):
            asked.append(headers["Authorization"])
            return 200, json.dumps({"token": f"t{len(asked)}"}).encode()
        tokens = self.serve({"/token?service=reg&scope=repository%3Aweb%3Apull": give})
        self.assertTrue(self.fl("pull", self.lying(with_tokens))[-1]["fresh"])
        self.assertEqual((asked, uses), ([None, None], [1, 1, 2]))

    def test_digest_pins_the_manifest(self):
        port = self.serve({"/v2/web/manifests/sha256:" + "1" * 64: (200, b"{}")})
        self.assertIn("manifest verification failed for digest sha256:1111",
                      self.fails("pull", f"127.0.0.1:{port}/web@sha256:" + "1" * 64))


if __name__ == "__main__":
    unittest.main()
