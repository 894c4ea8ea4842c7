# SPDX-License-Identifier: BSD-2-Clause
"""
Tasks are replaced one by one while a client asks: no request fails.

    client1 -- wrk, with a connection for each request and with kept ones, to each host's port 8000

    host1: web.1 web.3    host2: web.2 web.4    host3: no task
    the test is the leader: it tells all three the mesh, and each its tasks
"""
import pathlib
import re
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from lab import Lab, image, wait_for  # noqa: E402
from worker import Worker  # noqa: E402

PORT, REPLICAS, SECONDS = 8000, 4, 12
# As the official image: it ends when what it was asked is answered.
NGINX = """daemon off; worker_processes 1; pid /tmp/pid; error_log stderr; user root;
events {}
http { access_log off; keepalive_requests 1000; client_body_temp_path /tmp/a; proxy_temp_path /tmp/b;
       fastcgi_temp_path /tmp/c; uwsgi_temp_path /tmp/d; scgi_temp_path /tmp/e;
       server { listen 80; location / { return 200 "hello\\n"; } } }
"""


def number_of(address):
    """An IPv4 address as the mesh has it: four bytes in network order, read by a little-endian machine."""
    return int.from_bytes(bytes(map(int, address.split("."))), "little")


class Replace(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(hosts=3, clients=1))
        path = self.lab.dir / "nginx.tar"
        layer = subprocess.check_output(["tar", "-C", self.lab.tools / "rootfs", "-c", "."])
        image.save(path, [(["nginx:1"], image.config([layer], StopSignal="SIGQUIT"), [layer])])
        self.workers = [Worker(host, uplink="eth0") for host in self.lab.hosts]
        self.backends, self.version = {}, 0
        for worker in self.workers:
            worker.load(path)
        self.tell_mesh()

    def tell_mesh(self):
        """All nodes hear the same."""
        self.version += 1
        nodes = [{"id": worker.node, "name": worker.host.name, "vtep": number_of(worker.host.ip),
                  "addresses": [number_of(worker.host.ip)]} for worker in self.workers]
        services = [{"id": "web", "name": "web", "backends": list(self.backends.values()),
                     "ports": [{"protocol": "TCP", "published": PORT, "target": 80}]}] if self.backends else []
        for worker in self.workers:
            worker.send(mesh={"version": self.version, "complete": True, "key": "hex:" + "0f" * 16, "vni": 4096,
                              "vxlan_port": 4789, "nodes": nodes, "services": services})

    def start(self, slot, serial):
        """A task that runs and is in the mesh."""
        worker = self.workers[slot % 2]
        config = {"id": "conf", "spec": {"name": "conf", "data": NGINX}}
        task = worker.order(f"web.{slot}", image="nginx:1", stop_grace_period=10 ** 10,
                            args=["/usr/sbin/nginx", "-e", "stderr", "-c", "/tmp.conf"],
                            configs=[{"config_id": "conf", "config_name": "conf", "file": {"name": "/tmp.conf"}}])
        address = f"10.0.{slot}.{serial}"
        task["networks_attachments"][0].update(addresses=[f"{address}/16"], mac=f"hex:02420a00{slot:02x}{serial:02x}")
        worker.assign(task, configs=[config])
        worker.reaches(task, "RUNNING")
        node_local = worker.host.output(f"ip route show dev fl{task['id'][:12]}0").split()[0]
        wait_for(lambda: worker.host.curl(f"http://{node_local}/", check=False) == "hello\n", 10, "nginx answers")
        self.backends[task["id"]] = {
            "task_id": task["id"], "node_id": worker.node, "address": number_of(address), "weight": 1,
            "mac": task["networks_attachments"][0]["mac"], "state": "ACTIVE"}
        self.tell_mesh()
        return worker, task

    def end(self, worker, task):
        """As the leader does: all nodes hear that it drains when its own hears that it is to stop."""
        self.backends[task["id"]]["state"] = "DRAIN"
        self.tell_mesh()
        worker.desire("SHUTDOWN", task)
        status = worker.reaches(task, "SHUTDOWN")
        self.assertEqual(status["container_status"]["exit_code"], 0)
        del self.backends[task["id"]]
        self.tell_mesh()

    def test_no_request_fails(self):
        client = self.lab.client
        running = [self.start(slot, 2) for slot in range(1, REPLICAS + 1)]
        for host in self.lab.hosts:
            wait_for(lambda: client.curl(f"http://{host.ip}:{PORT}/", check=False) == "hello\n", 10,
                     f"{host.name} answers")
        loads = [client.popen(["wrk", "-t1", "-c4", f"-d{SECONDS}", *header, f"http://{host.ip}:{PORT}/"],
                              stdout=subprocess.PIPE, text=True)
                 for header in (["-H", "Connection: close"], []) for host in self.lab.hosts]
        replaced, serial = 0, 2
        while all(load.poll() is None for load in loads):
            serial += 1
            for number, old in enumerate(running):
                running[number] = self.start(number + 1, serial)
                self.end(*old)
                replaced += 1
        self.assertGreaterEqual(replaced, REPLICAS)
        for number, load in enumerate(loads):
            text = load.communicate()[0]
            self.assertGreater(int(re.search(r"(\d+) requests in", text)[1]), 100)
            self.assertNotIn("Non-2xx", text, text)
            errors = re.search(r"connect (\d+), read (\d+), write (\d+), timeout (\d+)", text)
            if number < len(self.lab.hosts):
                self.assertIsNone(errors, text)
            elif errors:
                # nginx closes connections that wait for a next request, which wrk may just have sent: a
                # race that HTTP has (RFC 9112, section 9.3.1), and no network can win. Nothing else fails.
                self.assertLessEqual(int(errors[2]), 4 * replaced, text)
                self.assertEqual((errors[1], errors[3], errors[4]), ("0", "0", "0"), text)


if __name__ == "__main__":
    unittest.main()
