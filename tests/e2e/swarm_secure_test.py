# SPDX-License-Identifier: BSD-2-Clause
"""
Locks, tokens and certificates of a cluster, by docker's own command line.

    host1, host2, host3 (managers)    host4 (worker)
"""
import re
import subprocess
import unittest

from swarm_support import Swarm, wait_for

KEY = re.compile(r"^    (SWMKEY-1-[A-Za-z0-9+/]{43})$", re.M)
LOCKED = ('Swarm is encrypted and needs to be unlocked before it can be used. '
          'Please use "docker swarm unlock" to unlock it.')


class SecureTest(Swarm):
    hosts, managers, clients = 4, 3, 0
    # What is locked is away meanwhile: on a busy machine for longer than the 3 s after which its tasks would move.
    init = ["--autolock", "--dispatcher-heartbeat", "20s"]

    def setUp(self):
        self.docker("service", "create", "--name=web", "--replicas=4", "nginx")
        self.tasks = self.containers()

    def containers(self):
        """Of each task its container, its process and where it is."""
        return {task["ID"]: (task["Status"]["ContainerStatus"]["PID"], task["NodeID"]) for task in self.running("web", 4)}

    def ready(self, count=4):
        def are():
            nodes = self.manager.engine.get("/nodes")
            return len(nodes) == count and all(node["Status"]["State"] == "ready" and
                                               node.get("ManagerStatus", {}).get("Reachability", "reachable") == "reachable"
                                               for node in nodes)
        wait_for(are, 30, "every node is ready, every manager reachable")

    def restart(self, host, locked):
        host.engine.ask("GET", "/swarm")  # a manager answers when it knows what the others know
        host.engine.stop()
        host.engine.start()

        def state():
            return host.docker("info", "--format", "{{.Swarm.LocalNodeState}} {{.Swarm.Error}}")
        if locked:
            self.assertEqual(state(), f"locked {LOCKED}")
        else:
            wait_for(lambda: state() == "active ", 30, "it is active, and has heard of the leader")

    def unlock(self, host, key, says=""):
        self.assertEqual(host.docker("swarm", "unlock", input=f"{key}\n", check=False), says)

    def key(self):
        return self.docker("swarm", "unlock-key", "-q")

    # -- autolock ---------------------------------------------------------------------------------
    def test_autolock(self):
        host = self.lab.hosts[2]
        first = self.key()
        self.assertEqual(KEY.findall(self.founded), [first])
        self.restart(host, locked=True)
        self.assertEqual(host.docker("node", "ls", check=False), f"Error response from daemon: {LOCKED}")
        self.assertEqual(host.engine.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "ForceNewCluster": True}),
                         (503, {"message": LOCKED}))
        self.assertEqual(host.docker("swarm", "leave", check=False),
                         "Error response from daemon: Swarm is encrypted and locked. Please unlock it first or use "
                         "`--force` to ignore this message.")
        refused = "Error response from daemon: swarm could not be unlocked: invalid key provided"
        self.unlock(host, "SWMKEY-1-" + "A" * 43, refused)
        self.unlock(host, first)
        self.unlock(host, first, "Error: swarm is not locked")
        self.ready()
        self.assertIn("Leader", host.docker("node", "ls"))

        said = self.docker("swarm", "unlock-key", "--rotate")
        second = self.key()
        self.assertEqual(KEY.findall(said), [second])
        self.assertNotEqual(first, second)
        self.restart(host, locked=True)
        self.unlock(host, first, refused)
        self.unlock(host, second)
        self.ready()

        self.assertEqual(self.docker("swarm", "update", "--autolock=false"), "Swarm updated.")
        self.assertEqual(self.docker("swarm", "unlock-key", check=False), "no unlock key is set")
        self.restart(host, locked=False)
        self.ready()
        said = self.docker("swarm", "update", "--autolock=true")
        self.assertEqual(KEY.findall(said), [self.key()])
        self.restart(host, locked=True)
        self.unlock(host, self.key())
        self.ready()

        # A worker has nothing to lock. When it is a manager again, the key is that of now.
        self.docker("node", "demote", host.name)
        wait_for(lambda: not host.engine.get("/info")["Swarm"]["ControlAvailable"], 20, "it is a worker")
        host.engine.kill()
        host.engine.start()
        self.assertEqual(host.docker("info", "--format", "{{.Swarm.LocalNodeState}}"), "active")
        self.docker("swarm", "unlock-key", "--rotate")
        self.docker("node", "promote", host.name)
        wait_for(lambda: "Reachable" in self.docker("node", "ls", "--filter", f"name={host.name}"), 20, "a manager again")
        key = self.key()
        host.engine.stop()
        host.engine.start()
        self.assertEqual(host.engine.get("/info")["Swarm"]["LocalNodeState"], "locked")
        self.assertEqual(host.engine.ask("POST", "/swarm/unlock", {"UnlockKey": key}), (200, None))
        self.ready()
        self.assertEqual(self.containers(), self.tasks, "tasks do not notice a lock")

    # -- join tokens ------------------------------------------------------------------------------
    def test_join_token_rotation(self):
        old = self.docker("swarm", "join-token", "-q", "worker")
        manager = self.docker("swarm", "join-token", "-q", "manager")
        said = self.docker("swarm", "join-token", "--rotate", "worker")
        new = self.docker("swarm", "join-token", "-q", "worker")
        self.assertTrue(said.startswith("Successfully rotated worker join token.\n\n"), said)
        self.assertIn(f"    docker swarm join --token {new} {self.manager.ip}:2377", said)
        self.assertNotEqual(old, new)
        self.assertEqual(self.docker("swarm", "join-token", "-q", "manager"), manager)
        host = self.lab.hosts[3]
        before = host.engine.get("/info")["Swarm"]["NodeID"]
        host.docker("swarm", "leave")
        self.assertIn("A valid join token is necessary to join this cluster",
                      host.docker("swarm", "join", "--token", old, f"{self.manager.ip}:2377", check=False))
        host.docker("swarm", "join", "--token", new, f"{self.manager.ip}:2377")
        self.docker("node", "rm", "--force", before)
        self.ready()

    # -- certificates -----------------------------------------------------------------------------
    def lives(self, host, hours):
        """Whether its certificate is good for so long."""
        path = host.folder / "state/certificates/swarm-node.crt"
        return subprocess.run(["openssl", "x509", "-in", path, "-noout", "-checkend", str(hours * 3600)], check=False,
                              stdout=subprocess.DEVNULL).returncode == 0

    def test_certificate_expiry_and_ca_rotation(self):
        self.assertIn("minimum certificate expiry time is: 1h0m0s",
                      self.docker("swarm", "update", "--cert-expiry=10m", check=False))
        self.assertEqual(self.docker("swarm", "update", "--cert-expiry=48h"), "Swarm updated.")
        self.assertIn("Expiry Duration: 2 days", self.docker("info"))
        old = self.docker("swarm", "ca")
        said = self.docker("swarm", "ca", "--rotate", timeout=60)
        new = self.docker("swarm", "ca")
        self.assertNotEqual(old, new)
        self.assertTrue(said.endswith(new), said)
        self.assertIn("rotated TLS certificates:", said)
        self.ready()
        self.assertEqual(self.containers(), self.tasks, "tasks do not notice another root")
        for node in self.manager.engine.get("/nodes"):
            self.assertEqual(node["Description"]["TLSInfo"]["TrustRoot"].strip(), new)
        for host in self.lab.hosts:
            self.assertEqual([self.lives(host, 47), self.lives(host, 49)], [True, False])
        # What is on disk is of the new root, too.
        for host in self.lab.hosts[1:3]:
            self.restart(host, locked=True)
            self.unlock(host, self.key())
        self.restart(self.lab.hosts[3], locked=False)
        self.ready()
        self.assertEqual(self.containers(), self.tasks)


# Only what certificates are judged by: jemalloc asks clock_gettime() before a program begins.
AHEAD = """
#include <time.h>
time_t time(time_t *out)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	now.tv_sec += DAYS * 86400;
	if (out) *out = now.tv_sec;
	return now.tv_sec;
}
"""


class ExpiredTest(Swarm):
    """A manager that was off for longer than its certificate lives."""
    hosts, clients = 1, 0

    def later(self, days):
        library = self.lab.dir / f"ahead{days}.so"
        subprocess.run(["gcc", "-shared", "-fPIC", f"-DDAYS={days}", "-x", "c", "-", "-o", library], input=AHEAD, text=True,
                       check=True)
        self.manager.engine.stop()
        self.manager.engine.environment = {"LD_PRELOAD": str(library)}
        self.manager.engine.start()
        expired = "Swarm certificates have expired. To replace them, leave the swarm and join again."
        self.assertEqual(self.docker("info", "--format", "{{.Swarm.LocalNodeState}} {{.Swarm.Error}}"), f"error {expired}")
        self.assertEqual(self.docker("node", "ls", check=False), f"Error response from daemon: {expired}")
        self.assertIn("already part of a swarm", self.docker("swarm", "init", check=False))

    def test_expired_manager(self):
        self.docker("service", "create", "--name=web", "--replicas=2", "nginx")
        before = {task["ID"] for task in self.running("web", 2)}
        self.later(100)
        self.docker("swarm", "init", "--force-new-cluster")
        wait_for(lambda: "Ready" in self.docker("node", "ls"), 20, "it talks to itself again")
        self.assertEqual({task["ID"] for task in self.running("web", 2)}, before)
        self.later(200)
        self.docker("swarm", "leave")
        self.docker("swarm", "init")
        self.assertEqual(self.docker("service", "ls", "-q"), "")


if __name__ == "__main__":
    unittest.main()
