# SPDX-License-Identifier: BSD-2-Clause
"""
The PROXY protocol, to real servers in both families. proxy_protocol_test.py and tests/nightly/directors/proxy.py play these scenes.

    client1 -- router -- switch --+-- host1: nginx, in some scenes
                                  +-- web: nginx, HAProxy, and HAProxy before a program that speaks first
"""
import contextlib
import itertools
import json
import shutil
import socket
import subprocess

from proxy_cases import header_of
from support import Http, checksum_errors, connect, file_digest, make_socket, start_lab, vanish, wait_for
from lab import tools
from lab.servers import VIP, VIP6, Farm, service

NGINX, NGINX_TLS, HAPROXY, GREETING, GREETER = 8081, 8443, 8082, 8083, 8084
FORGETFUL, ON_NODE = 8085, 7100
WAIT_S = 60
STRICT = "table inet strict { chain input { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }; }"
NGINX_CONF = """daemon off; user root; pid {data}/nginx.pid; error_log {data}/error.log info;
events {{}}
http {{
    access_log off; client_max_body_size 0; client_body_temp_path {data}/body;
    proxy_temp_path {data}/p; fastcgi_temp_path {data}/f; uwsgi_temp_path {data}/u; scgi_temp_path {data}/s;
    server {{
        listen {0} proxy_protocol; listen [::]:{0} proxy_protocol; listen {1} ssl proxy_protocol;
        ssl_certificate {data}/tls.pem; ssl_certificate_key {data}/tls.pem;
        location / {{ return 200 "$proxy_protocol_addr $proxy_protocol_port $proxy_protocol_server_addr $proxy_protocol_server_port"; }}
        location /upload/ {{ root {data}; dav_methods PUT; create_full_put_path on; }}
    }}
}}
"""
HAPROXY_CONF = """defaults
    timeout connect 60s
    timeout client 60s
    timeout server 60s
frontend web
    mode http
    bind :::{0} v4v6 accept-proxy
    http-request return status 200 content-type text/plain lf-string "%ci %cp %fi %fp"
listen greeting
    bind :::{1} v4v6 accept-proxy
    server greeter 127.0.0.1:{2} send-proxy
"""
# It answers with HAProxy's own version 1 header, before the client has sent a byte.
GREETER_PROGRAM = f"""import socket
server = socket.create_server(("127.0.0.1", {GREETER}))
while True:
    with server.accept()[0] as client:
        client.sendall(client.recv(200))
"""
# The first bytes of a header, behind TCP's 32 with timestamps, or 44 with the room of a SACK block.
LOSE_HEADERS = """table inet lose {{
    chain header {{ numgen inc mod 1000 < {} counter drop; }}
    chain input {{
        type filter hook input priority 0
        meta l4proto tcp @th,256,32 0x0d0a0d0a goto header
        meta l4proto tcp @th,352,32 0x0d0a0d0a goto header
    }}
}}"""


class ProxyProtocol:
    arguments, offloads, upload_mib = ("--uplink-mode", "xdp"), False, 4

    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=1, routed=True, ipv6=True, offloads=cls.offloads)
        cls.node, cls.client, farm = lab.host(1), lab.client, Farm(lab)
        cls.web = web = farm.add("web")
        farm.route([cls.node])
        cls.data = data = web.programs.data
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=web", "-keyout", data / "tls.pem",
                        "-out", data / "tls.pem"], check=True, capture_output=True)
        (data / "nginx.conf").write_text(NGINX_CONF.format(NGINX, NGINX_TLS, data=data))
        (data / "haproxy.cfg").write_text(HAPROXY_CONF.format(HAPROXY, GREETING, GREETER))
        for command in ([tools.NGINX, "-e", data / "error.log", "-c", data / "nginx.conf"], ["haproxy", "-db", "-f", data / "haproxy.cfg"],
                        ["python3", "-c", GREETER_PROGRAM]):
            web.popen(command)
        wait_for(lambda: all(f":{port} " in web.output("ss -Hltn") for port in (NGINX, HAPROXY, GREETING, GREETER)), WAIT_S, "all listen")
        lab.uplink_arguments = ()
        cls.node.start_daemon(cls.mesh(), cls.arguments, timeout=WAIT_S)

    @classmethod
    def mesh(cls, **keys):
        """Each program has a service to its IPv4 address, and at the port plus 1,000 one to its IPv6 address."""
        return {"vips": [VIP, VIP6], "families": ["ipv4", "ipv6"], "services": [
            service(f"at-{port + offset}", port + offset, port, [{"address": address}], **{"proxy_protocol": True, **keys})
            for port in (NGINX, HAPROXY, GREETING) for offset, address in ((0, cls.web.ip), (1000, cls.web.ip6))]}

    @staticmethod
    def ways(port):
        """(frontend, published port), for each pair of families"""
        return itertools.product((VIP, VIP6), (port, port + 1000))

    def check_request(self, address, port, machine=None):
        with Http(machine or self.client, address, port) as http:
            own = http.socket.getsockname()
            self.assertEqual(http.get("/").decode().split(), [own[0], str(own[1]), address, str(port)])

    def check_greeting(self, address, port):
        with connect(self.client, address, port) as made:
            own = made.getsockname()
            self.assertEqual(made.recv(200).decode().split()[2:], [own[0], address, str(own[1]), str(port)])

    @contextlib.contextmanager
    def lost_headers(self, count):
        self.web.run(["nft", "-f", "-"], input=LOSE_HEADERS.format(count))
        try:
            yield
            self.assertIn(f"packets {count} ", self.web.output("nft list table inet lose"))
        finally:
            self.web.run("nft delete table inet lose")

    def test_servers_see_the_client(self):
        for port in (NGINX, HAPROXY):
            for way in self.ways(port):
                self.check_request(*way)
        for way in self.ways(GREETING):
            self.check_greeting(*way)

    def test_header_is_lost(self):
        for way in self.ways(NGINX):
            with self.lost_headers(2):
                self.check_request(*way)
        with self.lost_headers(2):
            self.check_request(VIP, HAPROXY)
        with self.lost_headers(2):
            self.check_greeting(VIP6, GREETING)

    def test_upload(self):
        digest = self.lab.blob("file", self.upload_mib)
        for way in self.ways(NGINX):
            with self.lost_headers(1), Http(self.client, *way) as http:
                http.put("/upload/file", self.lab.static / "file")
            self.assertEqual(file_digest(self.data / "upload/file"), digest)
            (self.data / "upload/file").unlink()
        self.assertEqual(checksum_errors(self.lab), {})
        self.assertEqual(self.web.snmp("TcpInCsumErrors"), 0)

    def test_closed_port_refuses(self):
        mesh = self.mesh()
        mesh["services"].append(service("closed", 9, 9, [self.web], proxy_protocol=True))
        self.node.reload(mesh, WAIT_S)
        self.assertRaises(ConnectionRefusedError, connect, self.client, VIP, 9)

    def test_node_is_a_client_too(self):
        for address in ("127.0.0.1", self.node.ip, "[::1]", f"[{self.node.ip6}]"):
            with self.subTest(address):
                self.assertEqual(self.node.curl(f"http://{address}:{NGINX}/").split()[0], self.node.ip)

    def check_ports_come_again(self, forward, server_forgets):
        """The client forgets its connections in silence, as after a reboot, and opens new ones from the same ports."""
        ways = [(address, FORGETFUL + offset) for address, offset in ((VIP, 0), (VIP6, 1000))] * 10
        mesh = self.mesh()
        mesh["services"] += [service(f"forgetful-{port}", port, FORGETFUL, [{"address": server}], addresses=[address], forward=forward,
                                     proxy_protocol=True) for (address, port), server in zip(ways, (self.web.ip, self.web.ip6))]
        self.node.reload(mesh, WAIT_S)
        with make_socket(self.web, port=FORGETFUL, address="::") as listener, contextlib.ExitStack() as sockets:
            listener.listen(len(ways))

            def greet(made):
                """Returns the server's socket."""
                served = sockets.enter_context(listener.accept()[0])
                served.settimeout(made.gettimeout())
                made.sendall(b"hello")
                expected = header_of(made.getsockname(), made.getpeername()) + b"hello"
                with served.makefile("rb") as stream:
                    self.assertEqual(stream.read(len(expected)), expected)
                served.sendall(b"!")
                self.assertEqual(made.recv(1), b"!")
                return served

            for way in ways:
                with connect(self.client, *way) as made:
                    served, source_port = greet(made), made.getsockname()[1]
                    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)  # the server is to repeat nothing
                    vanish(made)
                if server_forgets:
                    vanish(served)
                with connect(self.client, *way, source_port) as made:
                    greet(made)

    def test_client_uses_a_forgotten_port_again(self):
        self.web.run(["nft", STRICT])
        self.addCleanup(self.web.run, "nft delete table inet strict")
        self.addCleanup(self.web.reset)
        self.web.prepare("nat").prepare_families("nat", 6, 6)
        for forward, server_forgets in itertools.product(("fullnat", "nat"), (False, True)):
            with self.subTest(forward, server_forgets=server_forgets):
                self.check_ports_come_again(forward, server_forgets)

    def serve_on_node(self, *servers):
        """Starts nginx there. Returns {published port: server}."""
        data = self.node.folder / "nginx"
        data.mkdir(exist_ok=True)
        shutil.copy(self.data / "tls.pem", data)
        (data / "nginx.conf").write_text(NGINX_CONF.format(ON_NODE, NGINX_TLS, data=data))
        nginx = self.node.popen([tools.NGINX, "-e", data / "error.log", "-c", data / "nginx.conf"])
        self.addCleanup(nginx.wait, WAIT_S)
        self.addCleanup(nginx.terminate)
        wait_for(lambda: f":{ON_NODE} " in self.node.output("ss -Hltn"), WAIT_S, "nginx listens")
        ports, mesh = dict(enumerate(servers, ON_NODE + 1)), self.mesh()
        mesh["services"] += [service(f"at-{port}", port, ON_NODE, [{"address": server}], families=["ipv6" if ":" in server else "ipv4"],
                                     proxy_protocol=True) for port, server in ports.items()]
        self.node.reload(mesh, WAIT_S)
        return ports

    def test_server_is_on_the_node(self):
        digest, upload = self.lab.blob("file", self.upload_mib), self.node.folder / "nginx/upload/file"
        for port, server in self.serve_on_node(self.node.ip, "127.0.0.1", self.node.ip6, "::1").items():
            for address in (VIP6, self.node.ip6) if ":" in server else (VIP, self.node.ip):
                self.check_request(address, port)
            with Http(self.client, address, port) as http:
                http.put("/upload/file", self.lab.static / "file")
            self.assertEqual(file_digest(upload), digest)
            upload.unlink()
        self.assertEqual(checksum_errors(self.lab), {})

    def test_node_is_client_and_server(self):
        for port in self.serve_on_node(self.node.ip, "127.0.0.1"):
            for address in (self.node.ip, "127.0.0.1"):
                self.assertEqual(self.node.curl(f"http://{address}:{port}/", timeout=10).split()[0], self.node.ip)

    def test_checks_send_a_header(self):
        checks = {"http": (NGINX, {"type": "http"}), "https": (NGINX_TLS, {"type": "https", "verify": False}),
                  "tcp": (HAPROXY, {"type": "tcp", "send": "GET / HTTP/1.0\r\n\r\n", "expect": " 200 "}),
                  "other-port": (9, {"type": "http", "port": NGINX}),
                  "other-port-with-header": (9, {"type": "http", "port": NGINX, "proxy_protocol": True})}
        mesh = self.mesh()
        mesh["services"] += [service(name, 7000 + i, port, [self.web], proxy_protocol=True, check=check | {"interval": "1m", "timeout": "1m"})
                             for i, (name, (port, check)) in enumerate(checks.items())]
        self.node.reload(mesh, WAIT_S)

        def states():
            found = {row["service"]: row["health"]["state"] for row in json.loads(self.node.fairlead("backends", "--json")) if row["health"]}
            return len(found) == len(checks) and "pending" not in found.values() and found
        self.assertEqual(wait_for(states, WAIT_S, "each check has a result"), dict.fromkeys(checks, "up") | {"other-port": "down"})
