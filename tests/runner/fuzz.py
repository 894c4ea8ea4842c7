# SPDX-License-Identifier: BSD-2-Clause
"""
tests/fuzz/*_fuzz.c: each is built by clang with libFuzzer and runs for a while, from its corpus in
tests/fuzz/corpus/NAME. An input that fails is kept under build/fuzz.
"""
import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import tempfile

from . import command
from .report import Result

ROOT = pathlib.Path(command.ROOT)
SOURCES = ROOT / "tests/fuzz"
SECONDS = int(os.environ.get("FL_FUZZ_SECONDS", 5))
FLAGS = ["-g", "-O1", "-std=gnu23", "-D_GNU_SOURCE", "-DLB_NO_FORCED_INLINE", '-DFL_VERSION="fuzz"', "-fno-strict-aliasing",
         "-fno-sanitize-recover=all"]
SANITIZERS = "address,undefined"
# Code that is pure, or that needs only the calls of OFFLINE, into an archive: the linker takes what a target needs of it.
LIBRARY = ("lbtables/**/*.c", "raft/*/*.c", "tests/unit/raft/disk/fake_disk.c",
           *(f"tests/unit/lbtables/{name}.c" for name in ("director/bed", "director/families", "announce/network", "announce/nodes")),
           "tests/fuzz/copies_audit.c", "tests/fuzz/offline.c",
           *(f"dataplane/sync/{name}.c" for name in ("board", "channel", "fitness", "lending", "peers", "probes", "roster",
                                                     "succession")),
           *(f"agent/resolver/{name}.c" for name in ("lookup", "name", "questions", "records", "resolver", "servers", "settings")),
           "agent/checks/attempt.c", "agent/checks/socket.c",
           *(f"control/{name}/*.c" for name in ("base", "json", "store", "allocator", "scheduler", "orchestrator", "mesh", "ca",
                                                "link", "membership", "attachment", "dispatcher")),
           *(f"control/api/{name}.c" for name in ("version", "escape", "path", "query", "filters", "media_type", "pattern",
                                                  "json_text", "frame", "route")),
           *(f"agent/static/{name}.c" for name in ("balancing", "bounds", "field", "health_keys", "json_place", "mesh_file", "node",
                                                   "service")),
           *(f"dataplane/library/{name}.c" for name in ("check", "failover", "mesh", "position", "rules", "values")),
           "agent/static/health.c", "agent/static/server.c", "agent/checks/pattern.c", "agent/checks/spec.c",
           *(f"agent/mesh/{name}.c" for name in ("names", "overlay_change", "plan", "state")),
           *(f"agent/image/{name}.c" for name in ("digest", "reference", "manifest", "image_config", "platform", "layer",
                                                  "layer_entry", "tar/split")),
           "dataplane/outliers/report.c", "agent/import/*.c", "agent/import/*/*.c",
           "perf/load_answer.c", "agent/log/entry.c", "agent/oci/passwd.c", "agent/network/access_file.c",
           *(f"agent/dns/{name}.c" for name in ("answer", "cache", "entries", "exchange", "fair_share", "lookup", "message",
                                                "poller", "upstream", "zone")))
OFFLINE = ("accept4", "bind", "clock_gettime", "connect", "listen", "socket", "timerfd_settime")  # tests/fuzz/offline.h
# The calls that the linker redirects in a target.
WRAPPED = {"copies_fuzz": OFFLINE, "dns_check_fuzz": OFFLINE, "election_fuzz": ("network_send",), "resolver_fuzz": OFFLINE}
PROTO = ("control/proto", "raft/proto")  # .proto files: compiled by protoc-c first
PACKAGES = ("jansson", "libcrypto", "libprotobuf-c", "libarchive", "zlib", "libpcre2-8")
MEMORY_MIB_MAX = 2048


def find_compiler():
    """A clang that has libFuzzer's runtime, or None."""
    for name in ("clang-19", "clang"):
        path = shutil.which(name)
        if path and _links(path):
            return path
    return None


def _links(compiler):
    with tempfile.TemporaryDirectory() as folder:
        source = pathlib.Path(folder) / "empty.c"
        source.write_text("int LLVMFuzzerTestOneInput(const char *data, unsigned long size);\n"
                          "int LLVMFuzzerTestOneInput(const char *data, unsigned long size)\n"
                          "{ return data == 0 && size > 9; }\n")
        return command.run([compiler, f"-fsanitize=fuzzer,{SANITIZERS}", source, "-o",
                            source.with_suffix("")], 60).ok


def run_targets(choice, build):
    targets = [path for path in sorted(SOURCES.glob("*_fuzz.c")) if f"fuzz/{path.stem}" in choice]
    if not targets:
        return
    compiler = find_compiler()
    if compiler is None:
        for path in targets:
            yield Result(f"fuzz/{path.stem}", "skipped", 0, "no clang with libFuzzer's runtime")
        return
    folder = build / "fuzz"
    folder.mkdir(exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        _make_proto(folder)
        archive = _make_archive(compiler, folder, pool)
        yield from pool.map(lambda path: _run(path, compiler, folder, archive), targets)


def _make_proto(folder):
    for name in PROTO:
        (folder / "proto" / name).mkdir(parents=True, exist_ok=True)
        command.run(["protoc-c", f"--proto_path={ROOT / name}", f"--c_out={folder / 'proto' / name}",
                     *sorted((ROOT / name).glob("*.proto"))], 60)


def _flags(folder):
    """Paths are relative, so that ccache serves every checkout."""
    packages = subprocess.run(["pkg-config", "--cflags", *PACKAGES], stdout=subprocess.PIPE, text=True)
    return [*FLAGS, "-iquote", ".", "-iquote", os.path.relpath(folder / "proto", ROOT),
            *packages.stdout.split()]


def _make_archive(compiler, folder, pool):
    sources = [path for pattern in LIBRARY for path in sorted(ROOT.glob(pattern))]
    sources += sorted((folder / "proto").rglob("*.c"))
    ccache = [shutil.which("ccache")] if shutil.which("ccache") else []

    def compile_one(source):
        target = folder / (str(source).strip("/").replace("/", "-") + ".o")
        outcome = command.run([*ccache, compiler, *_flags(folder), f"-fsanitize=fuzzer-no-link,{SANITIZERS}",
                               "-c", os.path.relpath(source, ROOT), "-o", target], 120)
        return target if outcome.ok else None  # a target that misses it says so when it is linked

    objects = [path for path in pool.map(compile_one, sources) if path]
    archive = folder / "library.a"
    archive.unlink(missing_ok=True)
    command.run(["ar", "rcs", archive, *objects], 60)
    return archive


def _run(path, compiler, folder, archive):
    name, program = f"fuzz/{path.stem}", folder / path.stem
    libraries = subprocess.run(["pkg-config", "--libs", *PACKAGES], stdout=subprocess.PIPE, text=True)
    wraps = [f"-Wl,--wrap={call}" for call in WRAPPED.get(path.stem, ())]
    built = command.run([compiler, *_flags(folder), f"-fsanitize=fuzzer,{SANITIZERS}", path, archive, *wraps, "-o",
                         program, *libraries.stdout.split(), "-lm", "-lpthread", "-lresolv"], 300)
    if not built.ok:
        return Result(name, "failed", built.seconds, built.output)
    with tempfile.TemporaryDirectory() as new:  # libFuzzer writes what it finds into the first folder
        corpus = SOURCES / "corpus" / path.stem.removesuffix("_fuzz")
        outcome = command.run(
            [program, f"-max_total_time={SECONDS}", "-timeout=10", f"-rss_limit_mb={MEMORY_MIB_MAX}",
             f"-artifact_prefix={folder}/{path.stem}-", new, *([corpus] if corpus.is_dir() else [])],
            SECONDS + 60)
    return Result(name, "passed" if outcome.ok else "failed", built.seconds + outcome.seconds,
                  outcome.output)
