# SPDX-License-Identifier: BSD-2-Clause
"""Debian systems in folders, out of the archive that this machine's own sources name."""
import re
import shutil
import subprocess

from . import archive

# A mirror or a proxy that needs these settings here needs them there too.
INHERITED = re.compile(r"^Acquire::(?:Check-Valid-Until|Check-Date|https?::Proxy) .*;$", re.MULTILINE)


def bootstrap(ready, *options, release=None):
    """Makes the folder `ready` with these options of mmdebstrap, unless it exists. release: by default this machine's."""
    if not ready.is_dir():
        work = ready.with_suffix(".new")
        shutil.rmtree(work, ignore_errors=True)
        ready.parent.mkdir(parents=True, exist_ok=True)
        release, sources = archive.sources(release)
        settings = INHERITED.findall(subprocess.check_output(["apt-config", "dump"], text=True))
        subprocess.run(["unshare", "--mount", "mmdebstrap", "--quiet", "--mode=root", "--dpkgopt=force-unsafe-io", *options,
                        *(f"--aptopt={setting}" for setting in settings), release, work, "-"], input=sources, text=True, check=True)
        work.rename(ready)
    return ready
