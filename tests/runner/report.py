# SPDX-License-Identifier: BSD-2-Clause
"""What came out: one line per test as it ends, the output of those that failed, the sums last."""
import collections
import dataclasses

OUTPUT_BYTES_MAX = 20000  # of one failed test; its beginning and its end say most
AGAIN_MAX, AGAIN_BYTES_MAX = 3, 3000  # the first failures once more at the end, which is all that many a CI keeps


@dataclasses.dataclass
class Result:
    """status: passed, failed, skipped or built; output: what a failed test said, or why one was skipped."""
    name: str
    status: str
    seconds: float
    output: str = ""


class Report:
    def __init__(self):
        self.results = []

    def add(self, result):
        self.results.append(result)
        reason = f"  ({result.output.strip()})" if result.status == "skipped" and result.output else ""
        print(f"{result.status:<8}{result.seconds:8.2f} s  {result.name}{reason}", flush=True)
        if result.status == "failed":
            print(indent(result.output, OUTPUT_BYTES_MAX), flush=True)

    def print_groups(self, elapsed_s):
        """Tests overlap, so the groups' seconds add up to more than the run's."""
        groups = collections.defaultdict(list)
        for result in self.results:
            groups[result.name.split("/")[0]].append(result.seconds)
        print()
        for group, seconds in groups.items():
            print(f"{group:<8}{sum(seconds):8.0f} s  in {len(seconds)}")
        print(f"{'elapsed':<8}{elapsed_s:8.0f} s")

    def finish(self):
        """Prints the sums and returns the exit status."""
        counts = collections.Counter(result.status for result in self.results)
        if failed := [result for result in self.results if result.status == "failed"]:
            for result in failed[:AGAIN_MAX]:
                print(f"\n{result.name}\n{indent(result.output, AGAIN_BYTES_MAX)}")
            print("\nfailed:\n" + "\n".join(f"    {result.name}" for result in failed))
        print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped", flush=True)
        return 0 if counts["passed"] and not failed else 1


def indent(text, size_max):
    text = text.rstrip()
    if len(text) > size_max:
        text = f"{text[:size_max // 3]}\n[...]\n{text[size_max // 3 - size_max:]}"
    return "\n".join(f"    {line}" for line in text.splitlines())
