# SPDX-License-Identifier: BSD-2-Clause
"""Earlier releases, out of git's history: their files, and their programs for the tests that upgrade a node."""
import argparse
import fcntl
import json
import os
import pathlib
import shutil
import subprocess

from .tools import BUILD, ROOT

FIRST = "53aaa27"        # every later release opens its state
UNSEARCHING = "6699dbd"  # the last commit whose nodes do not search for connections
UNCOPYING = "c1a4dab5"   # the first with the library and ordinary servers, but only in static mode and without copied flows
LATEST = "9bc188d2"      # the first with servers in a cluster
ALL = (FIRST, UNSEARCHING, UNCOPYING, LATEST)
FOLDER = pathlib.Path(os.environ.get("FAIRLEAD_RELEASES", BUILD / "upgrade")).resolve()
PROGRAMS = ("fairleadd", "fairlead", "fairlead-shim", "fairlead-init")
CHEAP = ("-Doptimization=0", "-Ddebug=false", "-Ddpdk=disabled", "-Dwerror=false")  # the BPF programs are always optimized
WHOLE_UNIONS = "-Dc_args=-fzero-init-padding-bits=unions"  # as the GCC of their day cleared them
CLANGS = "clang-16,clang-17"  # the verifier refuses what a newer one makes of these commits


def why_missing(commit):
    """None if git has the commit; a shallow clone or an unpacked archive does not."""
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", f"{commit}^{{commit}}"], capture_output=True).returncode:
        return f"this checkout lacks the commit {commit}"
    return None


def read(commit, path):
    return _run("git", "-C", ROOT, "show", f"{commit}:{path}").decode()


def build(commit, share=1):
    """Builds what the commit's build folder lacks, and returns the folder. share: compile only this part of the objects."""
    source = FOLDER / commit
    folder = source / "build"
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / f"{commit}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "build.ninja").exists():
            shutil.rmtree(source, ignore_errors=True)
            source.mkdir()
            _run("tar", "-x", "-C", source, input=_run("git", "-C", ROOT, "archive", commit))
            _run("meson", "setup", folder, source, *CHEAP, WHOLE_UNIONS, f"-Dbpf_clang={CLANGS}")
        targets = json.loads((folder / "meson-info/intro-targets.json").read_text())
        wanted = [os.path.relpath(target["filename"][0], folder) for target in targets
                  if target["type"] == "executable" and target["name"] in PROGRAMS]
        if share < 1:
            inputs = _run("ninja", "-C", folder, "-t", "inputs", *wanted).decode().split()
            objects = sorted(name for name in inputs if name.endswith(".o"))
            wanted = objects[:int(share * len(objects))]
        _run("ninja", "-C", folder, *wanted)
    return folder


def argument(text):
    """For argparse: the build folder that is given by its path, or by a release's commit."""
    if text in ALL:
        return build(text)
    if not os.path.isdir(text):
        raise argparse.ArgumentTypeError(f"{text} is neither a folder nor one of {', '.join(ALL)}")
    return pathlib.Path(text).resolve()


def _run(*words, input=None):
    done = subprocess.run(words, input=input, capture_output=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, words))}:\n{(done.stdout + done.stderr).decode(errors='replace')}")
    return done.stdout
