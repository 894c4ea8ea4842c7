# SPDX-License-Identifier: BSD-2-Clause
"""Runs MODULE[.CLASS[.METHOD]]... of this package, and ends at the first failure, because a guest takes long."""
import sys
import unittest

unittest.main(None, argv=["encryption", *(f"{__package__}.{name}" for name in sys.argv[1:])], verbosity=2, failfast=True)
