# SPDX-License-Identifier: BSD-2-Clause
"""
Shows each C file of a finished build to clang, for its warnings alone.

A check depends on the build's object file, which is newer whenever the source or a header has changed.
"""
import json
import shlex
import shutil

from . import builds
from .report import Result

CLANG = next(filter(shutil.which, ("clang-19", "clang")), None)
OUTPUTS = ("-MQ", "-MF", "-o")  # each with its argument
GCC_ONLY, CLANG_ONLY = "-fzero-init-padding-bits=unions", "-Wno-enum-float-conversion"  # of meson.build


def compile_commands(build):
    """The entries of a build's database, as clang's tools accept them."""
    entries = json.loads((build / "compile_commands.json").read_text())
    return [entry | {"command": entry["command"].replace(GCC_ONLY, "") + f" {CLANG_ONLY}"} for entry in entries]


def arguments(command):
    """Those of a compile command that do not name an output."""
    words = [word for word in shlex.split(command) if word != "-MD"]
    words = words[next(i for i, word in enumerate(words) if word.startswith("-")):]
    return [word for before, word in zip(["", *words], words) if word not in OUTPUTS and before not in OUTPUTS]


def rules(build, compiler):
    yield f"rule check\n  command = (cd {shlex.quote(str(build))} && {compiler} -fsyntax-only $arguments) && touch $out\n"
    yield "  description = $out\n"
    seen = set()
    for entry in compile_commands(build):
        words = arguments(entry["command"])
        variant = tuple(word for word in words if not word.startswith("-I"))
        if variant not in seen:
            seen.add(variant)
            built = build / entry["output"]
            built = str(built).replace(" ", "$ ") if built.exists() else ""
            yield f"build {entry['output']}.checked: check {built}\n  arguments = {shlex.join(words).replace('$', '$$')}\n"


def check(name, build):
    """Completes the build, whose headers are partly generated, and returns a Result."""
    if not CLANG:
        return Result(name, "skipped", 0, "no clang")
    if (made := builds.make(name, build, [])).status == "failed":
        return made
    folder = build / "clang"
    folder.mkdir(exist_ok=True)
    (folder / "build.ninja").write_text("".join(rules(build, f"ccache {CLANG}" if shutil.which("ccache") else CLANG)))
    checked = builds.make(name, folder, [])
    return checked if checked.status == "failed" else Result(name, "passed", checked.seconds)
