#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Both ends of the API's TLS port, on loopback: tls_test.py API-TOY FAIRLEAD [unittest's arguments].

The forms of a limit are tried on toy.c, and so are the options and the errors of `fairlead`. The daemon's own routes are in
tests/e2e/remote_api_test.py.
"""
import contextlib
import http.client
import itertools
import json
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest

from api_bed import PATIENCE_S

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3]))
from lab.certificates import CLIENT, READ, SERVER, Authority, servers_of  # noqa: E402

TOY = FAIRLEAD = None
USUAL_PORT = 2376
PORTS = itertools.count(12376)
NAMES = "subjectAltName=IP:127.0.0.1,DNS:localhost"
COMMENT = "2.16.840.1.113730.1.13"


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="tls")))
        cls.ca = Authority(cls.folder / "ca")
        cls.ca.issue("admin", CLIENT)
        cls.enterClassContext(cls.serve(cls.ca.issue("server", SERVER, NAMES), USUAL_PORT))

    @classmethod
    @contextlib.contextmanager
    def serve(cls, certificate, port=None):
        """Without a certificate it speaks plain HTTP. Yields its address, as -H takes it."""
        address = f"tcp://127.0.0.1:{port or next(PORTS)}"
        files = {"TOY_CA": "ca.pem", "TOY_CERTIFICATE": f"{certificate}.pem", "TOY_KEY": f"{certificate}.key"}
        texts = {name: (cls.ca.folder / file).read_text() for name, file in files.items() if certificate}
        with subprocess.Popen([TOY, address], env=texts, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as toy:
            try:
                assert toy.stdout.readline() == "ready\n"
                yield address
            finally:
                toy.terminate()
        assert toy.returncode == 0

    def fairlead(self, *words, **variables):
        """(exit status, both streams)"""
        environment = {"HOME": self.folder / "nobody", **variables}
        done = subprocess.run([FAIRLEAD, *words], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=2 * PATIENCE_S, check=False)
        return done.returncode, done.stdout


class LimitTest(Case):
    def connect(self, name):
        return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", USUAL_PORT, timeout=PATIENCE_S, context=self.ca.context(name)))

    def ask(self, name, method, path, body=None):
        with self.connect(name) as connection:
            connection.request(method, path, body)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def test_the_caller_is_a_name_and_an_address(self):
        for subject, caller in (("/CN=alice", "alice at 127.0.0.1"), ("/O=nameless", "127.0.0.1"),
                                ("/CN=Zoë\x1b[2J", "Zoë?[2J at 127.0.0.1"), ("/CN=Jörg Müller 李 🙂", "Jörg Müller 李 🙂 at 127.0.0.1"),
                                ("/CN=a\u202eb\u2066c\u200fd\u061ce\x9bf\u2028g", "a?b?c?d?e?f?g at 127.0.0.1"),
                                ("/CN=" + "李" * 64, "李" * 25 + "? at 127.0.0.1"), ("/CN=" + "x" * 64, "x" * 64 + " at 127.0.0.1")):
            with self.subTest(subject):
                status, text = self.ask(self.ca.issue("named", CLIENT, subject=subject), "GET", "/toy/caller")
                self.assertEqual((status, json.loads(text)), (200, {"Caller": caller}))

    def test_each_connection_keeps_its_own_rights(self):
        names = ["admin", self.ca.issue("reader", CLIENT, READ)] * 10
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(self.connect(name)) for name in names]
            for _ in range(2):
                for connection in connections:
                    connection.request("GET", "/toy/caller")
                for name, connection in zip(names, connections, strict=True):
                    answer = connection.getresponse()
                    self.assertIn(f"{name} at 127.0.0.1", answer.read().decode())
                    self.assertEqual(answer.status, 200 if name == "admin" else 403)

    def test_certificates_from_before_keep_their_rights(self):
        for extensions, subject in (([], None), (["nsComment=OpenSSL Generated Certificate"], None),
                                    (["nsComment=fairlead: read only, please"], None), ([], "/O=read/CN=fairlead-limit:read"),
                                    (["basicConstraints=critical,CA:TRUE", "keyUsage=critical,digitalSignature"], None)):
            with self.subTest(extensions=extensions, subject=subject):
                self.assertEqual(self.ask(self.ca.issue("old", CLIENT, *extensions, subject=subject), "GET", "/toy/caller")[0], 200)

    def test_a_route_without_a_grant_is_refused(self):
        """The gate knows none of the toy's own routes."""
        for limit, may in ((READ, "may only read"), (servers_of("web,a_b.c-1"), "the servers of web,a_b.c-1;")):
            name = self.ca.issue("limited", CLIENT, limit)
            self.assertEqual(self.ask(name, "GET", "/version")[0], 200)
            for method, path, body in (("GET", "/toy/empty", None), ("POST", "/toy/stop", None), ("GET", "/events", None),
                                       ("POST", "/toy/json", b" " * (3 << 20)), ("POST", "/images/load", bytes(5 << 20))):
                with self.subTest(limit=limit, path=path):
                    status, text = self.ask(name, method, path, body)
                    self.assertEqual(status, 403)
                    self.assertIn(may, text)

    def test_an_answer_that_escapes_redaction_is_not_sent(self):
        self.assertEqual(self.ask("admin", "GET", "/fairlead/mesh"), (200, "[]"))
        with self.assertRaises(ConnectionError):
            self.ask(self.ca.issue("reader", CLIENT, READ), "GET", "/fairlead/mesh")

    def test_a_limit_that_is_not_understood_grants_nothing(self):
        unknown = ("fairlead-limit:write", "fairlead-limit:read,write", "fairlead-limit:", "Fairlead-Limit:read", "fairled-limit:read",
                   *(f"fairlead-limit:servers={names}" for names in ("", "*", "web,", ",web", "web,,db", "web db", "web/x")))
        with_nul = b"fairlead-limit:read\0x"
        rows = [*(([f"nsComment=critical,{text}"], "is not known") for text in unknown),
                (["nsComment=fairlead-limit:read"], "is not marked critical"),
                (["nsComment=Critical, Fairlead-Limit:read"], "is not marked critical"),
                ([servers_of("w" * 1001)], "1 to 1023 characters"),
                ([f"{COMMENT}=critical,ASN1:UTF8String:fairlead-limit:read"], "is no text"),
                ([f"{COMMENT}=critical,DER:16{len(with_nul):02x}{with_nul.hex()}"], "is no text")]
        for extensions, flaw in rows:
            with self.subTest(extensions):
                name = self.ca.issue("odd", CLIENT, *extensions)
                for path in ("/_ping", "/version", "/nodes"):
                    status, text = self.ask(name, "GET", path)
                    self.assertEqual(status, 403)
                    self.assertRegex(text, f"may do nothing, because its limit .*{flaw}")
        self.assertEqual(self.ask(self.ca.issue("longest", CLIENT, servers_of("w" * 1000)), "GET", "/version")[0], 200)

    def test_a_limited_certificate_cannot_sign_a_better_one(self):
        """`openssl req -x509` makes a CA unless it is told not to."""
        def child_of(*limit):
            return self.ca.issue("child", CLIENT, issuer=self.ca.issue("parent", "basicConstraints=critical,CA:TRUE", *limit))
        self.assertEqual(self.ask(child_of(), "GET", "/toy/caller")[0], 200)
        self.assertIn("stands in its CA's certificate", self.ask(child_of("nsComment=fairlead-limit:read"), "GET", "/version")[1])
        with self.assertRaises(ssl.SSLError):
            self.ask(child_of(READ), "GET", "/version")

    def test_a_limit_excuses_no_other_fault(self):
        other = Authority(self.folder / "other")
        other.issue("stranger", CLIENT, READ)
        for ending in ("pem", "key"):
            shutil.copy(other.folder / f"stranger.{ending}", self.ca.folder)
        for name in ("stranger", self.ca.issue("expired", CLIENT, READ, days=(-2, -1)), self.ca.issue("for_servers", SERVER, READ),
                     self.ca.issue("critical", CLIENT, READ, "1.3.6.1.4.1.32473.1=critical,ASN1:NULL")):
            with self.subTest(name), self.assertRaises(ssl.SSLError):
                self.ask(name, "GET", "/version")


class ClientTest(Case):
    HOST = f"tcp://127.0.0.1:{USUAL_PORT}"

    def caller(self, *words, **variables):
        """Which certificate it has shown, as the refusal of a limited one tells."""
        _, said = self.fairlead(*words, "secret", "ls", **variables)
        self.assertIn("the certificate of ", said)
        return said.split("the certificate of ")[1].split()[0]

    def assertFails(self, words, pattern, status=1, **variables):
        got, said = self.fairlead(*words, "node", "ls", **variables)
        self.assertRegex(said, pattern)
        self.assertEqual(got, status, said)

    def test_options_come_before_variables_and_those_before_the_home_folder(self):
        def place(name, folder=""):
            return self.ca.install(self.ca.issue(name, CLIENT, READ), self.folder / name / folder)
        variables = {"DOCKER_HOST": self.HOST, "DOCKER_TLS_VERIFY": "0", "HOME": place("home", ".docker").parent}
        self.assertEqual(self.caller(**variables), "home")
        variables["DOCKER_CONFIG"] = place("config")
        self.assertEqual(self.caller(**variables), "config")
        self.assertEqual(self.caller(**variables, DOCKER_CERT_PATH=""), "config")
        variables["DOCKER_CERT_PATH"] = place("path")
        self.assertEqual(self.caller(**variables), "path")
        own = place("option")
        self.assertEqual(self.caller(f"--tlscert={own}/cert.pem", "--tlskey", own / "key.pem", **variables), "option")

    def test_the_files_may_be_pipes(self):
        ca, certificate, key = (self.ca.folder / name for name in ("ca.pem", "admin.pem", "admin.key"))
        for line in (f'"$@" --tlscacert <(cat {ca}) --tlscert <(cat {certificate}) --tlskey <(cat {key}) version',
                     f'cat {certificate} {key} | "$@" --tlscacert {ca} --tlscert /dev/stdin --tlskey /dev/stdin version'):
            done = subprocess.run(["bash", "-c", line, "bash", FAIRLEAD, "--tlsverify", "-H", self.HOST], capture_output=True, text=True,
                                  timeout=2 * PATIENCE_S, check=False)
            self.assertIn("admin at 127.0.0.1", done.stdout, done)

    def test_version_shows_the_rights_of_a_signed_request(self):
        """As docs/remote.md says, only the signer's extensions count."""
        self.ca.openssl("req", "-new", *self.ca.new_key, "-subj", "/CN=asked", "-addext", READ, "-keyout", "asked.key", "-out", "asked.csr")
        for limit, rights in ((None, "administrator"), (READ, "reader"), (servers_of("web,api"), "registrar of web,api")):
            (self.ca.folder / "limit").write_text(f"{CLIENT}\n{limit or ''}\n")
            self.ca.openssl("x509", "-req", "-in", "asked.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-extfile", "limit", "-out", "asked.pem")
            self.assertRegex(self.fairlead("-H", self.HOST, *self.ca.options("asked"), "version")[1],
                             f"\n Certificate:\n  Caller: +asked at 127.0.0.1\n  Rights: +{rights}")

    def test_forms_of_the_daemons_address(self):
        options = self.ca.options(self.ca.issue("reader", CLIENT, READ))
        nowhere = f"tcp://127.0.0.1:{next(PORTS)}"
        for words, variables in ((["-H", self.HOST], {"FAIRLEAD_HOST": nowhere}), ([f"-H{self.HOST}/"], {}), ([f"-H={self.HOST}"], {}),
                                 (["--host=tcp://127.0.0.1"], {}), (["--host", "localhost"], {}), (["-H", f":{USUAL_PORT}"], {}),
                                 ([], {"FAIRLEAD_HOST": self.HOST, "DOCKER_HOST": nowhere}), ([], {})):
            with self.subTest(words=words, variables=variables):
                self.assertEqual(self.caller(*words, *options, **variables), "reader")
                self.assertEqual(self.caller(*options, *words, **variables), "reader")

    def test_only_tlsverify_verifies(self):
        keys = self.ca.install(self.ca.issue("trusting", CLIENT, READ), self.folder / "trusting")
        shutil.copy(Authority(self.folder / "wrong").folder / "ca.pem", keys)
        variables = {"DOCKER_HOST": self.HOST, "DOCKER_CERT_PATH": keys}
        for words, more in ((["--tls"], {}), ([], {"DOCKER_TLS": "1"}), (["--tlsverify=false"], {"DOCKER_TLS_VERIFY": "1"})):
            self.assertEqual(self.caller(*words, **variables, **more), "trusting")
        for words, more in ((["--tlsverify"], {}), (["--tls"], {"DOCKER_TLS_VERIFY": "1"}), (["--tls=false", "--tlsverify"], {})):
            self.assertFails(words, f"is not signed by the CA in {keys}/ca.pem; .*--tlscacert", **variables, **more)
        self.assertFails(["--tls", "--tlscacert", keys / "ca.pem"], "warning: --tlscacert has no effect without --tlsverify", **variables)

    def test_dockers_variables_leave_a_socket_alone(self):
        socket_path = f"unix://{self.folder}/absent.sock"
        self.assertFails([], f"Cannot connect to the Docker daemon at {socket_path}", FAIRLEAD_HOST=socket_path, DOCKER_TLS_VERIFY="1")
        self.assertEqual(self.fairlead("--help", DOCKER_HOST="ssh://desk", DOCKER_TLS_VERIFY="1")[0], 0)

    def test_wrong_options(self):
        for words, pattern in ((["-H", self.HOST, "--tlscert", "x"], "--tlscert has no effect without TLS; add --tlsverify"),
                               (["--tlsverify", "-H", f"unix://{self.folder}/x"], "--tlsverify has no effect on unix:.*-H tcp://"),
                               (["--tlsverify=yes"], "--tlsverify=yes: write true or false"),
                               (["--tlsverify", "--tlscacert="], "--tlscacert is empty"),
                               (["--tls", "--tlskey", "k" * 5000], "--tlskey is longer than .*4096"),
                               (["-H", self.HOST, "-H", self.HOST], "specify only one -H")):
            with self.subTest(pattern):
                self.assertFails(words, pattern, 125)
        self.assertIn("flag needs an argument: --tlskey", self.fairlead("--tlskey")[1])
        self.assertFails(["-H", "ssh://desk"], "ssh://desk is no daemon's address; write unix://PATH or tcp://HOST:PORT")
        self.assertFails(["-H", "tcp://::1:2376"], "an IPv6 address in brackets")

    def test_wrong_files(self):
        files = self.ca.folder
        self.ca.openssl("pkey", "-in", "admin.key", "-aes128", "-passout", "pass:word", "-out", "encrypted.key")
        for option, file, pattern in (
                ("--tlscacert", "absent", "cannot read the daemon's CA, .*/absent: No such file.*--tlscacert"),
                ("--tlscacert", "admin.key", "admin.key holds no certificate in PEM; .*--tlscacert"),
                ("--tlscert", "absent", "cannot read the client's certificate, .*/absent: No such file.*--tlscert"),
                ("--tlskey", "absent", "cannot read the client's key, .*/absent: No such file.*--tlskey"),
                ("--tlskey", "/dev/zero", "/dev/zero has more than 1 MiB; .*--tlskey"),
                ("--tlskey", "admin.pem", "admin.pem holds no private key in PEM; .*--tlskey"),
                ("--tlskey", "server.key", "server.key is not the key of .*admin.pem"),
                ("--tlskey", "encrypted.key", "encrypted.key is encrypted; .*openssl pkey")):
            with self.subTest(pattern):
                self.assertFails(["-H", self.HOST, *self.ca.options("admin"), option, files / file], pattern)
        keyless = self.ca.install("admin", self.folder / "keyless")
        (keyless / "key.pem").unlink()
        self.assertFails(["--tlsverify"], f"cannot read the client's key, {keyless}/key.pem", DOCKER_CERT_PATH=keyless)

    def test_a_daemon_that_is_not_trusted(self):
        for names, days, pattern in (("subjectAltName=DNS:elsewhere", (-1, 2), "is not made out to tcp://127.0.0.1:.*subjectAltName"),
                                     (NAMES, (-2, -1), "has expired; make a new one and restart the daemon"),
                                     (NAMES, (1, 2), "is not valid yet; check this machine's clock")):
            with self.subTest(pattern), self.serve(self.ca.issue("untrusted", SERVER, names, days=days)) as host:
                self.assertFails(["-H", host, *self.ca.options("admin")], pattern)

    def test_a_client_that_is_not_trusted(self):
        trust = ["-H", self.HOST, "--tlsverify", "--tlscacert", self.ca.folder / "ca.pem"]
        stranger, namesake = Authority(self.folder / "stranger"), Authority(self.ca.folder / "ca")
        for ca, extensions, days, pattern in (
                (stranger, [CLIENT], (-1, 2), "its CA has not signed it; .*--tlscacert"),
                (namesake, [CLIENT], (-1, 2), "its CA has not signed it; .*--tlscacert"),
                (self.ca, [CLIENT], (-2, -1), r"as expired: it is valid from .* until 2\d\d\d-.* UTC; have a new one made"),
                (self.ca, [CLIENT], (1, 2), "not valid yet: it is valid from .*; check the daemon's clock"),
                (self.ca, [SERVER], (-1, 2), "it is not for clients; .*clientAuth")):
            with self.subTest(pattern):
                self.assertFails([*ca.options(ca.issue("client", *extensions, days=days)), *trust], f"refuses .*client.pem.*{pattern}")
        self.assertFails(trust, "asks for a client's certificate; name one with --tlscert and --tlskey")

    def test_a_server_that_knows_no_limits_refuses_a_limited_certificate(self):
        """It verifies as OpenSSL does by itself, which is what earlier daemons do."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca.folder / "server.pem", self.ca.folder / "server.key")
        context.load_verify_locations(self.ca.folder / "ca.pem")
        context.verify_mode = ssl.CERT_REQUIRED
        context.maximum_version = ssl.TLSVersion.TLSv1_2  # the alert then comes before the client sends anything
        listener = self.enterContext(socket.create_server(("127.0.0.1", next(PORTS))))

        def shake_hands():
            with contextlib.suppress(ssl.SSLError), listener.accept()[0] as client:
                context.wrap_socket(client, server_side=True).close()
        threading.Thread(target=shake_hands, daemon=True).start()
        options = self.ca.options(self.ca.issue("reader", CLIENT, READ))
        self.assertFails(["-H", f"127.0.0.1:{listener.getsockname()[1]}", *options], "if that is a limit, upgrade the daemon")

    def test_tls_on_one_side_only(self):
        self.assertFails(["-H", self.HOST], f"{self.HOST} speaks only TLS; add --tlsverify")
        with self.serve(None) as host:
            status, said = self.fairlead("-H", host, "version")
            self.assertEqual((status, "Certificate" in said), (0, False))
            self.assertFails(["-H", host, *self.ca.options("admin")], "does not answer in TLS")


if __name__ == "__main__":
    TOY, FAIRLEAD = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
