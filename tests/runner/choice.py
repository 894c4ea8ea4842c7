# SPDX-License-Identifier: BSD-2-Clause
"""
Which tests a run has. A test's name is GROUP/PROGRAM, or GROUP/FILE.CLASS.TEST. An entry of a list is a name, or its
beginning up to a slash or a dot, and may have the shell's wildcards: "fuzz", "asan/bpf_*", "e2e/page_test.BrowserTest".
"""
import dataclasses
from fnmatch import fnmatchcase


def is_listed(name, entries):
    return any(fnmatchcase(name, entry) or fnmatchcase(name, entry + "[./]*") for entry in entries)


@dataclasses.dataclass(frozen=True)
class Choice:
    """The tests that are listed in `only`, are not listed in `without`, and have `word` in their name."""
    only: tuple
    without: tuple = ()
    word: str = ""

    def __contains__(self, name):
        return self.word in name and is_listed(name, self.only) and not is_listed(name, self.without)

    def reaches(self, beginning):
        """False if no test of this group or file is chosen."""
        return not is_listed(beginning, self.without) and (
            is_listed(beginning, self.only) or any(is_listed(entry, [beginning]) for entry in self.only))
