#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Runs the shell blocks of README.md and of the pages on installation, the load balancer and the cluster, unchanged and in
their order. After a block, the test waits for the state that the page promises, and does the steps that the page gives
in prose. lab/manual.py says where each block runs. A Proofreader also compares the outputs that the page shows.
"""
import contextlib
import dataclasses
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
from lab.proofreader import Proofreader, WrongSample, fits
from lab.reader import PATIENCE_S, PROGRAMS, Reader
from lab.tools import BUILD, ROOT

FRONT = "10.99.0.200"


def unit_command(page, host):
    """The command line of the balancer's unit, with the options of this page's drop-in."""
    drop_in, = (block for block in manual.blocks(page) if block.language == "ini")
    options = re.search(r'OPTIONS=(.*)"', drop_in.text)[1].replace("%H", host.name)
    command = re.search(r"ExecStart=\S*/(.*)", (BUILD / "agent/static/fairlead-balancer.service").read_text())[1]
    return command.replace("$OPTIONS", options)


def wait_logged(host, text):
    log = host.folder / "fairlead.log"
    wait_for(lambda: log.exists() and text in log.read_text(), PATIENCE_S, f"{host.name} logs {text!r}")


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


class SampleTest(unittest.TestCase):
    TABLES = """\
SERVER      STATE   WEIGHT  ACTIVE  IN      HEALTH
10.99.0.11  active       1      14  15 B/s  up for 7s: connected

NODE   USABLE  HOLDS
host1  2 of 2  -
"""

    def test_only_a_block_without_prose_before_it_is_a_sample(self):
        for between, sample in (("\n", "yes\n"), ("\nA drawing:\n\n", None), ("\n# Next\n\n", None)):
            with self.subTest(between=between):
                typed, _ = manual.parse("README.md", f"```sh\n# on host1\necho yes\n```\n{between}```text\nyes\n```\n")
                self.assertEqual(typed.sample, sample)

    def test_volatile_parts_may_differ(self):
        for shown, printed in (("  14", "2000"), ("15 B/s", "3.5 kB/s"), ("7s", "2m"), ("2  -", "2  10.99.0.200")):
            with self.subTest(printed=printed):
                self.assertIn(shown, self.TABLES)
                self.assertTrue(fits(self.TABLES, self.TABLES.replace(shown, printed)))

    def test_all_else_must_be_equal(self):
        for shown, printed in ((".11", ".12"), ("active", "failed"), (" 1 ", " 2 "), ("ACTIVE", "OPEN  "), ("up for", "down for"),
                               ("2 of", "1 of"), ("host1", "host2"), ("connected\n", "connected\nwarning\n"), ("host1  2 of 2  -\n", "")):
            with self.subTest(printed=printed):
                self.assertFalse(fits(self.TABLES, self.TABLES.replace(shown, printed)))

    def test_dots_leave_out_only_their_place(self):
        sample = "...\nok peers ...\n0 faults\n"
        self.assertTrue(fits(sample, "ok mode\nok nic\nok peers 2 of 2\n0 faults\n"))
        self.assertFalse(fits(sample, "ok mode\nfault peers 1 of 2\n0 faults\n"))
        self.assertFalse(fits(sample, "ok peers 2 of 2\nwarning sync\n0 faults\n"))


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
        refusal, = (block.text for block in manual.blocks("docs/remote.md") if block.text.startswith("Error response"))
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
        with Proofreader("docs/tutorial-static-pair.md", hosts=2, servers=2) as reader, contextlib.ExitStack() as stack:
            (first, second), client = reader.lab.hosts, reader.lab.client
            self.assertEqual(reader.run("Write the mesh file"), "")
            reader.run("Start")
            wait_logged(first, "this node holds it")
            reader.run("Start")
            wait_logged(second, " ready\n")
            reader.run("Send traffic")
            reader.look("Look at a node")
            self.assert_wrong_sample_fails(reader, "2/2", "1/2")
            reader.look("Look at a node", 4)

            connections = {}
            while len(connections) < 2:
                connection = stack.enter_context(Http(client, FRONT, 80))
                connections[connection.get("/")] = connection
            reader.run("Drain a server")
            self.assertRegex(reader.run("Drain a server"), r"drain +1 +[1-9]")
            self.assertEqual(reader.servers_at(FRONT), {("server2", FRONT)})
            reader.run("Drain a server")
            self.assertEqual(len(reader.servers_at(FRONT)), 2)

            before = connection.whoami()
            source = f"{client.ip}:{connection.socket.getsockname()[1]} "
            wait_for(lambda: re.search(f"{source}.* established", second.fairlead("flows")), PATIENCE_S, "host2 has the connection")
            first.run("ip link set eth0 down")
            wait_logged(second, "this node holds it")
            self.assertEqual(connection.whoami(), before)
            self.assertRegex(reader.run("Lose a balancer"), "holder +eth0 +host2")
            reader.look("Lose a balancer")

            self.return_under_systemd(reader, first)
            self.assertIn(" holder ", second.fairlead("addresses"))
            shutil.copytree(ROOT / "agent/daemon/metrics/monitoring", client.folder / "monitoring")
            reader.run("Ask Prometheus")
            wait_for(lambda: client.output("promtool query instant http://localhost:9091 up").count("=> 1 ") == 2, PATIENCE_S,
                     "Prometheus reads both nodes")

    def assert_wrong_sample_fails(self, reader, right, wrong):
        """Types the next block with a changed sample, and leaves it to be typed again."""
        block = reader.left[0]
        reader.left.insert(0, dataclasses.replace(block, sample=block.sample.replace(right, wrong)))
        self.assertRaises(WrongSample, reader.run, block.heading)

    @staticmethod
    def return_under_systemd(reader, host):
        """The daemon gets the command line that the unit and the tutorial's drop-in give it."""
        host.run("kill $(pidof fairlead-balancer)")
        wait_for(lambda: host.run("pidof fairlead-balancer", check=False).returncode, PATIENCE_S, "the daemon has ended")
        host.run("ip link set eth0 up; rm fairlead.log", cwd=host.folder)
        reader.shell(host, f"{unit_command('docs/tutorial-static-pair.md', host)} 2> fairlead.log &", "the unit")
        wait_logged(host, " ready\n")

    def test_balancers(self):
        with Proofreader("docs/tutorial-cluster.md", hosts=3, servers=2) as reader:
            reader.run("Create it")
            for host in reader.lab.hosts:
                host.engine.start()
            reader.create_cluster("Create it")
            reader.run("Apply a file")
            wait_for(lambda: len(reader.servers_at(FRONT)) == 2, PATIENCE_S, "both servers answer")
            reader.run("Apply a file")
            self.assertNotIn("tc-filters", reader.look("Look at the cluster", 5))
            reader.run("Change servers")
            reader.look("Change servers", 2)
            reader.run("Undo a mistake", 2)
            wait_for(lambda: len(reader.servers_at(FRONT)) == 2, PATIENCE_S, "both servers answer again")
            reader.machines["server2"].programs.stop()
            self.assertEqual(reader.servers_at(FRONT), {("server1", FRONT)})
            reader.look("Lose a server")
            self.assertEqual(reader.run("The HTTP API").count("applied"), 3)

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
            reader.shell(first, f"{unit_command('docs/install.md', first)} --check", "the unit")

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
