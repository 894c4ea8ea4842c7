# SPDX-License-Identifier: BSD-2-Clause
"""HAProxy in front of the nodes: round robin, no retries, a new connection for each request."""
import collections

from .waiting import wait_for

FRONTEND_PORT = 8080
CONFIG = """global
    nbthread 1
    maxconn 1000
    log stdout format raw local0
defaults
    mode http
    log global
    log-format "%ST %ts %Ta"
    option httpclose
    retries 0
    timeout connect {patience_s}s
    timeout client {patience_s}s
    timeout server {patience_s}s
listen mesh
    bind {address}:{port}
    balance roundrobin
    http-reuse never
"""


class HAProxy:
    """with HAProxy(machine, ["ADDRESS:PORT", ...]) as proxy: proxy.load(client, count)"""

    def __init__(self, machine, backends, patience_s=20):
        self._machine, self._patience_s = machine, patience_s
        self._config, self._log = machine.folder / "haproxy.cfg", machine.folder / "haproxy.log"
        self._config.write_text(CONFIG.format(address=machine.ip, port=FRONTEND_PORT, patience_s=patience_s) + "".join(
            f"    server node{number} {backend}\n" for number, backend in enumerate(backends, 1)))

    def __enter__(self):
        with open(self._log, "wb") as log:
            self._process = self._machine.popen(["haproxy", "-db", "-f", self._config], stdout=log)
        wait_for(lambda: self._machine.output(f"ss -Hltn sport = :{FRONTEND_PORT}"), 10, "HAProxy listens")
        return self

    def __exit__(self, *exception):
        self._process.kill()
        self._process.wait()

    def load(self, client, count, tasks, parallel=32, timeout=120):
        """Sends so many requests from a machine. Returns those that none of the named tasks answered: {outcome: count}."""
        flows = client.flows(f"{self._machine.ip}:{FRONTEND_PORT}", count, parallel=parallel, timeout=timeout,
                             wait_ms=3000 * self._patience_s)
        return {**flows.errors, **{word: times for word, times in flows.answers.items() if word not in tasks}}

    def summary(self):
        """Statuses, termination states and latencies from HAProxy's log."""
        rows = [words for words in map(str.split, self._log.read_text().splitlines()) if len(words) == 3]
        times_ms = sorted(int(row[2]) for row in rows)
        outcomes = collections.Counter(f"{status} {state}" for status, state, _ in rows)
        tail = ", ".join(f"p{share:g} {times_ms[int(share / 100 * (len(times_ms) - 1))]}" for share in (50, 99, 99.9, 99.99, 100))
        return f"{dict(outcomes)}; ms: {tail}; {sum(time >= 200 for time in times_ms)} took 200 ms or more"
