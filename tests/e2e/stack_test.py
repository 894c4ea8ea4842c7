#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A stack as users write it: services that find each other by name, wherever they run.

    client1 --:8000--> web (nginx) --"front"--> app --"back", internal--> db (PostgreSQL), cache (Redis)
"""
import pathlib
import re
import secrets
import sys
import unittest

from swarm_support import Swarm, image, wait_for

from lab import debian

APP = pathlib.Path(__file__).with_name("stack_app.py")
OF_REDIS = ("async_timeout", "deprecated", "wrapt", "packaging")  # it needs fewer in Debian 13
PACKAGES = ("redis", "psycopg2", *(name for name in OF_REDIS if (debian.PACKAGES / name).exists()))
FRONT = image.NGINX_CONF.replace('location / { return 200 "$hostname $remote_addr VERSION\\n"; }',
                                 "location / { proxy_pass http://app:8000; }").replace("VERSION", "front")
STACK = """
version: "3.8"
services:
  web:
    image: nginx
    ports: ["8000:80"]
    networks: [front]
    configs: [{source: front, target: /etc/nginx/nginx.conf}]
    deploy: {replicas: 2}
  app:
    image: app:1
    networks: [front, back]
    secrets: [password]
    healthcheck: {test: [CMD-SHELL, "grep -q :1F40 /proc/net/tcp"], interval: 1s, start_period: 60s} # it listens on 8000
    deploy:
      replicas: 3
      update_config: {order: start-first, monitor: 100ms}
  db:
    image: postgres:15
    networks: [back]
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["data:/var/lib/postgresql/data/"]
  cache:
    image: redis:7
    networks: [back]
networks:
  front:
  back: {internal: true}
volumes:
  data:
configs:
  front: {file: ./nginx.conf}
secrets:
  password: {file: ./password}
"""


class StackTest(Swarm):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        archives = [debian.postgres(cls.lab.dir / "postgres.tar"), debian.redis(cls.lab.dir / "redis.tar"),
                    debian.python(cls.lab.dir / "app.tar", "app:1", APP.read_text(encoding="utf-8"), PACKAGES)]
        for host in cls.lab.hosts:
            for archive in archives:
                host.docker("load", "-i", archive)
        for name, text in (("nginx.conf", FRONT), ("password", secrets.token_hex(16)), ("stack.yml", STACK)):
            (cls.lab.dir / name).write_text(text, encoding="utf-8")

    def setUp(self):
        self.docker("stack", "deploy", "-c", self.lab.dir / "stack.yml", "shop", timeout=120)
        self.running("shop_app", 3, timeout=90)
        self.running("shop_web", 2, timeout=90)
        for host in self.lab.hosts:
            wait_for(lambda host=host: self.is_whole(host), 90, f"the page comes by {host.name}")

    def tearDown(self):
        self.docker("stack", "rm", "shop", timeout=60)
        super().tearDown()

    def visit(self, host):
        """(number by Redis, count by PostgreSQL, who says so); None: the page does not come, or says why."""
        said = self.lab.client.curl(f"http://{host.ip}:8000/", check=False, timeout=10)
        found = re.fullmatch(r"visit (\d+) of (\d+) by (\w+)", said.strip())
        return found and (int(found[1]), int(found[2]), found[3])

    def is_whole(self, host):
        """Each of the two fronts takes the application's tasks in turn, so of six visits one has three."""
        visits = [self.visit(host) for _ in range(6)]
        return all(visits) and len({visit[2] for visit in visits}) == 3

    def test_each_tier_finds_the_next(self):
        first = self.visit(self.manager)
        visits = [self.visit(host) for host in self.lab.hosts * 4]
        self.assertEqual([visit[:2] for visit in visits], [(first[0] + i, first[1] + i) for i in range(1, 13)])
        self.assertEqual(len({visit[2] for visit in visits}), 3, "all of the application's tasks")

    def test_updates_fail_no_request(self):
        ask = "until [ -e {end} ]; do curl -s -m 20 -w ' %{{http_code}}\\n' http://{ip}:8000/; done"
        end = self.lab.dir / "updated"
        load = [self.lab.client.popen(["sh", "-c", ask.format(end=end, ip=host.ip)], stdout=-1, text=True)
                for host in self.lab.hosts * 2]
        self.docker("service", "update", "--force", "shop_app", timeout=170)
        end.touch()
        answers = [line for process in load for line in process.communicate(timeout=60)[0].splitlines()]
        self.assertGreater(len(answers), 6)
        failed = [answer for answer in answers if not re.fullmatch(r"visit \d+ of \d+ by \w+ 200", answer)]
        self.assertEqual(failed, [], self.docker("service", "logs", "--tail", "50", "shop_web") if failed else "")

    def test_database_keeps_its_data_through_an_update(self):
        before = self.visit(self.manager)
        self.docker("service", "update", "--force", "shop_db", timeout=120)
        after = wait_for(lambda: self.visit(self.manager), 60, "the page is back")
        self.assertGreater(after[1], before[1])

    def test_database_node_loses_its_power(self):
        """The application goes on by name, and is not started anew."""
        tasks = {task["ID"] for task in self.manager.engine.tasks("shop_app")}
        node = self.manager.engine.tasks("shop_db")[0]["NodeID"]
        lost = next(host for host in self.lab.hosts if host.name == self.docker("node", "inspect", "-f",
                                                                                "{{.Description.Hostname}}", node))
        if lost is self.manager:
            self.docker("service", "update", "--constraint-add", "node.role==worker", "shop_db", timeout=120)
            return self.test_database_node_loses_its_power()
        there = {task["ID"] for task in self.manager.engine.tasks("shop_app") if task["NodeID"] == node}
        self.lab.power_off(lost)
        try:
            wait_for(lambda: self.visit(self.manager), 60, "the page is back")
            self.assertLessEqual(tasks - there, {task["ID"] for task in self.manager.engine.tasks("shop_app")})
        finally:
            self.lab.power_on(lost)
            lost.engine.start()
        return None


if __name__ == "__main__":
    sys.exit(unittest.main())
