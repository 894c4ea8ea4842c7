# SPDX-License-Identifier: BSD-2-Clause
"""
Static mode: docs/namespaces.md on two machines, and then the same nodes under systemd.

    client1 (namespace)      host1, e1000e          host2, virtio-net
    10.99.0.101              10.99.0.1              10.99.0.2
"""
from lab.load import Load

from .. import package
from ..guest import Card, Hardware
from ..stage import TERMINAL

GUESTS = 2
PORT = 8000
UNIT = "fairlead-balancer"
DROP_INS = f"/etc/systemd/system/{UNIT}.service.d"
ENABLED = package.ENABLED.replace("fairleadd", UNIT)
BACKENDS = {"host1": "web3 10.1.0.3 10.1.0.1", "host2": "web2 10.2.0.2 10.2.0.1"}  # at the end of the page


class Balancer:
    def __init__(self, stage):
        self.stage, self.page = stage, stage.page("docs/namespaces.md")
        self.guests = self.first, self.second = stage.guest(1, Hardware(cards=(Card("e1000e"),))), stage.guest(2)

    def backends_at(self, address):
        """The answers to 60 connections. They miss a backend that has a quarter of the ring once in 10^7 runs."""
        return set(self.stage.client.curl(f"http://{address}:{PORT}/?[1-60]", "-H", "Connection: close", check=False, timeout=120).split())

    def wait_backends(self, names, *addresses):
        for address in addresses:
            self.stage.wait(lambda: self.backends_at(address) == set(names.split()), f"{names} answer at {address}",
                            lambda: self.first.run(f"tail -n 20 {TERMINAL}"))

    def follow_page(self):
        stage, first, second = self.stage, self.first, self.second

        def started(_):
            for guest in self.guests:
                stage.wait(lambda: guest.run(f"grep 'info  ready' {TERMINAL}"), f"{guest.name} is ready", seconds=900)
            self.wait_backends("web1 web2", first.ip, second.ip)
        for guest in self.guests:
            stage.type(guest, "systemctl stop fairleadd")
        count = self.page.follow({
            ("Start the daemons", 0): started,
            ("Drain and replace a backend", 1): lambda _: self.wait_backends("web2 web3", first.ip, second.ip),
            ("Direct server return", 0): lambda _: self.wait_backends("web2 web3", first.ip, second.ip),
            ("keepalived", 0): lambda _: self.wait_backends("web2 web3", "10.99.0.200"),
            ("When a node fails", 0): lambda _: self.wait_backends("web3", first.ip),
        })
        still = [guest.name for guest in self.guests if stage.answer(guest.ip, PORT)]
        stage.judge("docs/namespaces.md", not still, f"{count} blocks typed; forwarding after the last: {', '.join(still) or 'none'}")

    def under_systemd(self):
        drop_in, = self.stage.page("docs/install.md").under("Run it under systemd", "ini")

        def start(guest):
            guest.write(f"{DROP_INS}/override.conf", drop_in.text)
            self.stage.type(guest, """jq 'del(.nodes[].state, .services[0].return)' /etc/fairlead/mesh.json > mesh.json
mv mesh.json /etc/fairlead
for site in /run/web?; do cp $site/index.html $site/word; done
systemctl daemon-reload
systemctl enable --now fairlead-balancer
systemctl reload fairlead-balancer""")  # fairleadd stays enabled: neither an upgrade nor a boot may start it
        self.stage.each(self.guests, start)
        self.wait_backends("web2 web3", self.first.ip, self.second.ip)
        twice = self.first.run(f"journalctl -u {UNIT} -o cat | grep -c '^{UNIT}: '", check=False)
        self.stage.judge("static mode under systemd", twice == "0", f"both nodes serve both backends; {twice} log lines repeat the name")

    def reboot(self, guest):
        """The backend's interface appears after the daemon has started."""
        state = guest.reboot()
        self.stage.type(guest, f"make-backend {BACKENDS[guest.name]}\nsystemctl reload {UNIT}")
        self.wait_backends("web2 web3", self.first.ip, self.second.ip)
        self.stage.judge(f"reboot of {guest.name}", state == "running", f"the system is {state}; both nodes serve both backends")

    def judge_removal(self, scene, guest, allowed):
        """The backends are the user's, and must outlive the removal."""
        if self.stage.answer(guest.ip, PORT):
            self.stage.judge(scene, False, f"port {PORT} still answers")
            return
        self.stage.type(guest, "for name in $(ls /run/netns); do kill $(ip netns pids $name); ip netns delete $name; done\n"
                               "umount /run/netns")
        package.judge_left(self.stage, scene, guest, allowed, PORT)

    def remove_package(self, guest, before):
        self.stage.type(guest, "apt-get remove -y fairlead fairlead-balancer")
        self.judge_removal(f"apt remove on {guest.name}", guest, before | {package.ENABLED, ENABLED, f"file {DROP_INS}"})
        package.purge(self.stage, guest)

    def remove_as_from_source(self, guest, before):
        """The package stands in for the installed files, which `ninja uninstall` would delete."""
        self.stage.page("docs/maintenance.md").type("Remove an installation from source", on=[guest])
        self.stage.type(guest, f"rm -r /var/lib/fairlead /lib/systemd/system/fairlead* {DROP_INS}")
        self.judge_removal(f"removal as from source on {guest.name}", guest, before)


def play(stage):
    balancer = Balancer(stage)
    before = package.install(stage, balancer.guests)
    balancer.follow_page()
    balancer.under_systemd()
    stage.each(balancer.guests, lambda guest: package.doctor(stage, guest))
    load = Load(stage.client, [], requests=4, parallel=2, every_s=1, patience_s=120)
    load.start()
    try:
        stage.under_load("upgrade of the package on both nodes at once", load, [f"{guest.ip}:{PORT}" for guest in balancer.guests],
                         lambda: stage.each(balancer.guests, lambda guest: package.upgrade(stage, guest, UNIT)))
    finally:
        load.end()
    balancer.reboot(balancer.second)
    removals = {balancer.first: balancer.remove_package, balancer.second: balancer.remove_as_from_source}
    stage.each(balancer.guests, lambda guest: removals[guest](guest, before[guest]))
