# SPDX-License-Identifier: BSD-2-Clause
"""The steps of tests/nightly/run. They start in the checkout's root, with FL_SEED and FAIRLEAD_BUILD set."""
from lab import releases
from lab.tools import ROOT
from run import GROUPS

from .rota import Step

UNIT = '"$FAIRLEAD_BUILD"/tests'
DIRECTOR = f"{UNIT}/unit/lbtables/director"
BENCH = '"$FAIRLEAD_BUILD"/perf/fairlead-bench'
WITH_DPDK = f"[[ ! -e {BENCH}-dpdk ]] ||"
RACES = "env -u FL_SEED tests/nightly/races"  # draws a seed for each round, and prints those that fail
SITES = ("cluster", "pair")


def scripts(*names):
    return [Step(name, f"tests/nightly/{name}") for name in names]


def e2e(name, setting):
    """A step for the files with the same initial."""
    initials = sorted({path.name[0] for path in (ROOT / "tests/e2e").glob("*_test.py")})
    return [Step(f"{name}/e2e/{initial}", f"{setting} tests/all e2e -k e2e/{initial}") for initial in initials]


STEPS = [
    *(Step(f"upgrade/{commit}", f"tests/nightly/upgrade {commit}") for commit in reversed(releases.ALL)),
    Step("newest-kernels", 'rm -rf "$FAIRLEAD_BUILD"/{kernels,machines,arm64/kernels}'),
    *(Step(f"long/{group}", f"FL_LONG=1 tests/all {group}") for group in GROUPS if group != "e2e"),
    *e2e("long", "FL_LONG=1"),

    Step("differential", f"FL_MUTATIONS=5000000 {UNIT}/test_differential"),
    Step("dpdk-differential", f"{WITH_DPDK} FL_PACKETS=20000000 {UNIT}/test_dpdk"),
    Step("dpdk-headers", f"{WITH_DPDK} tests/nightly/dpdk-headers"),
    Step("tables-race", f"FL_RACE_SECONDS=300 {UNIT}/test_tables_race"),
    Step("election", f"tests/unit/lbtables/announce/histories_test.py {UNIT}/election_histories 100000"),
    Step("director/history", f"FL_ROUNDS=250 {DIRECTOR}/test_director_history"),
    Step("director/failover", f"{DIRECTOR}/test_director_failover", times=50),
    Step("director/handover", f"{DIRECTOR}/test_director_handover", times=20),
    Step("director/stale-copies", f"{DIRECTOR}/test_director_stale_copies", times=20),
    Step("director/proof", f"{DIRECTOR}/test_director_proof_history", times=20),
    Step("director/loans", f"{DIRECTOR}/test_director_loans_history", times=10),
    Step("director/site", f"FL_SECONDS=70 {DIRECTOR}/test_director_site"),
    Step("director/leases", f"FL_ROUNDS=50 {DIRECTOR}/test_director_leases"),
    Step("director/proxy", f"FL_ROUNDS=300000 {DIRECTOR}/test_director_proxy"),
    Step("director/abandoned", f"FL_SECONDS=3600 {DIRECTOR}/test_director_abandoned"),
    Step("director/race", f"FL_STEPS=20000000 {DIRECTOR}/test_director_race"),
    Step("director/preemption", f"FL_STEPS=1000000 {DIRECTOR}/test_director_preemption", times=20),
    Step("director/builds", f"{UNIT}/test_bpf_director; {DIRECTOR}/test_director_pool", times=50),
    Step("growth", f"FL_ROUNDS=12 {UNIT}/test_growth 2>&1 | grep -E 'FL_SEED|growths|ERROR'", times=40),
    Step("rings", f"{UNIT}/test_ring > /dev/null; {UNIT}/test_ring_rebuild > /dev/null", times=200),
    *scripts("cluster-seeds"),
    Step("raft-seeds", "FIRST=$FL_SEED tests/nightly/raft-seeds"),
    Step("races/all", f"{RACES} --seconds 120 --rounds 100 | grep --line-buffered -v ^passed"),
    Step("races/election", f"{RACES} --seconds 600 --rounds 200 election"),

    Step("names", "FL_CHANGES=10000 FL_SECONDS=60 FL_CLIENTS=50 tests/e2e/overlay_change_test.py"),
    Step("no-reply", "FL_LONG=1 FL_ALONE=1 tests/e2e/no_reply_test.py NoReplyTest"),
    Step("failing-servers", "FL_LONG=1 FL_ALONE=1 tests/e2e/failing_servers_test.py"),
    Step("status", "FL_LONG=1 FL_ALONE=1 tests/e2e/status_test.py"),
    Step("raft-faults", "tests/fault/raft_faults.py --seed $FL_SEED"),
    *(Step(f"cluster-faults/{count}", f"tests/fault/cluster_faults.py --managers {count} --seed $FL_SEED") for count in (3, 1)),
    Step("scale", "FL_ROUNDS=20 env -C tests/e2e python3 -m unittest scale_test.ScaleTest.test_many_rounds"),
    *scripts("connections", "addresses", "schedulers", "checks", "faults"),
    Step("ejection", "FL_ROUNDS=100 tests/nightly/ejection"),
    *scripts("flood", "servers", "busy-site", "failover", "events", "apply", "alerts"),
    *(Step(f"site/{layout}/scenes", f"tests/site/run all --layout {layout}") for layout in SITES),
    *(Step(f"site/{layout}/{hook}/{family}", f"tests/site/run --layout {layout} --hook {hook} --family {family}", times=2)
      for layout in SITES for hook in ("tc", "xdp") for family in ("4", "6", "6-only", "6-to-4")),
    *(Step(f"site/{layout}/upgrade", f"tests/site/run upgrade --layout {layout} --build {releases.LATEST}") for layout in SITES),
    Step("pairs", "tests/pairs/run", times=2),
    Step("published", f"tests/nightly/published --before {releases.UNSEARCHING}"),
    *e2e("late", "LAB_LATE=1"),

    *(Step(f"fresh/{number}", f"tests/nightly/fresh --debian {number}") for number in (12, 13)),
    Step("compilers", "tests/fresh/compilers --kernels"),
    *scripts("package", "ipsec", "encrypted", "ipvs", "instructions", "machines", "arm64"),
    Step("many-cpus", "tests/nightly/ipvs --possible-cpus 128 many_cpus"),

    Step("footprint", "tests/nightly/footprint || echo 'an edge node misses a goal'"),
    *scripts("load-peers", "versus"),
    *(Step(f"bench/{name}", f"{BENCH} {name}") for name in ("ring", "packet", "connections", "links", "balancers", "servers")),
    Step("bench/cycles", f"{WITH_DPDK} {BENCH} cycles"),
    Step("bench/end-to-end", "perf/end_to_end.py --goals"),
    Step("bench/raft", "perf/raft_bench.py"),

    *(Step(f"fuzz/{path.stem}", f"FL_FUZZ_SECONDS=600 tests/all fuzz -k fuzz/{path.stem}")
      for path in sorted((ROOT / "tests/fuzz").glob("*_fuzz.c"))),
    Step("mutants/known", "tests/nightly/mutants --known"),
    Step("mutants/new", "tests/nightly/mutants"),
]
