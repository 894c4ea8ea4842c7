# SPDX-License-Identifier: BSD-2-Clause
"""
Images of one node, and registries, by docker's command line client (engine.py).
"""
import base64
import gzip
import json
import pathlib
import shutil
import subprocess
import sys
import unittest
import urllib.parse

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from engine import Engine, SOCKET  # noqa: E402
from image_test import REGISTRY, REGISTRY_CONFIG  # noqa: E402
from lab import image, wait_for  # noqa: E402
from lab.image import entry  # noqa: E402
import registries  # noqa: E402


class Images(Engine):
    def make(self, name, *layers, **run):
        tars = [image.layer(entries) for entries in layers]
        image.save(self.folder / "made.tar", [([name], image.config(tars, **run), tars)])
        return self.folder / "made.tar"

    def test_load_and_list(self):
        path = self.make("a/b:7", image.busybox_entries(), [entry("x", "1")], Labels={"l": "1"})
        self.assertEqual(self.docker("load", "-i", path), "Loaded image: a/b:7")
        with open(path, "rb") as archive:
            self.assertEqual(self.docker("load", stdin=archive), "Loaded image: a/b:7")
        [shown] = self.lines("images", "a/b")
        self.assertEqual((shown["Repository"], shown["Tag"]), ("a/b", "7"))
        for filters, count in (("reference=a/*", 1), ("reference=a/b:7", 1), ("reference=a", 0), ("label=l=1", 1),
                               ("label=l=2", 0), ("dangling=true", 0)):
            with self.subTest(filters=filters):
                self.assertEqual(len(self.docker("images", "-q", "--filter", filters).split()), count)
        self.assertEqual(self.docker("image", "inspect", "-f", "{{json .RepoTags}}", "a/b:7"), '["a/b:7"]')
        self.assertEqual(self.docker("rmi", "a/b:7").splitlines()[0], "Untagged: a/b:7")

    def test_made_in_one_second(self):
        """before= and since= know the order all the same, and so does the list."""
        tar = image.layer([entry("x", "1")])
        made = [([f"moment:{n}"], {**image.config([tar]), "created": f"2026-01-02T03:04:05.{n}Z"}, [tar]) for n in (2, 30, 4)]
        image.save(self.folder / "moments.tar", made)
        self.docker("load", "-i", self.folder / "moments.tar")
        for filters, found in (((), "4 30 2"), (("before=moment:30",), "2"), (("since=moment:30",), "4"),
                               (("since=moment:2", "before=moment:4"), "30"), (("until=2026-01-02T03:04:05.35Z",), "30 2")):
            words = [word for text in ("reference=moment", *filters) for word in ("--filter", text)]
            with self.subTest(filters=filters):
                self.assertEqual(self.docker("images", "--format", "{{.Tag}}", *words).split(), found.split())
        self.docker("rmi", "moment:2", "moment:30", "moment:4")

    def test_load_what_is_no_archive(self):
        (self.folder / "odd.tar").write_bytes(b"odd" * 1_000_000)
        self.assertIn("Error response from daemon: ", self.refused("load", "-i", self.folder / "odd.tar"))
        self.docker("images")

    def test_a_large_one(self):
        """More than pipe and server hold at a time."""
        path = self.make("large:1", [entry("random", bytes(range(256)) * 100_000)])
        self.assertEqual(self.docker("load", "-i", path), "Loaded image: large:1")
        self.docker("rmi", "large:1")

    def test_load_given_up(self):
        tmp = self.state / "images/tmp"
        done = self.host.run(f"head -c 3000000 {self.make('cut:1', [entry('x', bytes(9_000_000))])} | "
                             f"timeout 1 curl -s -T - -X POST --unix-socket {SOCKET} http://x/images/load", check=False)
        self.assertNotIn("Loaded", done.stdout)
        wait_for(lambda: not list(tmp.iterdir()), 10, "an empty tmp")

    def test_tag_history_rmi(self):
        step = {"created": "2026-11-21T07:02:13Z", "created_by": "/bin/sh -c #(nop) ADD x"}
        tar = image.layer([entry("x", "12345")])
        config = {**image.config([tar]), "history": [step, {**step, "created_by": "CMD", "empty_layer": True}]}
        image.save(self.folder / "steps.tar", [(["steps:1"], config, [tar])])
        self.docker("load", "-i", self.folder / "steps.tar")
        shown = self.lines("history", "--no-trunc", "steps:1")
        self.assertEqual([(line["CreatedBy"], line["Size"]) for line in shown],
                         [("CMD", "0B"), ("/bin/sh -c #(nop) ADD x", "5B")])
        self.docker("tag", "steps:1", "other/name:2")
        found = self.docker("images", "-q", "--no-trunc", "steps")
        self.assertEqual(self.docker("images", "-q", "--no-trunc", "other/name"), found)
        self.assertIn("must be forced", self.refused("rmi", found))
        self.assertEqual(self.docker("rmi", "steps:1"), "Untagged: steps:1")
        self.assertIn(f"Deleted: {found}", self.docker("rmi", "other/name:2"))
        self.assertIn("No such image: steps:1", self.refused("rmi", "steps:1"))
        self.assertIn("invalid reference format", self.refused("tag", "web:1", "x:-y"))

    def test_in_use(self):
        container = self.run_it("sleep", "100")
        self.assertIn("container", self.refused("rmi", "web:1"))
        self.docker("image", "prune", "-af")
        self.assertEqual(self.docker("ps", "-q", "--no-trunc"), container)
        self.assertEqual(len(self.lines("images", "web")), 1)

    def test_layers_of_others_stay(self):
        tars = [image.layer([entry(name, "1234")]) for name in ("shared", "own")]
        for name, layers in (("one:1", tars[:1]), ("two:1", tars)):
            image.save(self.folder / "x.tar", [([name], image.config(layers), layers)])
            self.docker("load", "-i", self.folder / "x.tar")
        said = self.docker("rmi", "two:1").splitlines()
        self.assertEqual([line.split()[0] for line in said], ["Untagged:", "Deleted:", "Deleted:"], "itself and one layer")
        self.assertIn("Total reclaimed space: 4B", self.docker("image", "prune", "-af", "--filter", "label!=of=image"))

    def test_prune(self):
        self.docker("load", "-i", self.make("p:1", [entry("x", "1")]))
        self.docker("load", "-i", self.make("p:1", [entry("x", "2")]))
        [old] = self.docker("images", "-q", "--no-trunc", "--filter", "dangling=true").split()
        self.assertIn(old, self.docker("image", "prune", "-f"))
        self.assertEqual(self.docker("image", "prune", "-f"), "Total reclaimed space: 0B")
        self.docker("rmi", "p:1")

    def test_import(self):
        """A tar of files becomes an image, whose containers run as the changes say."""
        path, packed = self.folder / "root.tar", self.folder / "root.tar.gz"
        path.write_bytes(image.layer([*image.busybox_entries(), entry("large", bytes(5 << 20))]))
        packed.write_bytes(gzip.compress(path.read_bytes()))
        changes = ("-c", 'CMD ["sh", "-c", "echo $A $PWD"]', "-c", "ENV A=imported", "-c", "WORKDIR /www", "-m", "by hand")
        found = self.docker("import", *changes, packed, "imported:1")
        self.assertRegex(found, "^sha256:[0-9a-f]{64}$")
        self.assertEqual(self.docker("images", "-q", "--no-trunc", "imported"), found)
        self.assertEqual(self.docker("history", "--format", "{{.Comment}}", "imported:1"), "by hand")
        container = self.run_it(image="imported:1")
        self.docker("wait", container)
        self.assertEqual(self.docker("logs", container), "imported /www")
        self.docker("rm", container)
        with open(path, "rb") as archive:
            other = self.docker("import", "--platform", "linux/s390x", "-", stdin=archive)
        self.assertEqual(self.docker("image", "inspect", "-f", "{{.Architecture}} {{.RepoTags}} {{.RootFS.Layers}}", other),
                         "s390x [] " + self.docker("image", "inspect", "-f", "{{.RootFS.Layers}}", "imported:1"))
        self.docker("rmi", other, "imported:1")

    def test_import_of_what_is_none(self):
        before = self.docker("images", "-aq")
        (self.folder / "odd.tar").write_bytes(b"odd" * 1_000_000)
        for words, says in (((self.folder / "odd.tar", "x:1"), "layer: "), (("http://127.0.0.1:9/x.tar", "x:1"), "fetch the file"),
                            (("-c", "RUN make", self.folder / "web.tar"), "RUN is not a valid change command"),
                            ((self.folder / "web.tar", "Bad"), "invalid reference format"),
                            (("--platform", "foobar", self.folder / "web.tar"), "unknown operating system or architecture")):
            with self.subTest(says):
                self.assertIn(says, self.refused("import", *words))
        self.assertEqual((self.docker("images", "-aq"), list((self.state / "images/tmp").iterdir())), (before, []))

    def test_load_for_a_platform(self):
        if "--platform" not in self.docker("load", "--help"):
            self.skipTest("docker load has --platform from version 28 on")
        path = self.make("one:1", [entry("x", "1")])
        self.assertIn(f"requested platform (linux/s390x) not found: an image of the archive is for linux/{image.ARCHITECTURE}",
                      self.refused("load", "--platform", "linux/s390x", "-i", path))
        self.assertEqual(self.docker("load", "--platform", f"linux/{image.ARCHITECTURE}", "-i", path), "Loaded image: one:1")
        self.docker("rmi", "one:1")

    def test_build_of_much(self):
        """The client sends all of it before it listens."""
        (self.folder / "context").mkdir()
        (self.folder / "context/Dockerfile").write_text("FROM web:1\n")
        (self.folder / "context/large").write_bytes(bytes(20 << 20))
        self.assertIn("build: not implemented by Fairlead yet", self.host.run(
            ["env", "DOCKER_BUILDKIT=0", *self.command("build", self.folder / "context")], check=False).stderr)

    def test_not_there(self):
        self.assertIn("No such image: nope", self.refused("image", "inspect", "nope"))
        self.assertIn("No such image: nope", self.refused("history", "nope"))


class Registry(Engine):
    options = ("--insecure-registry", "10.99.0.7/24", "--insecure-registry", "registry.example:5000")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        config = cls.folder / "registry.yml"
        config.write_text(REGISTRY_CONFIG.format(folder=cls.folder / "registry"))
        cls.host.popen(["docker-registry", "serve", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(lambda: cls.host.run(["curl", "-s", f"http://{REGISTRY}/v2/"], check=False).returncode == 0, 20,
                 "the registry")
        tar = image.layer([entry("pulled", "pulled")])
        image.save(cls.folder / "pushed.tar", [(["pushed:1"], image.config([tar]), [tar])])
        cls.host.run(["skopeo", "copy", "--insecure-policy", "--dest-tls-verify=false",
                      f"docker-archive:{cls.folder / 'pushed.tar'}", f"docker://{REGISTRY}/app/web:1"])

    def test_pull(self):
        said = self.docker("pull", f"{REGISTRY}/app/web:1").splitlines()
        self.assertEqual(said[0], "1: Pulling from app/web")
        self.assertRegex(said[-3], "^Digest: sha256:")
        self.assertEqual(said[-2:], [f"Status: Downloaded newer image for {REGISTRY}/app/web:1",
                                     f"{REGISTRY}/app/web:1"])
        self.assertIn(f"Status: Image is up to date for {REGISTRY}/app/web:1", self.docker("pull", f"{REGISTRY}/app/web:1"))
        self.docker("pull", f"{REGISTRY}/app/web@{said[-3].split()[1]}")
        # One that has lost its tag still has a name.
        found = self.docker("images", "-q", f"{REGISTRY}/app/web")
        self.docker("rmi", "-f", found)
        self.docker("pull", f"{REGISTRY}/app/web@{said[-3].split()[1]}")
        shown = self.api("GET", "/images/json?filters=" + urllib.parse.quote('{"dangling":["false"]}'))[1]  # new clients hide it
        self.assertIn(found, [one["Id"].removeprefix("sha256:")[:12] for one in shown])

    def test_pull_all_tags(self):
        for tag in ("1", "2"):
            self.host.run(["skopeo", "copy", "--insecure-policy", "--dest-tls-verify=false",
                           f"docker-archive:{self.folder / 'pushed.tar'}", f"docker://{REGISTRY}/all:{tag}"])
        said = self.docker("pull", "-a", f"{REGISTRY}/all").splitlines()
        self.assertEqual(sorted(line for line in said if "Pulling from" in line),
                         ["1: Pulling from all", "2: Pulling from all"])
        self.assertEqual(said[-2:], [f"Status: Downloaded newer image for {REGISTRY}/all", f"{REGISTRY}/all"])
        self.assertEqual({line["Tag"] for line in self.lines("images", f"{REGISTRY}/all")}, {"1", "2"})
        self.assertIn("Image is up to date", self.docker("pull", "-a", f"{REGISTRY}/all"))
        self.assertIn(f"repository {REGISTRY}/nope not found", self.refused("pull", "-a", f"{REGISTRY}/nope"))
        # The digest's name goes with the last tag.
        self.assertEqual(len(self.docker("rmi", f"{REGISTRY}/all:1").splitlines()), 1)
        self.assertRegex(self.docker("rmi", f"{REGISTRY}/all:2"),
                         f"^Untagged: {REGISTRY}/all:2\nUntagged: {REGISTRY}/all@sha256:[0-9a-f]{{64}}")

    def test_words_of_refusals(self):
        self.assertEqual(self.refused("pull", f"{REGISTRY}/nope:1"),
                         f"Error response from daemon: manifest for {REGISTRY}/nope:1 not found: manifest unknown: "
                         "manifest unknown")
        self.assertIn('Get "http://127.0.0.1:9/v2/', self.refused("pull", "127.0.0.1:9/x"))

    def test_digests_for_services(self):
        status, found = self.api("GET", f"/distribution/{REGISTRY}/app/web:1/json")
        self.assertEqual(status, 200, found)
        self.assertEqual(found["Platforms"], [{"architecture": image.ARCHITECTURE, "os": "linux"}])
        self.assertRegex(found["Descriptor"]["digest"], "^sha256:[0-9a-f]{64}$")
        self.assertEqual(self.api("GET", f"/distribution/{REGISTRY}/nope:1/json")[0], 404)

    def test_no_registry_is_told_soon(self):
        """Whatever hangs: the client waits for this before it makes a service."""
        unknown = "Could not resolve host|no answer in time"
        for name, words in (("web:1", "was loaded from an archive"), ("nosuch:1", unknown), ("registry.example/x", unknown),
                            (f"{self.host.black_hole()}:5000/x:1", "no answer in time")):
            with self.subTest(name=name):
                status, answer = self.api("GET", f"/distribution/{name}/json")
                self.assertIn(status, (404, 500))
                self.assertRegex(answer["message"], words)

    def test_who_pulls(self):
        """The user that docker sends reaches whoever gives tokens."""
        config = self.folder / ".docker/config.json"
        config.parent.mkdir(exist_ok=True)
        self.addCleanup(shutil.rmtree, config.parent)
        server = """
import base64, http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.path, self.headers["Authorization"], flush=True)
        self.send_response(401)
        self.send_header("Content-Length", "0")
        self.send_header("WWW-Authenticate", 'Bearer realm="http://127.0.0.1:5001/token",service="s"')
        self.end_headers()
    def log_message(self, *_): pass
server = http.server.HTTPServer(("127.0.0.1", 5001), Handler)
print("ready", flush=True)
server.serve_forever()
"""
        with self.host.popen(["python3", "-c", server], stdout=subprocess.PIPE, text=True) as registry:
            self.assertEqual(registry.stdout.readline(), "ready\n")
            basic = base64.b64encode(b"me:secret").decode()
            config.write_text(json.dumps({"auths": {"127.0.0.1:5001": {"auth": basic}}}))
            self.assertIn("pull access denied for 127.0.0.1:5001/x", self.refused("pull", "127.0.0.1:5001/x"))
            self.assertIn("unauthorized: incorrect username or password",
                          self.refused("login", "-u", "me", "-p", "secret", "127.0.0.1:5001"))
            self.assertEqual(registry.stdout.readline(), f"/v2/x/manifests/latest Basic {basic}\n")
            self.assertEqual(registry.stdout.readline(), f"/token?service=s Basic {basic}\n")
            registry.kill()

    def test_insecure_registries(self):
        """Of a network that is named: by HTTPS whoever it is, and by HTTP. Others have to prove who they are."""
        tls = registries.certificate(self.folder)
        answers, _ = registries.made("insecure")
        self.host.run("ip addr add 192.0.2.2/32 dev lo")
        for address, options, works in ((self.host.ip, {}, True), (self.host.ip, {"tls": tls}, True),
                                        ("192.0.2.2", {}, False), ("192.0.2.2", {"tls": tls}, False)):
            with self.subTest(address=address, options=options):
                name = f"{address}:{registries.serve(self, self.host, answers, address=address, **options)}/web:1"
                if works:
                    self.assertIn(f"Status: Downloaded newer image for {name}", self.docker("pull", name))
                else:
                    self.assertIn(f'Get "https://{name[:-2]}'.replace("/web", "/v2/web"), self.refused("pull", name))
        shown = json.loads(self.docker("info", "--format", "{{json .RegistryConfig}}"))
        self.assertEqual(shown["InsecureRegistryCIDRs"], ["::1/128", "127.0.0.0/8", "10.99.0.0/24"])
        self.assertEqual({name: config["Secure"] for name, config in shown["IndexConfigs"].items()},
                         {"docker.io": True, "registry.example:5000": False})

    def test_platforms(self):
        """Of an image for several, the one that is asked for."""
        answers, entries = {}, []
        for architecture in ("amd64", "s390x"):
            more, manifest = registries.made(architecture, tag=architecture, architecture=architecture)
            answers.update(more)
            entries.append({"digest": image.digest(manifest), "size": len(manifest),
                            "platform": {"os": "linux", "architecture": architecture}})
        answers["/v2/web/manifests/1"] = 200, json.dumps({"schemaVersion": 2, "manifests": entries}).encode()
        name = f"127.0.0.1:{registries.serve(self, self.host, answers)}/web"
        for words, architecture in (("linux/s390x", "s390x"), ("linux/x86_64", "amd64"), ("s390x", "s390x")):
            with self.subTest(words):
                self.assertNotIn("WARNING", self.docker("pull", "--platform", words, f"{name}:1"))
                self.assertEqual(self.docker("image", "inspect", "-f", "{{.Architecture}}", f"{name}:1"), architecture)
        self.assertIn("no matching manifest for linux/arm/v7 in the manifest list entries",
                      self.refused("pull", "--platform", "linux/arm/v7", f"{name}:1"))
        self.assertIn(f"WARNING: image with reference {name}:s390x was found but its platform (linux/s390x) does not match "
                      "the specified platform (linux/arm64)", self.docker("pull", "--platform", "linux/arm64", f"{name}:s390x"))

    def test_no_platform(self):
        """Nobody is asked: there is no such registry."""
        status, said = self.api("POST", "/images/create?fromImage=127.0.0.1:9/web&tag=1&platform=foobar")
        self.assertEqual((status, said), (400, {
            "message": '"foobar": unknown operating system or architecture: invalid argument'}))

    def test_identity_token(self):
        """What some registries give instead of a password is for whoever gives tokens, and for nobody else."""
        home, seen = self.folder / ".docker", []
        home.mkdir(exist_ok=True)
        self.addCleanup(shutil.rmtree, home)
        answers, _ = registries.made("identity")

        def guard(headers, answer):
            seen.append(headers["Authorization"])
            if seen[-1] == "Bearer access":
                return answer
            return 401, b"{}", ("WWW-Authenticate", f'Bearer realm="http://127.0.0.1:{tokens}/token",service="s&t",scope="x y"')

        def give(headers, body):
            self.assertIsNone(headers["Authorization"])
            fields = urllib.parse.parse_qs(body)
            self.assertEqual(fields, {"grant_type": ["refresh_token"], "refresh_token": ["se+cret&="], "service": ["s&t"],
                                      "scope": ["x y"], "client_id": ["fairlead"]})
            return 200, b'{"access_token":"access","expires_in":60}'
        tokens = registries.serve(self, self.host, {"POST /token": give})
        answers["/v2/"] = 200, b"{}"
        name = "127.0.0.1:" + str(registries.serve(self, self.host, {
            path: lambda headers, answer=answer: guard(headers, answer) for path, answer in answers.items()}))
        (home / "config.json").write_text(json.dumps({"auths": {name: {
            "auth": base64.b64encode(b"me:").decode(), "identitytoken": "se+cret&="}}}))
        self.assertIn("Downloaded newer image", self.docker("pull", f"{name}/web:1"))
        self.assertEqual(self.api("POST", "/auth", {"identitytoken": "se+cret&=", "serveraddress": name})[0], 200)
        self.assertEqual(set(seen), {None, "Bearer access"})

    def test_login(self):
        self.assertIn("Login Succeeded", self.docker("login", "-u", "me", "--password-stdin", REGISTRY, input="secret"))
        shutil.rmtree(self.folder / ".docker", ignore_errors=True)


if __name__ == "__main__":
    unittest.main()
