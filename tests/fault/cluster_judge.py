# SPDX-License-Identifier: BSD-2-Clause
"""What must hold of a cluster when the faults are over: what is wanted runs, is in the tables, and nothing else."""
import json

from lab import wait_for

SETTLE_S = 90
NEVER_PLACED = ("new", "pending")  # a task that is to end before it has a node stays so
UNDER_WAY = ("assigned", "accepted", "preparing", "ready", "starting", "running")
TRACES = {  # what tasks leave on a node while they live; the same before the first and after the last
    "network namespaces": "ls /run/fairlead/netns",
    "interfaces": "ip -o link | sed 's/^[0-9]*: //; s/[@:].*//' | grep -v -e ^flcut -e ^flvxlan",  # those are the data plane's
    "routes": "ip route",
    "neighbours": "ip neighbour show nud permanent",
    "mounts": "cut -d' ' -f2 /proc/self/mounts | grep -vx /run/fairlead/memory | sort",
    "processes": "pgrep -af '[n]ginx|[f]airlead-shim|[c]group-manager' || true",
    "cgroups": "find /sys/fs/cgroup -path '*/{lab}/{host}/*' -type d",
    "reserved ports": "cat /proc/sys/net/ipv4/ip_local_reserved_ports",
    "files": "cd /; find var/lib/fairlead/tasks var/lib/fairlead/worker/tasks run/fairlead/memory/files "
             "run/fairlead/crun -mindepth 1 2>/dev/null || true",
    "containers": "ls /var/lib/fairlead/tasks",
}


class Wrong(AssertionError):
    """Something did not hold."""


def settle(judge, what, timeout=SETTLE_S):
    """Waits until judge() has nothing to say; else Wrong with its last words."""
    said = [""]

    def fits():
        try:
            said[0] = judge()
        except (OSError, TypeError, KeyError) as error:
            said[0] = repr(error)
        return not said[0]
    try:
        wait_for(fits, timeout, what, every=0.2)
    except TimeoutError:
        raise Wrong(f"{what}: not after {timeout} s: {said[0]}") from None


def wanted_and_running(cluster):
    """What does not fit together now; "" if all does."""
    services, tasks, nodes = (cluster.ask("GET", path)[1] for path in ("/services", "/tasks", "/nodes"))
    names = {node["ID"]: node["Description"]["Hostname"] for node in nodes}
    if any(node["Status"]["State"] != "ready" for node in nodes):
        return f"not all nodes are ready: {[(names[n['ID']], n['Status']['State']) for n in nodes]}"
    running = {}
    for task in tasks:
        if task["DesiredState"] == "running" and task["Status"]["State"] == "running":
            running.setdefault(task["ServiceID"], []).append(task)
        elif task["Status"]["State"] in UNDER_WAY or (task["Status"]["State"] in NEVER_PLACED and
                                                      task["DesiredState"] in ("ready", "running")):
            return f"task {task['ID']} is {task['Status']['State']} and is to be {task['DesiredState']}"
    for service in services:
        mode = service["Spec"]["Mode"]
        replicas = mode["Replicated"].get("Replicas", 1) if "Replicated" in mode else len(nodes)
        if len(running.get(service["ID"], [])) != replicas:
            return f"{service['Spec']['Name']}: {len(running.get(service['ID'], []))} of {replicas} run"
    by_node = {name: {task["Status"]["ContainerStatus"]["ContainerID"] for found in running.values()
                      for task in found if names[task["NodeID"]] == name} for name in names.values()}
    for host in cluster.lab.hosts:
        containers = {container["Id"] for container in host.engine.get("/containers/json")}
        if containers != by_node[host.name]:
            return f"{host.name}: containers {sorted(containers)}, tasks {sorted(by_node[host.name])}"
        if difference := table_difference(host, services, running):
            return difference
    return ""


def table_difference(host, services, running):
    """The host's data plane against what runs anywhere."""
    for service in services:
        name = service["Spec"]["Name"]
        wanted = sorted(task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
                        for task in running.get(service["ID"], []))
        found = sorted(backend["address"] for backend in host.backends(name))
        if found != wanted:
            return (f"{host.name}: {name} leads to {found}, and {wanted} run: "
                    + host.fairlead("backends", "--json", "--service", name))
    published = {table["name"] for table in json.loads(host.fairlead("services", "--json"))}
    if gone := published - {service["Spec"]["Name"] for service in services}:
        return f"{host.name}: services {sorted(gone)} are still published"
    return ""


def traces(lab):
    """{(host, what): text} of all that tasks could leave on the hosts."""
    return {(host.name, what): host.output(command.format(lab=lab.name, host=host.name), check=False)
            for host in lab.hosts for what, command in TRACES.items()}


def leftovers(lab, before):
    """What is there that was not there before."""
    for (host, what), found in traces(lab).items():
        if more := set(found.splitlines()) - set(before[host, what].splitlines()):
            return f"{host}: {what} are left:\n" + "\n".join(sorted(more))
    for host in lab.hosts:
        if found := host.engine.get("/containers/json?all=1"):
            return f"{host.name}: containers are left: {[c['Names'] for c in found]}"
    return ""
