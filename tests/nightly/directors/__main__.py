# SPDX-License-Identifier: BSD-2-Clause
"""Runs MODULE[.CLASS[.METHOD]]... of this package. It prints each failure at once, because a guest takes long to end."""
import sys
import traceback
import unittest


class Result(unittest.TextTestResult):
    def addError(self, test, err):
        super().addError(test, err)
        traceback.print_exception(*err)

    def addFailure(self, test, err):
        super().addFailure(test, err)
        traceback.print_exception(*err)


unittest.main(None, argv=["directors", *(f"{__package__}.{name}" for name in sys.argv[1:])],
              testRunner=unittest.TextTestRunner(verbosity=2, resultclass=Result))
