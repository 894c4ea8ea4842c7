# SPDX-License-Identifier: BSD-2-Clause
"""Tests of ordinary servers that need a kernel with IPVS and tunnels. tests/nightly/ipvs runs them in a guest."""
