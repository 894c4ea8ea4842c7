# SPDX-License-Identifier: BSD-2-Clause
"""Which of a machine's ended processes were Fairlead's programs, and crashed. A test's next restart would hide that."""
import os
import signal
import subprocess

SIGNALS = (signal.SIGSEGV, signal.SIGBUS, signal.SIGABRT, signal.SIGFPE, signal.SIGILL, signal.SIGSYS)


def findings(processes: list[subprocess.Popen]) -> list[str]:
    return [f"{' '.join(process.args)}: {signal.Signals(-process.returncode).name}"
            for process in processes if -process.returncode in SIGNALS and _runs_fairlead(process)]


def _runs_fairlead(process: subprocess.Popen) -> bool:
    """Also behind a command such as setpriv or env."""
    return any(os.path.basename(word).startswith("fairlead") for word in process.args)
