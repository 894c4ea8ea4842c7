# SPDX-License-Identifier: BSD-2-Clause
"""Scenes of the package's life, which several groups share: installation, `fairlead doctor`, upgrade, and what a removal leaves."""
import time

from . import system

# Everything of a machine that Fairlead changes, a line for each thing. The state directory is judged apart.
FOOTPRINT = r"""
findmnt -rno TARGET | grep -v -e binfmt_misc -e ^/run/credentials | sed 's/^/mount /'
lsns -n -t net -o NS | sed 's/^/namespace /'
ip -j link | jq -r '.[] | "link \(.ifname) \(.xdp.mode // "")"'
for link in $(ls /sys/class/net); do tc filter show dev $link ingress; tc filter show dev $link egress; done | sed 's/^/filter /'
ip rule | sed 's/^/rule /'
ip route show table all | grep -e 169.254 -e 172.17 | sed 's/^/route /'
nft list tables | sed 's/^/nft /'
find /sys/fs/bpf /run /sys/fs/cgroup /etc/systemd /lib/systemd/system -maxdepth 3 \( -name '*fairlead*' -o -name docker.sock \) \
    ! -path '/run/systemd/journal/*' ! -lname /dev/null -prune | sed 's/^/file /'
systemctl list-units --state=active,failed --plain --no-legend '*fairlead*' | sed 's/^/unit /'
ps -eo comm= | grep -e fairlead -e nginx -e httpd -e crun | sed 's/^/process /'
grep -h fairlead /sys/kernel/security/apparmor/profiles | sed 's/^/profile /'
sysctl net.ipv4.ip_local_reserved_ports
grep -l 1 /proc/sys/net/ipv4/conf/*/forwarding
"""
# Debian keeps this link until the purge, so that a later installation knows whether the unit was enabled.
ENABLED = "file /etc/systemd/system/multi-user.target.wants/fairleadd.service"


def footprint(guest):
    return set(guest.run(FOOTPRINT, check=False).splitlines())


def install(stage, guests):
    """docs/install.md, on guests that were just powered on. Returns each guest's footprint before it."""
    page = stage.page("docs/install.md")

    def one(guest):
        stage.unpack(guest)
        before = footprint(guest)
        page.type("Install the package on further nodes", on=[guest])
        said = page.type("Check the installation", on=[guest])
        enabled = guest.run("systemctl is-enabled fairleadd", check=False)
        page.type("Start the daemon", on=[guest])  # for installations from source, which have the same units
        return before, said, enabled
    results = stage.each(guests, one)
    for guest, (_, said, enabled) in zip(guests, results):
        names = guest.run("dpkg-query -W -f '${Package}\\n'").split()
        for_builds = [name for name in names if name.endswith("-dev")]
        stage.judge(f"install on {guest.name}", "Swarm: inactive" in said and enabled == "enabled" and not for_builds,
                    f"fairleadd answers and is {enabled}; {len(names)} packages, -dev: {', '.join(for_builds) or 'none'}")
    return {guest: before for guest, (before, *_) in zip(guests, results)}


def doctor(stage, guest):
    """Its exit status says whether the node works; advice on speed does not change it."""
    for _ in range(3):  # a peer whose daemon has just started counts as silent for a moment
        said = stage.type(guest, "fairlead doctor && echo status 0 || echo status $?")
        if said.endswith("status 0"):
            break
    stage.judge(f"fairlead doctor on {guest.name} ({guest.hardware.cards[0].model})", said.endswith("status 0"),
                ", ".join(said.splitlines()[-2:]))


def upgrade(stage, guest, unit="fairleadd"):
    """The installation line of docs/maintenance.md, with a package of a higher version. It must restart the daemon."""
    line = stage.page("docs/maintenance.md").under("Upgrade")[0].text.splitlines()[0]
    main_pid = f"systemctl show -P MainPID {unit}"
    before = guest.run(main_pid)
    stage.type(guest, f"cd next\n{line}")
    wanted = system.field(guest.system.debs[0], "Version") + "+next"
    version, after = guest.run("dpkg-query -W -f '${Version}' fairlead"), guest.run(main_pid)
    if version != wanted or after in (before, "0"):
        raise AssertionError(f"{guest.name} has version {version}; the daemon's PID was {before} and is {after}")


def judge_left(stage, scene, guest, before, port):
    """Good if the guest refuses the port, and has the footprint that it had before the installation."""
    answers = bool(stage.answer(guest.ip, port))
    # The kernel destroys a namespace and its veths some time after the last user has gone.
    for _ in range(3):
        if not (left := sorted(footprint(guest) - before)):
            break
        time.sleep(5)
    stage.judge(scene, not answers and not left,
                f"port {port} {'still answers' if answers else 'is closed'}; left: {'; '.join(left) or 'nothing'}")


def purge(stage, guest):
    """It keeps the state and the settings, and names both."""
    said = stage.type(guest, "apt-get purge -y fairlead fairlead-balancer")
    kept = guest.run("ls -d /var/lib/fairlead /etc/fairlead 2> /dev/null", check=False).split()
    files = guest.run("find /etc /usr /var/lib/systemd -name '*fairlead*' ! -path /etc/fairlead ! -name '*.service.d'").split()
    unnamed = [path for path in kept if f"keeping {path}" not in said]
    stage.judge(f"apt purge on {guest.name}", kept and not unnamed and not files,
                f"keeps {', '.join(kept)}; not named: {', '.join(unnamed) or 'none'}; other files: {', '.join(files) or 'none'}")
