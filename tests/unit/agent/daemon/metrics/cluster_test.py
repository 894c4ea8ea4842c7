#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What Prometheus reads of a manager, a worker and a node in no swarm (cluster.c, metrics.c): cluster_test.py FAIRLEADD"""
import http.client
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import PATIENCE_S, BoxTest, Node, eventually, main  # noqa: E402

PORT = 9323


def scrape(node):
    """{series: value}"""
    connection = http.client.HTTPConnection(node.address, PORT, timeout=PATIENCE_S)
    connection.request("GET", "/metrics")
    lines = connection.getresponse().read().decode().splitlines()
    connection.close()
    return {line.rpartition(" ")[0]: float(line.split()[-1]) for line in lines if not line.startswith("#")}


class ClusterTest(unittest.TestCase):
    maxDiff = None

    def comes_to(self, node, wanted):
        """None: no such series."""
        def found():
            page = scrape(node)
            return {series: page.get(series) for series in wanted}
        try:
            eventually(lambda: found() == wanted, "the page")
        except AssertionError:
            self.assertEqual(found(), wanted)

    def test_as_a_cluster_grows(self):
        one, two = (Node(BoxTest.program, name, "--metrics-addr", f"0.0.0.0:{PORT}") for name in ("one", "two"))
        self.assertEqual({series: value for series, value in scrape(one).items() if series.startswith("swarm_")},
                         {"swarm_node_manager": 0})
        two.load()
        node = one.init()
        two.join(one)
        one.post("/secrets/create", {"Name": "word", "Data": "eA=="})
        one.serve("web", 2, "two", "sleep", "1000")
        one.serve("waits", 4, "nowhere")
        one.serve("fails", 1, "two", "false", RestartPolicy={"Condition": "any", "Delay": 1, "MaxAttempts": 2})
        self.comes_to(one, {
            f'swarm_node_info{{swarm_id="{one.get("/swarm")["ID"]}",node_id="{node}"}}': 1,
            "swarm_node_manager": 1, "swarm_manager_leader": 1, "fairlead_raft_leader_known": 1,
            "swarm_manager_services_total": 3, "swarm_manager_secrets_total": 1, "swarm_manager_configs_total": 0,
            **{f'swarm_manager_nodes{{state="{state}"}}': count for state, count in (("ready", 2), ("down", 0))},
            **{f'swarm_manager_tasks_total{{state="{state}"}}': count
               for state, count in (("new", 0), ("running", 2), ("pending", 4), ("failed", 3), ("orphaned", 0))},
            **{f'fairlead_service_{name}{{service="{service}"}}': count
               for service, counts in (("web", (2, 2, 0, 0)), ("waits", (0, 4, 0, 0)), ("fails", (0, 1, 3, 2)))
               for name, count in zip(("tasks_running", "tasks_wanted", "task_failures_total", "task_restarts_total"), counts)}})
        self.comes_to(one, {'fairlead_slot_missing_task{service="waits",name="waits.4"}': 1,
                            'fairlead_slot_missing_task{service="web",name="web.1"}': None,
                            'fairlead_slot_recent_failures{service="fails",name="fails.1"}': 3,
                            'fairlead_slot_recent_failures{service="web",name="web.1"}': None})
        self.comes_to(two, {"swarm_node_manager": 0, "swarm_manager_leader": None,
                            'engine_daemon_container_states_containers{state="running"}': 2})
        page = scrape(one)
        for name in ("swarm_raft_transaction_latency", "swarm_dispatcher_scheduling_delay", "fairlead_task_placement"):
            self.assertLess(page[f"{name}_seconds_sum"] / page[f"{name}_seconds_count"], PATIENCE_S, f"{name} is in seconds")
        two.post("/swarm/leave")
        self.comes_to(one, {'swarm_manager_nodes{state="ready"}': 1, 'swarm_manager_nodes{state="down"}': 1})
        self.assertEqual([two.stop(), one.stop()], [0, 0])


if __name__ == "__main__":
    main()
