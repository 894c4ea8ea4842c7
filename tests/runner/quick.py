# SPDX-License-Identifier: BSD-2-Clause
"""tests/all quick: the tests of the files that differ from the upstream branch."""
import pathlib
import subprocess

from . import builds, night
from .choice import Choice, is_listed

UNIT = pathlib.Path("tests/unit")
# The lint, a node before servers, and a cluster.
ALWAYS = ("lint", "e2e/real_servers_test.XdpFullnatTest", "e2e/swarm_test.LoadTest.test_client_address_through_every_node")
PACKETS = ("kernels/6.1.objects", "e2e/published_port_test.SymmetricTest")
# A changed file adds the labs of each folder above it.
AREAS = {
    "lbtables": PACKETS,
    "bpf": PACKETS,
    "dataplane": ("e2e/published_port_test.SymmetricTest", "e2e/daemon_test.DeathTest"),
    "dataplane/announce": ("e2e/announce_test",),
    "dataplane/dpdk": ("e2e/dpdk_test.DpdkSymmetricTest", "e2e/dpdk_servers_test"),
    "dataplane/library": ("e2e/library_test",),
    "dataplane/user": ("e2e/library_test",),
    "examples": ("e2e/examples_test",),
    "agent/balancer": ("e2e/small_node_test",),
    "agent/checks": ("e2e/server_views_test",),
    "agent/cli": ("e2e/cli_test", "e2e/env_file_test"),
    "agent/container": ("e2e/container_test",),
    "agent/daemon": ("e2e/swarm_init_test", "e2e/remote_api_test"),
    "agent/director": ("e2e/modes_test", "e2e/apply_test"),
    "agent/dns": ("e2e/overlay_swarm_test.ReachTest", "e2e/server_names_test"),
    "agent/engine": ("e2e/engine_*",),
    "agent/image": ("e2e/image_test",),
    "agent/log": ("e2e/engine_container_test",),
    "agent/mesh": ("e2e/mesh_test", "e2e/balancing_test"),
    "agent/metrics": ("e2e/metrics_test",),
    "agent/network": ("e2e/networks_test",),
    "agent/oci": ("e2e/container_test",),
    "agent/page": ("e2e/page_test",),
    "agent/resolver": ("e2e/server_names_test",),
    "agent/show": ("e2e/cli_test", "e2e/doctor_test"),
    "agent/static": ("e2e/static_node_test", "e2e/real_servers_node_test"),
    "agent/supervisor": ("e2e/modes_test", "e2e/pairs_test"),
    "agent/worker": ("e2e/worker_test",),
    "control": ("e2e/conformance_test",),
    "control/ca": ("e2e/swarm_secure_test",),
    "control/membership": ("e2e/swarm_init_test",),
    "control/mesh": ("e2e/mesh_test", "e2e/balancing_test"),
    "control/orchestrator": ("e2e/replace_test",),
    "raft": ("fault/raft_test",),
    "debian": ("fresh/minimal-root",),
    "packaging": ("e2e/artifacts_test",),
    "perf": ("e2e/balancers_test",),
    "tests/lab": ("lab",),
    "tests/pairs": ("e2e/pairs_test",),
    "tests/site": ("unit/site_judge", "e2e/site_faults_test"),
    "docs": ("e2e/manual_test.ClaimTest",),
}
# These parts of the build take minutes after a change in lbtables/, so only a change in ASIDE_SOURCES rebuilds them.
ASIDE = ("dataplane/dpdk", "dataplane/user", "dataplane/library", "perf", "tests/*.h")
ASIDE_SOURCES = ("dataplane", "perf", "tests/e2e", "tests/unit/bpf", "tests/unit/dataplane")
# Of a folder's unit tests, these run only if they are named after a changed file.
SLOW = ("mesh_cluster", "schedulers", "tables_kill", "tables_room", "programs", "differential", "sockets", "*_scale", "raft_disk_crash")


def _git(*words):
    """Its lines; none if it fails."""
    return subprocess.run(["git", *words], cwd=builds.ROOT, capture_output=True, text=True).stdout.splitlines()


def base():
    """The commit at which this branch left its upstream, or main."""
    for branch in ("@{upstream}", "main", "HEAD"):
        if commit := _git("merge-base", branch, "HEAD"):
            return commit[0]
    raise SystemExit("quick needs a git checkout")


def changed_files(commit):
    return _git("diff", "--name-only", commit) + _git("ls-files", "--others", "--exclude-standard")


def choice(changed, sources):
    """The night's tests stay out, except those of a changed file of tests. sources: of builds.test_sources."""
    units = [f"{group}/{name}" for name, source in sources.items() for group in ("unit", "asan")
             if any(_covers(name, source, pathlib.Path(file)) for file in changed)]
    areas = [test for folder, tests in AREAS.items() for test in tests if any(is_listed(file, [folder]) for file in changed)]
    own = [file[len("tests/"):-len(".py")] for file in changed if is_listed(file, ["tests/e2e/*_test.py", "tests/fault/*_test.py"])]
    return Choice((*ALWAYS, *units, *areas, *own), tuple(entry for entry in night.entries(sources) if not is_listed(entry, own)))


def unbuilt(changed):
    """The parts of the build that may stay out of date."""
    return () if any(is_listed(file, ASIDE_SOURCES) for file in changed) else ASIDE


def _covers(name, source, file):
    """True if the test lies in the folder that mirrors the file's, or in the nearest one above it."""
    if file.suffix == ".md":
        return False
    mirror = file if file.is_relative_to("tests") else UNIT / file
    folder = next(folder for folder in mirror.parents if (builds.ROOT / folder).is_dir())
    is_namesake = source.stem.removesuffix("_test") == file.stem.removeprefix("lb_").removesuffix("_test")
    return source.parent == folder and (is_namesake or not is_listed(name, SLOW))
