# SPDX-License-Identifier: BSD-2-Clause
"""A task whose server can end or hang while its container runs on. It needs the image of image.nginx()."""

SCRIPT = "while :; do [ -e /tmp/off ] || nginx -c /etc/nginx/nginx.conf; sleep 0.1; done"
# The end of a `docker service create`. The kernel completes handshakes for a hung server until its backlog is full.
FRAIL = ("--sysctl", "net.core.somaxconn=16", "--stop-signal", "KILL", "nginx", "sh", "-c", SCRIPT)
CHANGES = {"refuse": "touch /tmp/off; kill $(pidof nginx)", "hang": "kill -STOP $(pidof nginx)",
           "recover": "rm -f /tmp/off; kill -CONT $(pidof nginx) 2> /dev/null; true"}


def change(host, task, how):
    """task: as the Engine API has it; it runs on this host."""
    host.docker("exec", task["Status"]["ContainerStatus"]["ContainerID"], "sh", "-c", CHANGES[how])
