#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Prometheus on the mesh that it watches, by the stack file that users get; its alerts, and Grafana's dashboards.

    host1 (manager): prometheus, grafana's place      client1: wrk against both nodes' port 8000
    host2                                             web: 3 tasks
"""
import json
import pathlib
import re
import subprocess
import time
import unittest
import urllib.parse

from swarm_support import Swarm, image, wait_for

from lab import debian

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "agent/daemon/metrics/monitoring"
DASHBOARDS = sorted((FOLDER / "grafana/dashboards").glob("*.json"))
CASES = pathlib.Path(__file__).with_name("metrics_rules.yml")
DISCOVERY = """
scrape_configs:
  - job_name: {role}
    dockerswarm_sd_configs: [{{host: "unix:///var/run/docker.sock", role: {role}}}]
"""


def images():
    """What the stack file names: {"prometheus": "prom/prometheus:v2.55.1", ...}"""
    text = (FOLDER / "stack.yml").read_text(encoding="utf-8")
    return {name.split("/")[1].split(":")[0]: name for name in re.findall(r"image: \$\{\w+:-(.+)\}", text)}


def queries(path):
    """(panel, expression) of a dashboard, as Grafana asks while all of a variable's values are chosen."""
    dashboard = json.loads(path.read_text(encoding="utf-8"))
    for panel in dashboard["panels"]:
        for target in panel["targets"]:
            yield f'{path.stem}: {panel["title"]}', re.sub(r"\$(service|instance)\b", ".+", target["expr"])


class MonitoringTest(Swarm):
    hosts = 2

    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.engine.arguments = ("--metrics-addr", "0.0.0.0:9323")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        names = images()
        for archive in (debian.prometheus(cls.lab.dir / "prometheus.tar", names["prometheus"]),
                        image.nginx(cls.lab.dir / "grafana.tar", cls.lab.tools / "rootfs", [names["grafana"]])):
            cls.manager.docker("load", "-i", archive, timeout=120)

    def tearDown(self):
        self.docker("stack", "rm", "monitoring", timeout=60)
        super().tearDown()

    def ask(self, path, **arguments):
        """Of Prometheus' API, from its own node, as an administrator does."""
        url = f"http://127.0.0.1:9090/api/v1/{path}?{urllib.parse.urlencode(arguments)}"
        said = self.manager.run(["curl", "-sS", "-m", "20", url], check=False).stdout
        return json.loads(said)["data"] if said.startswith('{"status":"success"') else None

    def empty(self):
        """Panels without data."""
        return [f"{name}: {query}" for path in DASHBOARDS if path.stem != "servers" for name, query in queries(path)
                if not (self.ask("query", query=query) or {}).get("result")]

    def test_watches_the_mesh_that_it_runs_on(self):
        self.docker("stack", "deploy", "-c", FOLDER / "stack.yml", "monitoring", timeout=120)
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        self.docker("service", "create", "--detach", "--name=short", "--restart-delay=1s", "nginx", "false")
        ask = ["wrk", "-t1", "-c2", "-d", "600s", "-H", "Connection: close"]
        load = [self.lab.client.popen([*ask, f"http://{host.ip}:8000/"], stdout=subprocess.DEVNULL)
                for host in self.lab.hosts]

        def targets():
            found = (self.ask("targets", state="active") or {}).get("activeTargets", ())
            return sorted((target["labels"]["job"], target["labels"].get("service") or target["labels"]["instance"])
                          for target in found if target["health"] == "up")
        nodes = [("fairlead", "host1"), ("fairlead", "host2")]
        itself = ("services", "monitoring_prometheus")
        wait_for(lambda: set(targets()) >= {*nodes, itself}, 90, "all are scraped", every=1)
        end = time.monotonic() + 90
        while (empty := self.empty()) and time.monotonic() < end:
            time.sleep(2)
        self.assertEqual(empty, [], "every panel has data")
        rules = [rule for group in self.ask("rules")["groups"] for rule in group["rules"]]
        self.assertGreater(len(rules), 20)
        self.assertEqual([rule for rule in rules if rule["health"] != "ok"], [])
        refused = self.lab.client.run(["curl", "-s", "-m", "2", f"http://{self.manager.ip}:9090/"], check=False)
        self.assertEqual(refused.returncode, 28, "strangers get no answer")
        for process in load:
            process.terminate()

    def test_service_discovery(self):
        """Prometheus' own client of the Engine API finds nodes, services and tasks."""
        self.docker("service", "create", "--name=web", "--replicas=2", "--label=team=a", "-p", "8000:80", "nginx")
        self.running("web", 2)
        found = {}
        for role in ("nodes", "services", "tasks"):
            path = self.lab.dir / f"{role}.yml"
            path.write_text(DISCOVERY.format(role=role), encoding="utf-8")
            said = self.manager.run(["promtool", "check", "service-discovery", "--timeout=5s", path, role], check=False)
            self.assertEqual(said.returncode, 0, said.stderr)
            found[role] = [target["discoveredLabels"] for target in json.loads(said.stdout)]
        meta = "__meta_dockerswarm_"
        self.assertEqual(sorted(labels[f"{meta}node_hostname"] for labels in found["nodes"]), ["host1", "host2"])
        self.assertEqual({(labels[f"{meta}service_name"], labels[f"{meta}service_label_team"])
                          for labels in found["services"]}, {("web", "a")})
        self.assertEqual({labels[f"{meta}task_state"] for labels in found["tasks"]}, {"running"})
        self.assertEqual(len({labels[f"{meta}task_id"] for labels in found["tasks"]}), 2)


class RulesTest(unittest.TestCase):
    def test_every_alert_fires_when_it_is_to(self):
        said = subprocess.run(["promtool", "test", "rules", CASES], text=True, check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        self.assertEqual(said.returncode, 0, said.stdout)
        alerts = re.findall(r"- alert: (\w+)", (FOLDER / "prometheus/rules/alerts.yml").read_text(encoding="utf-8"))
        self.assertEqual(sorted(alerts), sorted(set(re.findall(r"- name: (\w+)", CASES.read_text(encoding="utf-8")))))


# Grafana's published schema of dashboards (kinds/dashboard/dashboard_kind.cue, schemaVersion 36 and up), as far as ours
# go: members that there are, of these types or among these values.
GRID = {"x": range(24), "y": int, "w": range(1, 25), "h": int}
SOURCE = {"type": str, "uid": str}
FIELD = {"unit": str, "noValue": str, "min": int, "max": int, "decimals": int, "custom": dict, "mappings": [dict],
         "thresholds": {"mode": ("absolute", "percentage"), "steps": [{"color": str, "value": (int, type(None))}]}}
PANEL = {"id": int, "type": ("timeseries", "stat", "bargauge"), "title": str, "description": str, "gridPos": GRID,
         "datasource": SOURCE, "targets": [{"refId": str, "expr": str, "legendFormat": str, "instant": bool}],
         "options": dict,
         "fieldConfig": {"defaults": FIELD, "overrides": list}}
VARIABLE = {"type": ("query", "adhoc", "constant", "datasource", "interval", "textbox", "custom", "system"),
            "name": str, "label": str, "datasource": SOURCE, "query": {"query": str, "refId": str}, "hide": (0, 1, 2),
            "refresh": (0, 1, 2), "sort": range(7), "multi": bool, "includeAll": bool, "allValue": str, "current": dict}
LINK = {"title": str, "type": ("link", "dashboards"), "icon": str, "tooltip": str, "url": str, "tags": [str],
        "asDropdown": bool, "targetBlank": bool, "includeVars": bool, "keepTime": bool}
ANNOTATION = {"name": str, "datasource": SOURCE, "enable": bool, "iconColor": str, "expr": str, "titleFormat": str}
DASHBOARD = {"uid": str, "title": str, "description": str, "tags": [str], "schemaVersion": range(36, 42),
             "editable": bool, "graphTooltip": (0, 1, 2), "refresh": str, "time": {"from": str, "to": str},
             "timezone": str, "links": [LINK], "annotations": {"list": [ANNOTATION]},
             "templating": {"list": [VARIABLE]}, "panels": [PANEL]}


def misfits(value, schema, where=""):
    """Places of a JSON value that a schema does not allow."""
    if isinstance(schema, dict):
        if not isinstance(value, dict):
            return [f"{where}: no object"]
        unknown = [f"{where}.{name}: not in the schema" for name in value if name not in schema]
        return unknown + [found for name in value if name in schema
                          for found in misfits(value[name], schema[name], f"{where}.{name}")]
    if isinstance(schema, list):
        if not isinstance(value, list):
            return [f"{where}: no list"]
        return [found for i, item in enumerate(value) for found in misfits(item, schema[0], f"{where}[{i}]")]
    if isinstance(schema, type):
        return [] if type(value) is schema else [f"{where}: {value!r}"]
    fits = any(type(value) is one if isinstance(one, type) else value == one for one in schema)
    return [] if fits else [f"{where}: {value!r}"]


class DashboardsTest(unittest.TestCase):
    def test_they_fit_grafanas_schema(self):
        self.assertEqual(len(DASHBOARDS), 6)
        sources = (FOLDER / "grafana/datasources/prometheus.yml").read_text(encoding="utf-8")
        source = re.search(r"uid: (\w+)", sources)[1]
        for path in DASHBOARDS:
            with self.subTest(dashboard=path.stem):
                dashboard = json.loads(path.read_text(encoding="utf-8"))
                self.assertEqual(misfits(dashboard, DASHBOARD), [])
                self.assertTrue(set(dashboard) >= {"uid", "title", "schemaVersion", "panels"})
                self.assertEqual({panel["datasource"]["uid"] for panel in dashboard["panels"]}, {source})
                taken = set()
                for panel in dashboard["panels"]:
                    at = panel["gridPos"]
                    cells = {(at["x"] + x, at["y"] + y) for x in range(at["w"]) for y in range(at["h"])}
                    self.assertFalse(cells & taken or at["x"] + at["w"] > 24, panel["title"])
                    taken |= cells

    def test_single_values_are_the_present_ones(self):
        """A range query would show a former leader, and a count that no node gives any more."""
        for path in DASHBOARDS:
            for panel in json.loads(path.read_text(encoding="utf-8"))["panels"]:
                self.assertEqual({target.get("instant", False) for target in panel["targets"]}, {panel["type"] != "timeseries"},
                                 panel["title"])

    def test_it_finds_misfits(self):
        wrong = {"title": 1, "panel": [], "graphTooltip": 3, "panels": [{"id": "1"}]}
        self.assertEqual(len(misfits(wrong, DASHBOARD)), 4)


if __name__ == "__main__":
    unittest.main()
