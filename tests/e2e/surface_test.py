# SPDX-License-Identifier: BSD-2-Clause
"""
What a node has open towards its network, and where secrets, keys and tokens are (docs/security.md).

    host1 (manager)    host2 (worker, has the task)    host3 (worker, has none)    client1: a neighbour
"""
import base64
import json
import pathlib
import re
import secrets
import socket
import ssl

from support import inside
from swarm_support import Swarm, wait_for

STATE, RUN = "/var/lib/fairlead", "/run/fairlead"
CERTIFICATES = f"{STATE}/certificates"


class SurfaceTest(Swarm):
    def listening(self, host):
        return set(re.findall(r"^(tcp|udp).*?:(\d+) ", host.output(["ss", "-Hlntu"]), re.M))

    def holding(self, host, text, folder):
        """The files below a folder that have the text in them, as it is or in base64."""
        encoded = [base64.b64encode(b" " * shift + text.encode())[4:-4].decode() for shift in range(3)]
        patterns = [word for form in (text, *encoded) for word in ("-e", form)]
        return host.run(["grep", "-rlaF", *patterns, folder], check=False).stdout.split()

    def test_listening_ports(self):
        """Published ports are the data plane's. The kernel has the tunnel's port for flvxlan, which drops what it gets."""
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        self.assertEqual([self.listening(host) - {("udp", "4789")} for host in self.lab.hosts],
                         [{("tcp", "2377"), ("tcp", "7946")}, set(), set()])

    def dial(self, port, words=b""):
        """How a neighbour's connection ends that has no certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

        def speak():
            with socket.create_connection((self.manager.ip, port), 10) as plain:
                try:
                    with context.wrap_socket(plain) as sealed:
                        sealed.sendall(words)
                        while sealed.recv(4096):
                            pass
                    return "closed"
                except ssl.SSLError as error:
                    return error.reason
                except ConnectionError:
                    return "closed"
        return inside(self.lab.client, speak)

    def test_a_neighbour_without_a_certificate(self):
        """May greet at the port where nodes join, and not even that where managers hear each other."""
        self.assertEqual(self.dial(2377, b"GET / HTTP/1.1\r\n\r\n" + bytes(64)), "closed")
        self.assertEqual(self.dial(7946), "TLSV13_ALERT_CERTIFICATE_REQUIRED")
        self.assertEqual(self.manager.engine.get("/info")["Swarm"]["LocalNodeState"], "active")

    def test_a_worker_rules_nothing(self):
        worker = self.lab.hosts[1]
        for words in (["node", "ls"], ["secret", "ls"], ["swarm", "join-token", "manager"], ["service", "create", "nginx"],
                      ["node", "promote", worker.name]):
            self.assertIn("This node is not a swarm manager.", worker.docker(*words, check=False), words)

    def test_a_secret_is_where_its_task_is(self):
        """In memory there; managers keep it sealed, and other nodes never see it."""
        manager, worker, other = self.lab.hosts
        text = secrets.token_hex(32)
        self.docker("secret", "create", "password", "-", input=text)
        self.docker("service", "create", "--name=web", "--secret=password", f"--constraint=node.hostname=={worker.name}", "nginx")
        self.assertTrue(self.holding(worker, text, f"{RUN}/memory"), "it can be found where it is")
        self.assertEqual(worker.output(["stat", "-f", "-c", "%T", f"{RUN}/memory"]), "tmpfs")
        self.assertEqual([self.holding(host, text, STATE) for host in self.lab.hosts], [[], [], []])
        self.assertEqual([self.holding(host, text, RUN) for host in (manager, other)], [[], []])
        self.assertNotIn(text, str(self.manager.engine.get("/secrets")))
        self.docker("service", "rm", "web")
        wait_for(lambda: not self.holding(worker, text, RUN), 30, "it goes with its task")
        self.docker("secret", "rm", "password")

    def test_a_registrys_password(self):
        """Is kept with the service, as a secret is."""
        text = secrets.token_hex(32)
        home = pathlib.Path(self.manager.folder) / "home" / ".docker"
        home.mkdir(parents=True, exist_ok=True)
        auth = base64.b64encode(f"user:{text}".encode()).decode()
        (home / "config.json").write_text(json.dumps({"auths": {"registry.example": {"auth": auth}}}))
        self.addCleanup((home / "config.json").unlink)
        self.docker("service", "create", "--name=web", "--replicas=0", "--detach", "--no-resolve-image", "--with-registry-auth",
                    "registry.example/web:1")
        self.assertNotIn(text, str(self.manager.engine.get("/services")))
        self.assertEqual([self.holding(host, text, folder) for host in self.lab.hosts for folder in (STATE, RUN)], [[]] * 6)

    def test_tokens_and_keys_are_sealed(self):
        """In the managers' log; a node's own key is a file of root's."""
        tokens = self.manager.engine.get("/swarm")["JoinTokens"].values()
        self.assertEqual([self.holding(host, token, STATE) for host in self.lab.hosts for token in tokens], [[]] * 6)
        for host in self.lab.hosts:
            with self.subTest(host=host.name):
                keys = self.holding(host, "PRIVATE KEY-----", STATE)
                self.assertEqual(keys, [f"{CERTIFICATES}/swarm-node.key"], "and not the authority's")
                self.assertEqual(host.output(["stat", "-c", "%a %u", *keys]), "600 0")
