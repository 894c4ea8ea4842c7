# SPDX-License-Identifier: BSD-2-Clause
"""A host's state directory on a file system of its own, which can fill up, and which loses unsynced data with the power."""
import subprocess

from .waiting import wait_for

STATE = "/var/lib/fairlead"
BALLAST = f"{STATE}/ballast"
SIZE = "256M"
# ext4 then saves no program that forgets fsync: it neither commits every 5 s, nor flushes a file at its rename.
OPTIONS = "loop,commit=600,noauto_da_alloc,noinit_itable"
COPY_S = 20


class Disk:
    """Only the host's mount namespace has the mount, so the loop device is freed with the host."""

    def __init__(self, host):
        self.host = host
        self._image = host.folder / "disk.img"
        self._copy = host.folder / "disk.copy"
        subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-m", "0", self._image, SIZE], check=True, capture_output=True)

    def mount(self):
        """After each boot."""
        self.host.run(["mount", "-o", OPTIONS, self._image, STATE])

    def fill(self):
        self.host.run(["mountpoint", STATE])
        self.host.run(f"fallocate -l {SIZE} {BALLAST}; head -c {SIZE} /dev/zero >> {BALLAST}", check=False)

    def make_room(self):
        self.host.run(["rm", BALLAST])

    def sync(self):
        self.host.run(["sync", "--file-system", STATE])

    def lose_cache(self):
        """Just before the host is powered off. The next mount sees only the blocks that have been written until now."""
        wait_for(self._copy_at_rest, COPY_S, f"{self.host.name}'s disk rests")
        self._copy.replace(self._image)

    def _copy_at_rest(self):
        written = self._image.stat().st_mtime_ns
        subprocess.run(["cp", "--sparse=always", self._image, self._copy], check=True)
        return self._image.stat().st_mtime_ns == written
