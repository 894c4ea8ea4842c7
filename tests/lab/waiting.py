# SPDX-License-Identifier: BSD-2-Clause
"""Waiting for a state. A limit holds as it stands on a quiet machine; a busy one is given the time that it has lost."""
import pathlib
import time

PRESSURE = pathlib.Path("/proc/pressure")
STALL_COUNTS = 0.25  # of a second in which programs waited for a processor or the disk
MORE_S_MAX = 30
# Pauses grow with the time waited: asking must not be what keeps the machine busy.
PAUSE_S_MIN, PAUSE_SHARE, PAUSE_S_MAX = 0.005, 0.03, 0.2


def stalled_s():
    """For how long since boot somebody has waited for a processor, and for the disk. Not every kernel counts it."""
    try:
        return sum(int((PRESSURE / name).read_text().split()[4].removeprefix("total=")) for name in ("cpu", "io")) / 1e6
    except OSError:
        return 0


def wait_for(condition, timeout, what, every=None):
    """Polls until condition() is true and returns its value; TimeoutError if it is false after timeout seconds."""
    begin, stalled = time.monotonic(), stalled_s()
    while True:
        waited = time.monotonic() - begin
        if value := condition():
            return value
        lost = min(stalled_s() - stalled, waited) * (1 - STALL_COUNTS)
        if waited - min(lost, MORE_S_MAX) > timeout:
            raise TimeoutError(f"{what}: not within {timeout} s")
        time.sleep(every or min(PAUSE_S_MIN + waited * PAUSE_SHARE, PAUSE_S_MAX))
