# SPDX-License-Identifier: BSD-2-Clause
"""Tests of encrypted networks that take long, or need the kernel's WireGuard. tests/nightly/encrypted runs them."""
