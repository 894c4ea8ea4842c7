# SPDX-License-Identifier: BSD-2-Clause
"""The long scenes of tests/nightly/servers. Each returns whether it has passed."""


def report(name, figure, passed):
    print(f"{name}: {figure}{'' if passed else '  MISSED'}", flush=True)
    return passed
