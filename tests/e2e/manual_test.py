#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Runs the shell blocks of README.md and of the pages on installation, the load balancer and the cluster, unchanged and in
their order. After a block, the test waits for the state that the page promises, and does the steps that the page gives
in prose. lab/manual.py says where each block runs.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import unittest

from support import Http
from swarm_support import load_images, wait_for
from lab import manual
from lab.reader import PATIENCE_S, PROGRAMS, Reader
from lab.tools import BUILD, ROOT


class ClaimTest(unittest.TestCase):
    def test_every_block_has_a_runner(self):
        self.assertEqual([str(block) for page in manual.PAGES for block in manual.unclaimed(manual.blocks(page))], [])

    def test_a_block_without_a_runner_is_found(self):
        for fence, text in (("sh", "true"), ("bash", "# on host1"), ("", "true"), ("sh", "# on each node")):
            with self.subTest(fence=fence, text=text):
                self.assertEqual(len(manual.unclaimed(manual.parse("README.md", f"# New\n```{fence}\n{text}\n```\n"))), 1)

    def test_nightly_tests_run_their_blocks(self):
        for runner, path, call in (("package", "package", "run_blocks package"), ("source", "package", "run_blocks source"),
                                   ("balancer", "package", "run_blocks balancer"),
                                   ("release", "fresh", 'script("release")'), ("archive", "../e2e/artifacts.py", 'script("archive")'),
                                   ("user", "../e2e/privileges_test.py", 'script("user")'),
                                   *(("machines", "guests/package.py", f'"{heading}"') for _, heading in manual.ELSEWHERE["machines"])):
            with self.subTest(runner=runner):
                self.assertTrue(manual.script(runner))
                self.assertIn(call, (ROOT / "tests/nightly" / path).read_text())

    def test_ci_runs_the_test_command(self):
        self.assertIn(f'/../{manual.script("ci").strip()}" ', (ROOT / ".ci/run").read_text())

    def test_the_packages_have_this_version(self):
        version = subprocess.check_output([BUILD / PROGRAMS[0], "--version"], text=True)
        self.assertIn(re.search(r"\((.*?)[+)]", (ROOT / "debian/changelog").read_text())[1], version)


class PagesTest(unittest.TestCase):
    def test_quickstart(self):
        done = subprocess.run(["bash", "-ec", manual.script("quickstart")], cwd=ROOT, text=True, capture_output=True,
                              env={**os.environ, "FAIRLEAD_BUILD": str(BUILD)}, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        rows = re.findall(r"^  (\S+) answers on (\d+) connections$", done.stdout, re.MULTILINE)
        self.assertEqual([name for name, _ in rows], 4 * ["server1", "server2"])
        self.assertEqual(rows[4:6], rows[6:])
        self.assertEqual(re.findall(r"forwards by (\w+) on eth0", done.stdout), ["tc", "xdp", "tc"])

    def test_readme_and_forwarding(self):
        with Reader("README.md", hosts=1, servers=2, routed=True) as reader:
            reader.run("A load balancer in front of two servers")
            reader.wait_ready()
            self.assertEqual(reader.servers_at("10.99.0.1:8000"), {("server1", "10.99.0.1"), ("server2", "10.99.0.1")})

            reader.left[:0] = [block for block in manual.blocks("docs/servers.md") if block.machines]
            reader.run("nat")
            reader.run("dr", 2)
            both = {(name, reader.lab.client.ip) for name in ("server1", "server2")}
            wait_for(lambda: reader.servers_at("10.99.0.200") == both, PATIENCE_S, "both servers see the client")

            reader.new_lab(hosts=3, servers=3)
            for host, arguments in zip(reader.lab.hosts, ([], [], ["--no-containers"]), strict=True):
                host.engine.start(*arguments)
            reader.create_cluster("Three nodes that survive the loss of one")
            reader.run("Three nodes that survive the loss of one")
            wait_for(lambda: len(reader.servers_at("10.99.0.200")) == 2, PATIENCE_S, "both servers answer")
            self.read_remote(reader)

    def read_remote(self, reader):
        """It continues on README.md's three nodes."""
        reader.left[:0] = [block for block in manual.blocks("docs/remote.md") if block.machines]
        first, ca, server = reader.lab.host(1), reader.lab.client.folder / "ca", reader.machines["server3"]

        def weights():
            return {row["server"]: row["weight"] for row in first.engine.get("/fairlead/servers")}

        reader.run("Make the certificates")
        self.assertIn("fairlead-limit:read", reader.run("Sign a request"))
        for host in reader.lab.hosts:
            host.run(f"mkdir -p /etc/fairlead && cp -r {ca}/nodes /etc/fairlead/tls")
        reader.run("Open the port")
        for host in reader.lab.hosts:
            host.engine.stop()
            host.engine.start()
        for host in reader.lab.hosts:
            wait_for(lambda host=host: host.engine.ask("GET", "/fairlead/servers")[0] == 200, PATIENCE_S, f"{host.name} has a leader")

        said = reader.run("Work from the desk")
        self.assertEqual(re.findall(r"host\d(?= +Ready)", said), ["host1", "host2", "host3"])
        self.assertIn(f"alice at {reader.lab.client.ip}", said)
        self.assertEqual(weights(), {"10.99.0.11": 1, "10.99.0.12": 2})
        refusal, = (block.text for block in manual.blocks("docs/remote.md") if block.language == "text")
        monitor = f"DOCKER_CERT_PATH={ca}/monitor {BUILD / PROGRAMS[1]} --tlsverify -H 10.99.0.2 status"
        wait_for(lambda: reader.lab.client.run(monitor, check=False).returncode == 0, PATIENCE_S, "the status is green")
        said = reader.run("Read only")
        self.assertIn("10.99.0.12", said)
        self.assertIn(refusal, said)

        shutil.copytree(ca / "server3", server.folder / "tls")
        reader.run("A server registers itself")
        self.assertEqual(weights()[server.ip], 3)
        wait_for(lambda: ("server3", "10.99.0.200") in reader.servers_at("10.99.0.200"), PATIENCE_S, "the new server answers")
        reader.run("A server registers itself")
        self.assertNotIn("server3", dict(reader.servers_at("10.99.0.200")))

    def test_install(self):
        with Reader("docs/install.md", hosts=1) as reader:
            reader.lab.host(1).engine.start()
            self.assertIn("Swarm: inactive", reader.run("Check the installation"))

    def test_load_balancer(self):
        with Reader("docs/tutorial-static-pair.md", hosts=2, servers=2) as reader:
            hosts, client = reader.lab.hosts, reader.lab.client
            reader.run("Start")
            reader.wait_ready()
            holder, = wait_for(lambda: [host for host in hosts if " holder " in host.fairlead("addresses")], PATIENCE_S, "a holder")
            reader.run("Drain a server")
            self.assertEqual(reader.servers_at("10.99.0.200"), {("server2", "10.99.0.200")})
            reader.run("Drain a server")
            self.assertEqual(len(reader.servers_at("10.99.0.200")), 2)
            self.assertIn("10.99.0.200", reader.run("Lose a balancer"))
            with Http(client, "10.99.0.200", 80) as connection:
                before = connection.whoami()
                source = f"{client.ip}:{connection.socket.getsockname()[1]} "
                wait_for(lambda: all(re.search(f"{source}.* established", host.fairlead("flows")) for host in hosts), PATIENCE_S,
                         "both nodes have the connection")
                holder.run("ip link set eth0 down")
                wait_for(lambda: any(" holder " in host.fairlead("addresses") for host in hosts if host != holder), PATIENCE_S, "a successor")
                self.assertEqual(connection.whoami(), before)
                shutil.copytree(ROOT / "agent/daemon/metrics/monitoring", client.folder / "monitoring")
                self.assertIn('service="web"} => ', reader.run("Ask Prometheus"))

    def test_balancers(self):
        with Reader("docs/tutorial-cluster.md", hosts=3, servers=2) as reader:
            reader.run("Create it")
            for host in reader.lab.hosts:
                host.engine.start()
            reader.create_cluster("Create it")
            self.assertNotIn("warning", reader.run("Apply a file"))
            wait_for(lambda: len(reader.servers_at("10.99.0.200")) == 2, PATIENCE_S, "both servers answer")
            self.assertRegex(reader.run("Change servers"), "10.99.0.12 .* 3 of 3 nodes")
            self.assertEqual(reader.run("The HTTP API").count("applied"), 3)
            self.assertNotIn("tc-filters", reader.lab.host(1).fairlead("doctor"))

    def test_namespaces(self):
        with Reader("docs/namespaces.md", hosts=2) as reader:
            first, second = reader.lab.hosts

            def column(command, key):
                return [row[key] for row in json.loads(first.fairlead(command, "--json"))]

            reader.run("Create the backends", 3)
            reader.run("Write the mesh file")
            reader.run("Start the daemons")
            reader.wait_ready()
            self.assertRegex(reader.run("Start the daemons"), r"^web[12]\nweb[12]\n$")
            self.assertEqual(reader.backends_at(second.ip), {"web1", "web2"})
            self.assertIn("verdict:", reader.run("Inspect the tables"))

            reader.run("Change the configuration")
            reader.reload("Weights")
            self.assertEqual(column("backends", "weight"), [1, 3])
            reader.run("Drain and replace a backend")
            reader.reload("Drain and replace a backend")
            self.assertEqual(reader.backends_at(first.ip), {"web2", "web3"})
            reader.run("Drain and replace a backend")
            reader.reload("Drain and replace a backend")
            self.assertNotIn("10.1.0.2", column("backends", "address"))
            reader.reload("Direct server return")
            self.assertEqual(column("services", "return"), ["dsr"])

            reader.reload("One address for several nodes")
            reader.run("keepalived")
            self.assertRegex(reader.run("ECMP"), r"^web[23]\n$")
            for address in (first.ip, "10.99.0.200", "192.0.2.10"):
                self.assertEqual(reader.backends_at(address), {"web2", "web3"})
            reader.reload("When a node fails")
            self.assertEqual(reader.backends_at(first.ip), {"web3"})

            reader.run("Stop forwarding")
            self.assertEqual(reader.lab.client.curl(f"http://{first.ip}:8000/", check=False), "")
            drop_in, = (block for block in manual.blocks("docs/install.md") if block.language == "ini")
            options = re.search(r'OPTIONS=(.*)"', drop_in.text)[1].replace("%H", first.name)
            command = re.search(r"ExecStart=\S*/(.*)", (BUILD / "agent/static/fairlead-balancer.service").read_text())[1]
            reader.shell(first, f"{command.replace('$OPTIONS', options)} --check", drop_in)

    def test_cluster(self):
        with Reader("docs/tutorial-containers.md", hosts=3) as reader:
            first, _, third = reader.lab.hosts
            client = reader.lab.client

            def managers():
                return sum(node.get("ManagerStatus", {}).get("Reachability") == "reachable" for node in first.engine.get("/nodes"))

            for host in reader.lab.hosts:
                host.engine.start()
            load_images(reader.lab)
            reader.create_cluster("Create a cluster")
            reader.run("Create a cluster")
            wait_for(lambda: managers() == 3, PATIENCE_S, "three managers")
            reader.run("Run a service")
            for host in reader.lab.hosts:
                reader.wait_served(host, client.ip)
            self.assertEqual(reader.run("Run a service").count(client.ip), 3)
            reader.run("Scale, update and roll back")
            reader.wait_served(first, "1.23.1")

            reader.run("Take a node out of service")
            wait_for(lambda: not third.docker("ps", "-q"), PATIENCE_S, "host3 has no task")
            reader.wait_served(third, client.ip)
            reader.run("Take a node out of service")
            wait_for(lambda: managers() == 2 and not third.engine.get("/info")["Swarm"]["ControlAvailable"], PATIENCE_S,
                     "host3 is a worker")
            reader.run("Take a node out of service", 2)
            self.assertIn("web", reader.run("Docker's socket"))


if __name__ == "__main__":
    sys.exit(unittest.main())
