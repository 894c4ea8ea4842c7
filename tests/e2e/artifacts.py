# SPDX-License-Identifier: BSD-2-Clause
"""
README.md's first example in XDP, with an HTTP check and an SRV name, from a release's files. artifacts_test.py and
tests/nightly/fresh use it.

    client1, with dnsmasq -- switch --+-- host1: the balancer, in a root of its own
                                      +-- server1, server2: nginx
"""
import json
import re
import shutil
import signal
import subprocess
import unittest

from premises import body_of
from support import Lab, wait_for
from lab import manual, tools
from lab.servers import HTTP, Farm

PORT, NAMED_PORT = 8000, 8001
START_S = 60
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/bin"
DAEMON = ("--static", "/etc/fairlead/mesh.json", "--uplink-mode", "xdp")
SHARED = ("/proc", "/sys", "/dev", "/run", "/etc/fairlead")
ENTER = f"""
for path in {" ".join(SHARED)}; do
    mkdir -p "$0$path"
    mount --rbind $path "$0$path"
done
cp /etc/resolv.conf "$0/etc"
PATH={PATH} exec chroot "$0" "$@"
"""
check = unittest.TestCase()


def in_root(root):
    """The words before a command."""
    return ["unshare", "--mount", "sh", "-ec", ENTER, root]


def beside_busybox(release, root):
    """Makes a root that has only busybox, and installs the archive as the manual says."""
    for folder in "bin", "usr/local":
        (root / folder).mkdir(parents=True)
    shutil.copy(tools.BUSYBOX, root / "bin")
    shutil.copy(*release.glob("*.tar.gz"), root)
    subprocess.run(["chroot", root, "/bin/busybox", "--install", "-s", "/bin"], check=True)
    subprocess.run(["unshare", "--mount", "sh", "-ec", 'mkdir "$0/proc"; mount -t proc proc "$0/proc"; exec chroot "$0" "$@"', root,
                    "sh", "-ec", manual.script("archive")], env={"PATH": PATH}, check=True)
    return root


def documented_container():
    """The capabilities and the bound folders of the manual's `docker run`."""
    text, = (block.text for block in manual.blocks("docs/privileges.md") if "docker run" in block.text)
    return [f"CAP_{name}" for name in re.findall(r"--cap-add (\w+)", text)], re.findall(r"-v ([^:]+):", text)


class Site:
    def __enter__(self):
        self.lab = Lab(hosts=1, clients=1, watch_loops=False)
        self.host, self.client = self.lab.host(1), self.lab.client
        farm = Farm(self.lab)
        self.servers = [farm.add(name).start(echo=(), lines=()) for name in ("server1", "server2")]
        self.client.popen(["dnsmasq", "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--local=/test/",
                           f"--host-record=one.test,{self.servers[0].ip}", f"--srv-host=_http._tcp.test,one.test,{HTTP},1,1"],
                          stderr=subprocess.DEVNULL)
        wait_for(lambda: self.client.output("ss -Hlun sport = :53"), START_S, "dnsmasq listens")
        mesh = manual.mesh_files("README.md")[0]
        mesh["services"][0]["check"] = {"type": "http", "path": "/whoami", "interval": "1s", "timeout": "1s", "rise": 1, "fall": 2}
        mesh["services"].append({"name": "named", "ports": [{"published": NAMED_PORT}], "backends": [{"address": "_http._tcp.test"}]})
        self.host.run(f"set -e; mkdir -p /etc/fairlead /run/fairlead /var/lib/fairlead; echo nameserver {self.client.ip} > /etc/resolv.conf\n"
                      "cat > /etc/fairlead/mesh.json", input=json.dumps(mesh))
        return self

    def __exit__(self, *_):
        self.lab.close()

    def try_root(self, root):
        self._play(lambda *words: [*in_root(root), "fairlead-balancer", *words])

    def try_image(self, release, folder):
        """Two other readers of OCI images unpack it. The root is read-only."""
        folder.mkdir()
        image, = release.glob("*.oci.tar")
        subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", f"oci-archive:{image}", f"oci:{folder}/layout:it"], check=True)
        subprocess.run(["umoci", "unpack", "--image", f"{folder}/layout:it", folder / "bundle"], check=True)
        spec = json.loads((folder / "bundle/config.json").read_text())
        entrypoint, *command = spec["process"]["args"]
        check.assertEqual(tuple(command), DAEMON[:2])
        capabilities, bound = documented_container()
        spec["root"]["readonly"] = True
        spec["process"] |= {"terminal": False, "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), capabilities)}
        spec["linux"] = {"namespaces": [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]}
        spec["mounts"] = [mount for mount in spec["mounts"] if mount["type"] != "cgroup"]
        spec["mounts"] += [{"destination": path, "source": path, "options": ["bind"]} for path in (*bound, "/etc/resolv.conf")]

        def container(*words):
            name = words[0].lstrip("-")
            spec["process"]["args"] = [entrypoint, *words]
            (folder / f"{name}.json").write_text(json.dumps(spec))
            return ["crun", "--cgroup-manager=disabled", "run", "--bundle", folder / "bundle", "--config", folder / f"{name}.json", name]
        self._play(container)

    def _answering(self, port):
        """100 connections miss a server with a third of the weight once in 10^17 runs."""
        names = set()
        for _ in range(100):
            if not (body := body_of(self.client, self.host.ip, port)):
                return None
            names.add(body.split()[0])
        return names

    def _play(self, balancer):
        """balancer(*words) is the command for the program with these arguments."""
        daemon = self.host.daemon
        since = daemon.log_path.stat().st_size
        with open(daemon.log_path, "ab") as log:
            daemon.process = self.host.popen(balancer(*DAEMON), stdout=log, stderr=log)
        daemon.wait_line("ready", since, START_S)
        check.assertIn("xdp on eth0", daemon.log(since))
        wait_for(lambda: self._answering(PORT) == {"server1", "server2"}, START_S, "both servers answer")
        wait_for(lambda: self._answering(NAMED_PORT) == {"server1"}, START_S, "the SRV record's server answers")

        self.servers[1].programs.pause()  # its kernel still accepts connections, so only an HTTP check notices
        wait_for(lambda: self._answering(PORT) == {"server1"}, START_S, "the hanging server is out")
        self.servers[1].programs.pause(False)
        check.assertIn(self.servers[1].ip, self.host.output(balancer("backends")))

        check.assertEqual(daemon.kill(signal.SIGTERM, START_S), 0)
        wait_for(lambda: self._answering(PORT), START_S, "forwarding outlives the daemon")
        self.host.run(balancer("detach"))
        check.assertIsNone(self._answering(PORT))
        check.assertNotIn("xdp", self.host.output("ip link show eth0"))
        self.host.run("rm -rf /run/fairlead/* /var/lib/fairlead/static")  # the next program must resolve and check by itself
