# SPDX-License-Identifier: BSD-2-Clause
"""What git's history says about the files of a working tree."""
import re
import subprocess

RENAMES = ("--name-status", "--diff-filter=RD", "--find-renames=30%", "-l0")  # a small header's guard and includes move with it


def git(root, *words):
    return subprocess.check_output(["git", "-c", "core.quotePath=false", *words], cwd=root, text=True)


def files(root):
    """Also those that git does not track yet."""
    return {name for name in git(root, "ls-files", "--cached", "--others", "--exclude-standard").splitlines()
            if (root / name).is_file()}


def origins(root, commit):
    """
    {present path: path at the commit} of the files that existed then. It follows each commit's renames, because one
    comparison with the commit would miss a file that has moved and, at another time, changed much.
    """
    found = {name: name for name in git(root, "ls-tree", "-r", "--name-only", commit).splitlines()}
    changes = git(root, "log", "--reverse", "--first-parent", "--format=", *RENAMES, f"{commit}..") + git(root, "diff", *RENAMES, "HEAD")
    for _, old, *new in (line.split("\t") for line in changes.splitlines() if line):
        if (origin := found.pop(old, None)) and new:
            found[new[0]] = origin
    return found


def changed_lines(root, commit, origin, name):
    """[(first, last)] of the file's lines that its origin did not have at the commit."""
    diff = git(root, "diff", "--unified=0", "--no-color", "--no-ext-diff", f"{commit}:{origin}", name)
    hunks = [(int(first), int(count or 1)) for first, count in re.findall(r"^@@ \S+ \+(\d+),?(\d*) @@", diff, re.MULTILINE)]
    return [(first, first + count - 1) for first, count in hunks if count]
