# SPDX-License-Identifier: BSD-2-Clause
"""docs/tutorial-static-pair.md on two guests that have only the package fairlead-balancer. Client and servers are namespaces."""
import re
import shutil

from lab.servers import Farm
from lab.tools import ROOT

GUESTS = 2
FRONT = "10.99.0.200"
# Two requests on one connection, the second when the file $0 exists.
SESSION = f"""exec 3<> /dev/tcp/{FRONT}/80
printf 'GET /whoami HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n' >&3
until test -e "$0"; do printf 'HEAD / HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n' >&3; sleep 1; done
printf 'GET /whoami HTTP/1.0\\r\\n\\r\\n' >&3
cat <&3 > "$0.answers"
"""


def play(stage):
    guests, farm = [stage.guest(number, packages=("fairlead-balancer",)) for number in (1, 2)], Farm(stage.lab)
    for name in ("server1", "server2"):
        farm.add(name).start(echo=(), lines=())
    stage.each(guests, stage.install)
    holder, standby = guests

    def wait_servers(*names):
        def answers():
            return stage.client.curl(f"http://{FRONT}/whoami?[1-30]", "--fail-early", "-H", "Connection: close", check=False, timeout=120)
        stage.wait(lambda: set(re.findall(r"server\d", answers())) == set(names), f"{names} answer")

    def wait_logged(guest, text):
        stage.wait(lambda: guest.run(f"grep '{text}' fairlead.log"), f"{guest.name} logs '{text}'", seconds=900)

    def started(_):
        wait_logged(standby, " ready$")
        wait_servers("server1", "server2")
        stage.wait(lambda: holder.run("fairlead-balancer status && fairlead-balancer doctor"), "the pair is sound")

    def fail_over(_):
        wait_servers("server1", "server2")

        def count(guest):
            return guest.run("fairlead-balancer flows").count("established")
        lost = stage.client.folder / "lost"
        stage.wait(lambda: not any(map(count, guests)), "the earlier connections have ended")
        session = stage.client.popen(["bash", "-ec", SESSION, lost])
        stage.wait(lambda: all(map(count, guests)), "both nodes have the connection")
        holder.power_cut()
        lost.touch()
        answers = [] if session.wait(120) else re.findall(r"server\d \S+", lost.with_suffix(".answers").read_text())
        stage.judge("the holder loses power", len(answers) == 2 and answers[0] == answers[1], f"one connection got {answers}")
        shutil.copytree(ROOT / "agent/daemon/metrics/monitoring", stage.client.folder / "monitoring")

    stage.page("docs/tutorial-static-pair.md").follow({
        ("Start", 0): lambda _: wait_logged(holder, "this node holds it"),
        ("Start", 1): started,
        ("Drain a server", 0): lambda _: wait_servers("server2"),
        ("Drain a server", 2): fail_over,
        ("Lose a balancer", 0): lambda said: stage.judge("host2 holds the address", " holder " in said, said.splitlines()[-1]),
        ("Ask Prometheus", 0): lambda said: stage.judge("a dashboard's query", 'service="web"' in said, said.splitlines()[-1]),
    })
