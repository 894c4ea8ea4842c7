# SPDX-License-Identifier: BSD-2-Clause
"""This machine's GCC, for the minimal systems that build Fairlead. Debian 12 and 13 have no package of GCC 16."""
import os
import pathlib
import shutil
import subprocess

DRIVERS = ("cc", "gcc", "g++", "gcov")
DEBIAN = pathlib.Path("/usr")


def prefix():
    """GCC keeps its compiler proper in PREFIX/libexec/gcc/TARGET/VERSION."""
    cc1 = subprocess.check_output(["cc", "-print-prog-name=cc1"], text=True).strip()
    return pathlib.Path(os.path.normpath(cc1)).parents[4]


def search_path():
    """A PATH that finds this GCC before Debian's."""
    return f"{os.path.dirname(shutil.which('cc'))}:/usr/sbin:/usr/bin"


def copy_into(root):
    """To the same paths, and with the same times, because ccache hashes both."""
    if prefix() == DEBIAN:
        return  # the root has it from build-essential
    drivers = [path for path in map(shutil.which, DRIVERS) if path and not pathlib.Path(path).is_relative_to(prefix())]
    subprocess.run(["cp", "--archive", "--parents", "-t", root, prefix(), *drivers], cwd="/", check=True)
