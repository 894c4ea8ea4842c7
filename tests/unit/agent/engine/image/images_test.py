#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""docker images, load, save, tag, history, rmi, import, prune; pull and login at a registry of the test's own: images_test.py FAIRLEADD."""
import base64
import io
import json
import pathlib
import sys
import tarfile
import threading
import time
import urllib.parse

HERE = pathlib.Path(__file__).resolve()
sys.path[:0] = [str(HERE.parents[2]), str(HERE.parents[4] / "e2e")]
from box import HERE_ADDRESS, BoxTest, filters, image, main  # noqa: E402
import registries  # noqa: E402
from lab.image import entry  # noqa: E402

S390X, OWN = ('{"os":"linux","architecture":"%s"}' % name for name in ("s390x", image.ARCHITECTURE))


class ImageTest(BoxTest):
    def forget(self, name):
        self.addCleanup(self.node.ask, "DELETE", f"/images/{name}?force=1")

    def load(self, name, *contents, **more):
        """An image with one file, and a layer for each of its contents; its ID."""
        tars = [image.layer([entry("file", content)]) for content in contents or ["x"]]
        image.save(self.node.folder / "made.tar", [([name], {**image.config(tars), **more}, tars)])
        self.node.post("/images/load", (self.node.folder / "made.tar").read_bytes())
        self.forget(name)
        return self.node.get(f"/images/{name}/json")["Id"]


class ImagesTest(ImageTest):
    def tags(self, version="", **terms):
        return [tag for one in self.node.get(f"{version}/images/json?{filters(**terms)}") for tag in one["RepoTags"]]

    def test_load_says_what_it_loaded(self):
        events = self.events()
        image.busybox(self.node.folder / "other.tar", "other:2")
        self.forget("other:2")
        status, said = self.node.ask("POST", "/images/load", (self.node.folder / "other.tar").read_bytes())
        self.assertEqual((status, said), (200, {"stream": "Loaded image: other:2\n"}))
        [told] = events.until("image", "load")
        self.assertEqual(told[2], {"ID": self.node.get("/images/other:2/json")["Id"], "name": told[2]["ID"]})
        self.assertEqual(self.node.ask("POST", "/images/load", b"odd" * 1000)[0], 500)

    def test_load_for_a_platform(self):
        data = image.busybox(self.node.folder / "other.tar", "other:2").read_bytes()
        self.forget("other:2")
        target = "/images/load?platform=" + urllib.parse.quote(S390X)
        status, said = self.node.ask("POST", target, data)
        self.assertEqual(status, 500)
        self.assertIn("requested platform (linux/s390x) not found", said["message"])
        self.refuse("POST", target + "&platform=" + urllib.parse.quote(OWN), data, 400, "images are loaded for one platform at a time")
        self.refuse("POST", "/images/load?platform=linux", data, 400, 'failed to parse platform: linux is not JSON like '
                    '{"os":"linux","architecture":"amd64"}')
        self.assertEqual(self.node.ask("POST", "/images/load?platform=" + urllib.parse.quote(OWN), data)[0], 200)
        self.assertEqual(self.node.ask("POST", "/v1.47" + target, data)[0], 200)  # which did not know it

    def test_list(self):
        for number in (2, 30, 4):
            self.load(f"moment:{number}", str(number), created=f"2026-01-02T03:04:05.{number}Z", config={"Labels": {"n": str(number)}})
        for terms, found in (({"reference": ["moment"]}, "4 30 2"), ({"reference": ["mom*:3?"]}, "30"), ({"reference": ["mom"]}, ""),
                             ({"reference": ["moment:2", "moment:4"]}, "4 2"), ({"label": ["n"]}, "4 30 2"), ({"label": ["n=2"]}, "2"),
                             ({"label": ["n"], "before": ["moment:30"]}, "2"), ({"label": ["n"], "since": ["moment:30"]}, "4"),
                             ({"label": ["n"], "since": ["moment:2"], "before": ["moment:4"]}, "30"),
                             ({"label": ["n"], "until": ["2026-01-02T03:04:05.35Z"]}, "30 2"),
                             ({"label": ["n"], "dangling": ["true"]}, ""), ({"label": ["n"], "dangling": ["false"]}, "4 30 2")):
            with self.subTest(terms):
                self.assertEqual([tag.split(":")[1] for tag in self.tags(**terms)], found.split())
        self.refuse("GET", "/images/json?" + filters(odd=["1"]), None, 400, "Invalid filter 'odd'")
        for field in ("before", "since"):
            self.refuse("GET", "/images/json?" + filters(**{field: ["nope"]}), None, 404, "No such image: nope:latest")
        for terms in ({"dangling": ["odd"]}, {"until": ["soon"]}):
            self.assertEqual(self.node.ask("GET", "/images/json?" + filters(**terms))[0], 400)

    def test_list_for_each_clients_version(self):
        self.once("user", start=False)
        [found] = self.node.get("/images/json")
        self.assertEqual((found["RepoTags"], found["Containers"], found["SharedSize"]), (["web:1"], 1, -1))
        self.assertEqual(self.node.get("/v1.50/images/json")[0]["Containers"], -1)
        self.assertEqual(self.node.get("/images/json?shared-size=1")[0]["SharedSize"], 0)
        self.assertEqual(self.node.get("/v1.41/images/json?shared-size=1")[0]["SharedSize"], -1)
        self.load("dangling:1", "one")
        old = self.node.get("/images/dangling:1/json")["Id"]
        self.addCleanup(self.node.ask, "DELETE", f"/images/{old}?force=1")
        self.load("dangling:1", "two")
        terms = filters(dangling=["true"])
        self.assertEqual([(one["Id"], one["RepoTags"], one["RepoDigests"]) for one in self.node.get("/images/json?" + terms)],
                         [(old, [], [])])
        self.assertEqual([(one["RepoTags"], one["RepoDigests"]) for one in self.node.get("/v1.42/images/json?" + terms)],
                         [(["<none>:<none>"], ["<none>@<none>"])])

    def test_inspect(self):
        found = self.node.get("/images/web:1/json")
        self.assertEqual((found["RepoTags"], found["Architecture"], found["Os"], found["Config"]["Cmd"]),
                         (["web:1"], image.ARCHITECTURE, "linux", ["httpd"]))
        self.refuse("GET", "/images/nope/json", None, 404, "no such image: nope: No such image: nope:latest")
        other = "/images/web:1/json?platform=" + urllib.parse.quote(S390X)
        says = "image with reference web:1 was found but does not provide the specified platform (linux/s390x)"
        self.refuse("GET", other, None, 404, says)
        self.refuse("DELETE", "/images/web:1?platforms=" + urllib.parse.quote(S390X), None, 404, says)
        self.refuse("GET", "/images/web:1/history?platform=" + urllib.parse.quote(S390X), None, 404, says)
        self.refuse("GET", "/images/web:1/get?platform=" + urllib.parse.quote(S390X), None, 404, says)
        self.assertEqual(self.node.get("/images/web:1/json?platform=" + urllib.parse.quote(OWN))["Id"], found["Id"])
        self.assertEqual(self.node.get("/v1.48" + other)["Id"], found["Id"])  # it did not know it

    def test_history(self):
        steps = [{"created": "2026-11-21T07:02:13Z", "created_by": "ADD x"}, {"created_by": "CMD", "empty_layer": True}]
        self.load("steps:1", "12345", history=steps)
        self.assertEqual([(one["CreatedBy"], one["Size"], one["Tags"]) for one in self.node.get("/images/steps:1/history")],
                         [("CMD", 0, ["steps:1"]), ("ADD x", 5, None)])
        self.refuse("GET", "/images/nope/history", None, 404, "No such image: nope:latest")

    def test_tag_and_rmi(self):
        made = self.load("first:1")
        events = self.events()
        self.assertEqual(self.node.ask("POST", "/images/first:1/tag?repo=second&tag=2"), (201, None))
        self.assertEqual(self.node.ask("POST", "/images/first:1/tag?repo=third"), (201, None))
        self.assertEqual(sorted(self.node.get("/images/second:2/json")["RepoTags"]), ["first:1", "second:2", "third:latest"])
        for query in ("repo=x&tag=-y", ""):
            self.refuse("POST", f"/images/first:1/tag?{query}", None, 400, "invalid reference format")
        self.refuse("POST", "/images/nope/tag?repo=x", None, 404, "No such image: nope:latest")
        status, said = self.node.ask("DELETE", f"/images/{made}")
        self.assertEqual(status, 409)
        self.assertIn("must be forced", said["message"])
        for name in ("second:2", "third"):
            status, said = self.node.ask("DELETE", f"/images/{name}")
            self.assertEqual((status, [list(one) for one in said]), (200, [["Untagged"]]))
        status, said = self.node.ask("DELETE", "/images/first:1")
        self.assertEqual(said[:2], [{"Untagged": "first:1"}, {"Deleted": made}])
        told = events.until("image", "delete")
        self.assertEqual([(action, more["name"]) for _, action, more in told],
                         [("tag", "second:2"), ("tag", "third:latest"), ("untag", made), ("untag", made), ("untag", made), ("delete", made)])
        self.refuse("DELETE", "/images/first:1", None, 404, "No such image: first:1")

    def test_rmi_tells_of_the_image_and_not_of_its_layers(self):
        made = self.load("layered:1", "lowest", "middle", "top")
        events = self.events()
        self.assertEqual(len([one for one in self.node.ask("DELETE", "/images/layered:1")[1] if "Deleted" in one]), 4)
        self.load("next:1")
        self.assertEqual([action for _, action, more in events.until("image", "load") if more["ID"] == made], ["untag", "delete"])

    def test_rmi_of_one_in_use(self):
        self.once("user", start=False)
        self.assertEqual(self.node.ask("DELETE", "/images/web:1")[0], 409)
        self.assertEqual(self.tags(), ["web:1"])

    def test_prune(self):
        old = self.load("p:1", "12345", config={"Labels": {"a": "1"}})
        new = self.load("p:1", "1234567", config={"Labels": {"a": "2"}})
        self.once("user", start=False)
        events = self.events()

        def prune(**terms):
            found = self.node.post("/images/prune?" + filters(**terms), status=200)
            return [one["Deleted"] for one in found["ImagesDeleted"] if "Deleted" in one][:1], found["SpaceReclaimed"]
        self.assertEqual(prune(until=["1000000000"]), ([], 0))
        self.assertEqual(prune(label=["a=2"]), ([], 0))
        self.assertEqual(prune(**{"label!": ["a=1"]}), ([], 0))
        self.assertEqual(prune(), ([old], 5))
        told = events.until("image", "delete")
        self.assertEqual(told[-1][2], {"ID": old, "name": old})
        self.assertEqual(prune(), ([], 0))
        self.assertEqual(prune(dangling=["false"], label=["a"]), ([new], 7))
        self.assertEqual(prune(dangling=["false"]), ([], 0))  # the one in use stays
        self.assertEqual(self.tags(), ["web:1"])
        self.assertEqual([more["reclaimed"] for _, action, more in events.until("image", "delete") if action == "prune"], ["5", "0"])
        self.assertEqual(self.node.ask("POST", "/images/prune?" + filters(dangling=["odd"]))[0], 400)

    def test_save(self):
        self.load("saved:1")
        events = self.events()
        for target, names in (("/images/saved:1/get", ["saved:1"]), ("/images/get?names=saved:1&names=web:1", ["saved:1", "web:1"])):
            status, data = self.node.ask("GET", target)
            self.assertEqual(status, 200)
            with tarfile.open(fileobj=io.BytesIO(data)) as tar:
                self.assertEqual([tag for one in json.load(tar.extractfile("manifest.json")) for tag in one["RepoTags"]], names)
        told = [events.until("image", "save")[-1][2]["ID"] for _ in range(3)]
        self.assertEqual(told, [self.node.get(f"/images/{name}/json")["Id"] for name in ("saved:1", "saved:1", "web:1")])
        self.refuse("GET", "/images/nope/get", None, 404, "No such image: nope:latest")

    # -- import ----------------------------------------------------------------------------------
    def import_(self, query, content="imported"):
        return self.node.ask("POST", "/images/create?fromSrc=-&" + query, image.layer([entry("file", content)]))

    def test_import(self):
        events = self.events()
        changes = "&".join("changes=" + urllib.parse.quote(line) for line in ('CMD ["a", "b"]', "ENV A=1", "WORKDIR /w"))
        status, said = self.import_(f"repo=made&tag=3&message=by%20hand&{changes}")
        self.forget("made:3")
        found = self.node.get("/images/made:3/json")
        self.assertEqual((status, said), (200, {"status": found["Id"]}))
        self.assertEqual((found["Config"]["Cmd"], found["Config"]["Env"], found["Config"]["WorkingDir"]), (["a", "b"], ["A=1"], "/w"))
        self.assertEqual(found["Comment"], "by hand")
        self.assertEqual([step["Comment"] for step in self.node.get("/images/made:3/history")], ["by hand"])
        self.assertEqual(events.until("image", "import")[-1][2]["ID"], found["Id"])

    def test_import_without_a_name(self):
        made = self.import_("platform=linux/s390x", "nameless")[1]["status"]
        self.forget(made)
        found = self.node.get(f"/images/{made}/json")
        self.assertEqual((found["RepoTags"], found["Architecture"]), ([], "s390x"))
        self.assertEqual([step["Comment"] for step in self.node.get(f"/images/{made}/history")], ["Imported from -"])

    def test_import_refuses(self):
        for query, status, says in (
                ("repo=Bad", 400, None), ("repo=x&tag=-", 400, "invalid reference format"), ("repo=" + 5000 * "a", 400, None),
                ("repo=x@sha256:" + 64 * "a", 400, "cannot import digest reference"),
                ("platform=foobar", 400, '"foobar": unknown operating system or architecture: invalid argument'),
                ("changes=RUN%20make", 400, "RUN is not a valid change command")):
            with self.subTest(query[:50]):
                got, said = self.import_(query)
                self.assertEqual((got, said["message"]), (status, says or said["message"]))
        self.refuse("POST", "/images/create?fromSrc=http://x/y.tar", b"", 501, "image import from a URL: not implemented by Fairlead yet; "
                    "fetch the file, and import that")


class RegistryTest(ImageTest):
    flags = ("--insecure-registry", "10.9.0.0/24")

    def serve(self, answers):
        """HOST:PORT of a registry with them."""
        server = registries.Server((HERE_ADDRESS, 0), registries.Handler)
        server.answers = {"/v2/": (200, b"{}"), **answers}
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(lambda: (server.shutdown(), server.server_close()))
        return f"{HERE_ADDRESS}:{server.server_port}"

    def pull(self, query, **credentials):
        """(status, the lines)"""
        header = base64.urlsafe_b64encode(json.dumps(credentials).encode()).rstrip(b"=")
        status, said = self.node.ask("POST", f"/images/create?{query}", headers={"X-Registry-Auth": header})
        return status, [json.loads(line) for line in said.splitlines()] if isinstance(said, bytes) else said

    def test_pull(self):
        answers, manifest = registries.made("pulled")
        host = self.serve(answers)
        self.forget(f"{host}/web:1")
        events = self.events()
        status, said = self.pull(f"fromImage={host}/web&tag=1")
        self.assertEqual((status, said[0]), (200, {"status": "Pulling from web", "id": "1"}))
        self.assertEqual(said[-2:], [{"status": f"Digest: {image.digest(manifest)}"},
                                     {"status": f"Status: Downloaded newer image for {host}/web:1"}])
        self.assertTrue(all("progressDetail" in line for line in said[1:-2]))
        [told] = events.until("image", "pull")
        self.assertEqual((told[2]["ID"], told[2]["name"]), (f"{host}/web:1", f"{host}/web"))
        self.assertEqual(self.pull(f"fromImage={host}/web:1")[1][-1], {"status": f"Status: Image is up to date for {host}/web:1"})
        by_digest = f"{host}/web@{image.digest(manifest)}"
        self.assertEqual(self.pull(f"fromImage={host}/web&tag={image.digest(manifest)}")[1][-1]["status"][-len(by_digest):], by_digest)

    def test_pull_for_another_platform(self):
        host = self.serve(registries.made("one")[0])
        self.forget(f"{host}/web:1")
        said = self.pull(f"fromImage={host}/web&tag=1&platform=linux/s390x")[1]
        self.assertEqual(said[-2]["status"], f"WARNING: image with reference {host}/web:1 was found but its platform (linux/{image.ARCHITECTURE}) "
                         "does not match the specified platform (linux/s390x)")
        self.assertNotIn("WARNING", str(self.pull(f"fromImage={host}/web&tag=1&platform=linux/{image.ARCHITECTURE}")))
        self.refuse("POST", "/images/create?fromImage=x&platform=foobar", None, 400,
                    '"foobar": unknown operating system or architecture: invalid argument')

    def test_pull_refuses(self):
        unknown = json.dumps({"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}).encode()
        host = self.serve({"/v2/nope/manifests/1": (404, unknown)})
        self.refuse("POST", f"/images/create?fromImage={host}/nope&tag=1", None, 404,
                    f"manifest for {host}/nope:1 not found: manifest unknown: manifest unknown")
        for query in ("", "fromImage=x&tag=-", "fromImage=" + 5000 * "a"):
            self.assertEqual(self.node.ask("POST", f"/images/create?{query}")[0], 400)

    def test_pull_that_breaks_off(self):
        """After the first progress the error is a line."""
        answers, _ = registries.made("broken")
        blobs = [path for path in answers if "/blobs/" in path]
        host = self.serve({path: answer if path not in blobs[1:] else (200, b"odd") for path, answer in answers.items()})
        status, said = self.pull(f"fromImage={host}/web&tag=1")
        self.assertEqual(status, 200)
        self.assertEqual(said[-1]["errorDetail"], {"message": said[-1]["error"]})

    def last_word(self, name, **credentials):
        """Of a pull."""
        self.forget(name)
        said = self.pull(f"fromImage={name}", **credentials)[1]
        return said["message"] if isinstance(said, dict) else said[-1].get("status") or said[-1]["error"]

    def test_pull_with_a_token(self):
        """For a password, for an identity token, or as the client gave it."""
        password = ">>>???"  # the two alphabets of base64 differ here
        basic = "Basic " + base64.b64encode(f"me:{password}".encode()).decode()
        query = "service=a%20b&scope=repository%3Aweb%3Apull"
        form = f"grant_type=refresh_token&client_id=fairlead&refresh_token=i%26d&{query}"
        realm = self.serve({
            f"/token?{query}": lambda headers: (200, b'{"token": "t"}') if headers["Authorization"] == basic else (401, b"{}"),
            "POST /token": lambda _, body: (200, b'{"access_token": "t"}' if body == form else b"{}")})
        refusal = 401, b"{}", ("WWW-Authenticate", f'Bearer realm="http://{realm}/token",service="a b",scope="repository:web:pull"')
        host = self.serve({path: lambda headers, answer=answer: answer if headers["Authorization"] == "Bearer t" else refusal
                           for path, answer in registries.made("guarded")[0].items()})
        for credentials in ({"username": "me", "password": password}, {"identitytoken": "i&d"}, {"registrytoken": "t"}):
            with self.subTest(credentials):
                self.assertIn("Status: ", self.last_word(f"{host}/web:1", **credentials))
                wrong = {name: f"{value}x" for name, value in credentials.items()}
                self.assertRegex(self.last_word(f"{host}/web:1", **wrong), "denied|nauthorized|no token")

    def test_pull_goes_on_where_it_broke_off(self):
        answers, _ = registries.made("x" * (5 << 19))
        (manifest, _, _, layer), asked = answers, []
        tar, replies = answers[layer][1], [answers[manifest], (503, b"busy")]

        def in_two_parts(headers):
            asked.append((headers["Range"], time.monotonic()))
            if not headers["Range"]:
                return 200, tar[:1000], ("Content-Length", str(len(tar)))
            return 206, tar[1000:], ("Content-Range", f"bytes 1000-{len(tar) - 1}/{len(tar)}")
        host = self.serve({**answers, manifest: lambda _: replies.pop(), layer: in_two_parts})
        self.forget(f"{host}/web:1")
        self.assertEqual([line["status"] for line in self.pull(f"fromImage={host}/web:1")[1][1:-2]],
                         ["Pulling fs layer", "Retrying in 1 second", "Downloading", "Downloading", "Download complete", "Pull complete"])
        self.assertEqual([part for part, _ in asked], [None, "bytes=1000-"])
        self.assertGreater(asked[1][1] - asked[0][1], 0.1, "it paused")

    def test_pull_all_tags(self):
        answers = {**registries.made("same", "1")[0], **registries.made("same", "2", author="other")[0]}
        host = self.serve({**answers, "/v2/web/tags/list?last=1": (200, b'{"tags": ["2"]}'),
                           "/v2/web/tags/list": (200, b'{"tags": ["1"]}', ("Link", '</v2/web/tags/list?last=1>; rel="next"'))})
        for tag in "12":
            self.forget(f"{host}/web:{tag}")
        self.assertIn("Already exists", [line["status"] for line in self.pull(f"fromImage={host}/web")[1]])
        self.assertNotEqual(*(self.node.get(f"/images/{host}/web:{tag}/json")["Id"] for tag in "12"))
        for answer, says in (((200, b"[]"), "not a list of tags"), ((200, b'{"tags": ["a b"]}'), "an invalid tag"),
                             ((200, b'{"tags": ["3", "1"]}'), "not found"), ((404, b"{}"), "not found")):
            with self.subTest(answer):
                self.assertIn(says, self.last_word(self.serve({**answers, "/v2/web/tags/list": answer}) + "/web"))

    def test_pull_by_way_of_lists(self):
        answers, manifest = registries.made("listed")
        for says in ("Downloaded newer image", "Status: ", "leads to another manifest list"):
            listed = {"digest": image.digest(manifest), "size": len(manifest), "platform": json.loads(OWN)}
            manifest = json.dumps({"schemaVersion": 2, "manifests": [listed]}).encode()
            answers["/v2/web/manifests/1"] = answers[f"/v2/web/manifests/{image.digest(manifest)}"] = 200, manifest
            self.assertIn(says, self.last_word(f"{self.serve(answers)}/web:1"))

    def test_pull_takes_no_other_than_was_named(self):
        digest = image.digest(b"another")
        host = self.serve(registries.made("forged", digest)[0])
        self.assertIn(f"manifest verification failed for digest {digest}", self.last_word(f"{host}/web@{digest}"))
        host = self.serve(registries.made("short", rootfs={"type": "layers", "diff_ids": [digest] * 2})[0])
        self.assertIn("layers length mismatch", self.last_word(f"{host}/web:1"))

    def test_digest_for_a_service(self):
        answers, manifest = registries.made("asked")
        host = self.serve(answers)
        for name in (f"{host}/web:1", f"{host}/web@{image.digest(manifest)}"):
            self.assertEqual(self.node.get(f"/distribution/{name}/json"), {
                "Descriptor": {"mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": image.digest(manifest),
                               "size": len(manifest)},
                "Platforms": [{"architecture": image.ARCHITECTURE, "os": "linux"}]})
        entries = [{"digest": image.digest(manifest), "size": 1, "platform": platform} for platform in (
            {"os": "linux", "architecture": "arm", "variant": "v7"}, {"os": "unknown", "architecture": "unknown"})]
        index = json.dumps({"schemaVersion": 2, "manifests": entries}).encode()
        host = self.serve({"/v2/web/manifests/1": (200, index)})
        found = self.node.get(f"/distribution/{host}/web:1/json")
        self.assertEqual((found["Descriptor"]["mediaType"], found["Platforms"]),
                         ("application/vnd.oci.image.index.v1+json", [{"architecture": "arm", "os": "linux", "variant": "v7"}]))
        self.refuse("GET", "/distribution/web:1/json", None, 404, "manifest unknown: web:1 was loaded from an archive")
        self.assertEqual(self.node.ask("GET", f"/distribution/{host}/nope/json")[0], 404)
        self.assertEqual(self.node.ask("GET", "/distribution/Bad/json")[0], 400)

    def test_registry_that_does_not_answer(self):
        """The client hears so, though the registry never says a word."""
        silent = threading.Event()
        self.addCleanup(silent.set)
        host = self.serve({"/v2/web/manifests/1": lambda _: silent.wait() and None})
        self.refuse("GET", f"/distribution/{host}/web:1/json", None, 500, f'Get "https://{host}/v2/": no answer in time')

    def test_login(self):
        good = "Basic " + base64.b64encode(b"me:secret").decode()

        def guard(headers):
            return (200, b"{}") if headers["Authorization"] == good else (401, b"{}", ("WWW-Authenticate", 'Basic realm="x"'))
        host = self.serve({"/v2/": guard})
        for address in (host, f"http://{host}", f"https://{host}/v1/"):
            self.assertEqual(self.node.post("/auth", {"username": "me", "password": "secret", "serveraddress": address}),
                             {"IdentityToken": "", "Status": "Login Succeeded"})
        status, said = self.node.ask("POST", "/auth", {"username": "me", "password": "wrong", "serveraddress": host})
        self.assertEqual(status, 401)
        self.assertIn("unauthorized", said["message"])
        self.assertEqual(self.node.ask("POST", "/auth", b"{")[0], 400)


if __name__ == "__main__":
    main()
