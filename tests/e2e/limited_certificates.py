# SPDX-License-Identifier: BSD-2-Clause
"""
What limited certificates can do with each route of a real daemon that is full of secrets. remote_api_test.py runs these
tests on its host.
"""
import base64
import http.client
import itertools
import json
import re
import secrets
import urllib.parse

from lab import namespace, routes, wait_for
from lab.certificates import CLIENT, READ, servers_of
from lab.tools import ROOT

PORT, PAGE_PORT, PATIENCE_S = 2376, 9324, 60
SERVER = "10.99.0.11"
# What docs/remote.md promises. Any other route must be refused, also one that is added later.
FOR_BOTH = {("HEAD", "/_ping"), ("GET", "/_ping"), ("GET", "/version")}
FOR_READERS = FOR_BOTH | {("GET", path) for path in (
    "/info", "/nodes", "/services", "/fairlead/status", "/fairlead/history", "/fairlead/mesh", "/fairlead/servers",
    "/fairlead/services/{service}/servers")}
FOR_OWN_SERVICE = {("GET", "/fairlead/services/{service}/servers"),
                   *((method, "/fairlead/services/{service}/servers/{server}") for method in ("PUT", "PATCH", "DELETE"))}


class Secrets(dict):
    """Each name gets a new random text when it is first used."""

    def __missing__(self, name):
        return self.setdefault(name, secrets.token_hex(16))

    def found_in(self, text):
        return {name for name, value in self.items() if value in text or base64.b64encode(value.encode()).decode()[:32] in text}


class Client(http.client.HTTPConnection):
    """On the host, with one certificate. It keeps its connection as long as the daemon does."""

    def __init__(self, host, context, port=PORT):
        super().__init__("127.0.0.1", port, PATIENCE_S)
        self.network, self.context = host.network, context

    def connect(self):
        namespace.inside(self.network, super().connect)
        self.sock = self.context.wrap_socket(self.sock, server_hostname=self.host)

    def ask(self, method, path, body=None, headers=None):
        """(status, headers and body)"""
        self.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body),
                     {"Content-Type": "application/json", **(headers or {})})
        answer = self.getresponse()
        if answer.status == 101 or (answer.chunked and "/events" in path):  # it has no end
            self.close()
            return answer.status, str(answer.headers)
        return answer.status, str(answer.headers) + answer.read().decode(errors="replace")


class LimitedCertificates:
    """Needs `host` with a cluster of one and the image web:1, its API's `ca`, and `planted`: the daemon's Secrets."""
    is_planted, clients = False, {}

    def tearDown(self):
        self.hang_up()

    @classmethod
    def mesh(cls, age):
        """Its checks have a secret in each key that can hold one."""
        def secret(name):
            return cls.planted[f"{age} {name}"]
        program = str(cls.lab.dir / "commands/true")
        check = {"type": "http", "interval": "1s", "path": f"/{secret('path')}", "headers": {"Authorization": secret("header")},
                 "expect": secret("expect"), "notify_down": [program, secret("notify")], "quorum": 1,
                 "quorum_down": [program, secret("quorum")],
                 "also": [{"type": "tcp", "send": secret("send")}, {"type": "command", "command": [program, secret("command")]}]}
        backends = [{"address": SERVER, "check": {"type": "tcp", "send_hex": secret("server's check")}}, {"address": "10.99.0.12"}]
        return {"key": cls.planted["key"], "sync_key": cls.planted["sync_key"],
                "services": [{"name": name, "ports": [{"published": port}], "check": check, "backends": backends}
                             for port, name in enumerate(("own", "own2", "other", "ow"), 8001)]}

    @classmethod
    def plant(cls):
        if cls.is_planted:
            return
        cls.is_planted = True
        planted, docker, engine = cls.planted, cls.host.docker, cls.host.engine
        cls.ca.issue("reader", CLIENT, READ)
        cls.ca.issue("registrar", CLIENT, servers_of("absent,own"))
        cls.ca.issue("nobody", CLIENT, "nsComment=critical,fairlead-limit:everything")
        docker("secret", "create", "vault", "-", input=planted["secret"])
        docker("config", "create", "vault", "-", input=planted["config"])
        docker("volume", "create", "--label", f"password={planted['label of a volume']}", "vault")
        docker("network", "create", "-d", "overlay", "--label", f"password={planted['label of a network']}", "vault")
        docker("node", "update", "--label-add", f"password={planted['label of a node']}", cls.host.name)
        container = {"Image": "web:1", "Env": [f"PASSWORD={planted['former variable']}"], "Labels": {"x": planted["container's label"]},
                     "Command": ["sh", "-c", f"echo {planted['argument']}; exec httpd -f"], "StopGracePeriod": 1}
        spec = {"Name": "vault", "Labels": {"password": planted["label"]}, "TaskTemplate": {"ContainerSpec": container}}
        login = base64.urlsafe_b64encode(json.dumps({"username": "me", "password": planted["registry"]}).encode()).decode()
        planted["login"] = login
        assert cls.request("client", "POST", "/services/create", spec, {"X-Registry-Auth": login})[0] == 201
        docker("service", "update", "--env-add", f"PASSWORD={planted['variable']}", "--secret-add", "vault", "--config-add", "vault",
               "--no-resolve-image", "--detach", "vault")
        for age in ("former", "present"):
            status, answer = engine.ask("PUT", "/fairlead/mesh", cls.mesh(age), PATIENCE_S)
            assert status == 200, answer
        docker("swarm", "update", "--autolock")
        planted["unlock key"] = engine.get("/swarm/unlockkey")["UnlockKey"]
        planted.update({f"{role} token": token.split("-")[-1] for role, token in engine.get("/swarm")["JoinTokens"].items()})
        planted["private key"] = "PRIVATE KEY"
        task, = wait_for(lambda: [task for task in engine.tasks("vault") if planted["variable"] in json.dumps(task)], PATIENCE_S, "it runs")
        wait_for(lambda: engine.get("/services/vault")["UpdateStatus"]["State"] != "updating", PATIENCE_S, "its update is over")
        container = task["Status"]["ContainerStatus"]["ContainerID"]
        cls.names = {"containers": [container], "tasks": [task["ID"]], "nodes": [task["NodeID"]], "images": ["web:1"],
                     "exec": [engine.ask("POST", f"/containers/{container}/exec", {"Cmd": ["env"]})[1]["Id"]],
                     "service": ["own", "own2", "ow", "OWN", "absent,own", "other", engine.get("/services/other")["ID"], "vault"],
                     "server": [SERVER], "history": ["1"]}
        cls.addClassCleanup(docker, "service", "rm", "vault")

    @classmethod
    def request(cls, certificate, *request):
        if certificate not in cls.clients:
            cls.clients[certificate] = Client(cls.host, cls.ca.context(certificate))
        return cls.clients[certificate].ask(*request)

    @classmethod
    def hang_up(cls):
        for client in cls.clients.values():
            client.close()

    def paths_of(self, pattern):
        """With the names of things that exist, so that a handler would have something to tell or to change."""
        parts = pattern.split("/")
        choices = [self.names.get(part.strip("{}")) or self.names.get(before, ["vault"]) if part.startswith("{") else [part]
                   for before, part in zip(["", *parts], parts, strict=False)]
        return ["/".join(chosen) for chosen in itertools.product(*choices)]

    def state(self, but=None):
        """All that the API can change."""
        get = self.host.engine.get
        return {"services": {each["ID"]: each["Version"] for each in get("/services") if each["Spec"]["Name"] != but},
                "mesh": [service for service in get("/fairlead/mesh")["services"] if service["name"] != but],
                "nodes": [node["Spec"] for node in get("/nodes")],
                "containers": {each["Id"]: (each["State"], each["Names"]) for each in get("/containers/json?all=1")},
                "swarm": [get("/swarm")[key] for key in ("Spec", "JoinTokens", "TLSInfo")], "unlock": get("/swarm/unlockkey"),
                "networks": sorted(each["Id"] for each in get("/networks")),
                **{path: get(path) for path in ("/secrets", "/configs", "/volumes", "/images/json")}}

    def walk(self, certificate, is_allowed):
        """Each route, in the newest and the oldest version, and as a plain request and one for a connection of its own."""
        upgrade = {"Connection": "Upgrade", "Upgrade": "tcp"}
        for method, pattern in routes.of_process(self.host.engine.process.pid):
            for path, (version, headers) in itertools.product(self.paths_of(pattern), (("", None), ("/v1.24", upgrade))):
                body = {"weight": 2} if method in ("POST", "PUT", "PATCH") else None
                query = "?stdout=1&force=1&path=/run/secrets" if not path.startswith("/fairlead") else ""
                status, text = self.request(certificate, method, version + path + query, body, headers)
                if status == 404 and "page not found" in text:  # of the live page, which has its own port
                    continue
                with self.subTest(f"{certificate}: {method} {version}{path}"):
                    self.assertEqual(self.planted.found_in(text), set())
                    self.assertEqual(status == 403, not is_allowed((method, pattern), path), text)
                    self.assertLess(status, 500, text)

    def test_the_walk_finds_the_routes_and_an_administrator_the_secrets(self):
        self.plant()
        found = routes.of_process(self.host.engine.process.pid)
        described = json.loads((ROOT / "docs/openapi.json").read_text())["paths"]
        wanted = {(method.upper(), path) for path, methods in described.items() for method in methods if method != "parameters"}
        self.assertLessEqual(wanted | FOR_BOTH | {("GET", "/swarm/unlockkey"), ("POST", "/build"), ("POST", "/exec/{id}/start")}, set(found))
        text = "".join(self.request("client", "GET", path)[1] for method, pattern in found for path in self.paths_of(pattern)
                       if method == "GET" and not re.search("stats|export|get$|distribution|search|/ws", pattern))
        told = {name for name in self.planted if not name.startswith("former")} - {"key", "sync_key", "private key", "secret",
                                                                                   "registry", "login"}
        self.assertEqual(told - self.planted.found_in(text), set())

    def test_a_reader_changes_nothing_and_reads_no_secret(self):
        self.plant()
        before = self.state()
        self.walk("reader", lambda route, _: route in FOR_READERS)
        self.walk("nobody", lambda *_: False)
        self.assertEqual(self.state(), before)

    def test_a_registrar_changes_only_its_servers_and_reads_no_secret(self):
        self.plant()
        self.addCleanup(self.host.engine.ask, "PUT", "/fairlead/mesh", self.mesh("present"), PATIENCE_S)
        before = self.state(but="own")
        # The difference of this change has the server's former check.
        status, text = self.request("registrar", "PUT", f"/fairlead/services/own/servers/{SERVER}?dry-run")
        self.assertEqual((status, self.planted.found_in(text)), (200, set()))
        self.assertIn(f'"~ own: backend {SERVER}: check"', text)
        self.walk("registrar", lambda route, path: route in FOR_BOTH or (route in FOR_OWN_SERVICE and "/services/own/" in path))
        self.assertEqual(self.state(but="own"), before)
        own, = (service for service in self.host.engine.get("/fairlead/mesh")["services"] if service["name"] == "own")
        self.assertIn({"address": SERVER, "weight": 2}, own["backends"])
        self.assertEqual(own["check"], self.mesh("present")["services"][0]["check"])

    def test_a_registrar_sets_no_check_and_names_no_other_service(self):
        self.plant()
        before, servers = self.state(), "/fairlead/services/own/servers"
        check = {"check": {"type": "command", "command": [str(self.lab.dir / "commands/true")]}}
        text = json.dumps(check)
        for body in (check, {"weight": 2, **check}, text.replace("check", r"\u0063heck").encode(), text.encode("utf-16"),
                     f"/* a server */ {text[:-1]},}}".encode(), {"address": "10.99.0.12"}, {"node": "host1"}):
            with self.subTest(body=body):
                status, said = self.request("registrar", "PUT", f"{servers}/10.99.0.13", body)
                self.assertEqual(status, 403)
                self.assertRegex(said, "the key .* is not allowed: .* the servers of absent,own;")
        for method, path, body, wanted in (
                ("PUT", f"{servers}/10.99.0.13?prune=1", None, 403), ("PUT", f"{servers}/10.99.0.13", b" " * 5000, 413),
                ("PUT", f"{servers}/10.99.0.13", b"{", 400), ("PUT", f"{servers}/10.99.0.13", {"forward": "nat,check=x"}, 400),
                ("PUT", "/fairlead/services/absent/servers/10.99.0.13", None, 404), ("DELETE", f"{servers}/other", None, 404),
                ("DELETE", f"/fairlead/services/own/../other/servers/{SERVER}", None, 404),
                ("DELETE", f"/fairlead/services/own%2F..%2Fother/servers/{SERVER}", None, 404),
                ("PATCH", f"{servers}/other%20{SERVER}", {"state": "drain"}, 400)):
            with self.subTest(method=method, path=path):
                status, said = self.request("registrar", method, path, body)
                self.assertEqual((status, self.planted.found_in(said)), (wanted, set()), said)
        self.assertEqual(self.state(), before)

    def test_a_reader_cannot_guess_a_label_by_a_filter(self):
        self.plant()
        for path, field, label, wanted in (("/services", "label", f"password={self.planted['label']}", 403),
                                           ("/nodes", "node.label", "password=guess", 403),
                                           ("/services", "label", "fairlead.lb.check={}", 403), ("/services", "label", "fairlead.scale", 200)):
            filters = urllib.parse.quote(json.dumps({field: [label]}))
            self.assertEqual(self.request("reader", "GET", f"{path}?filters={filters}")[0], wanted, label)

    def test_only_a_reader_sees_the_live_page(self):
        self.plant()
        for name, wanted in (("registrar", 403), ("nobody", 403), ("reader", 200)):
            client = Client(self.host, self.ca.context(name), PAGE_PORT)
            self.addCleanup(client.close)
            self.assertEqual(client.ask("GET", "/")[0], wanted)
        client.request("GET", "/events")
        with client.getresponse() as events:
            text = ""
            while "own2" not in text or SERVER not in text or "web:1" not in text:
                text += events.readline().decode() or self.fail(text)
        self.assertEqual(self.planted.found_in(text), set())

    def test_a_readers_commands_show_what_an_administrators_do(self):
        self.plant()

        def fairlead(name, *words, **options):
            return self.host.fairlead(*self.words(client=name), *words, **options)
        for words in (["version"], ["node", "ls"], ["node", "ls", "--format", "json"], ["service", "ls"]):
            as_reader, as_administrator = (fairlead(name, *words).partition(" Certificate:\n")[0] for name in ("reader", "client"))
            self.assertEqual(as_reader, as_administrator)
            self.assertEqual(self.host.docker(*self.words(client="reader"), *words), self.docker(*words))
        self.assertRegex(fairlead("reader", "version"), "Rights: +reader")
        self.assertIn("Swarm: active", fairlead("reader", "info"))
        self.assertIn("Swarm: active", self.host.docker(*self.words(client="reader"), "info"))
        self.assertIn(SERVER, fairlead("reader", "server", "ls"))
        self.assertIn("own2", fairlead("reader", "status", check=False))
        self.assertIn("~ other: check\n", fairlead("reader", "history", "2"))
        exported = json.loads(fairlead("reader", "export"))
        self.assertEqual(exported["services"][0]["check"]["interval"], "1s")
        self.assertIn("headers", exported["services"][0]["check"]["hidden"])
        status, answer = self.host.engine.ask("PUT", "/fairlead/mesh", exported)
        self.assertEqual(status, 400)
        self.assertIn("hidden", answer["message"])
