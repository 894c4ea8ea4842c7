#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What a scrape of /metrics each second costs the data plane: requests through a node to a task of another one, in
rounds with and without scrapes in turn.
"""
import argparse
import pathlib
import re
import statistics
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests"))
from lab import Lab  # noqa: E402

# As Prometheus does it: over one connection, by a process that is there already.
SCRAPE = ["curl", "-s", "-o", "/dev/null", "--rate", "60/m", "http://127.0.0.1:9323/metrics?[1-1000]"]


def measure(lab: Lab, seconds: int) -> float:
    """Requests/s."""
    said = lab.client.output(["wrk", "-t1", "-c16", "-d", f"{seconds}s", f"http://{lab.host(1).ip}:8000/"])
    return float(re.findall(r"Requests/sec:\s+([\d.]+)", said)[0])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--seconds", type=int, default=3, help="of a round")
    wanted = parser.parse_args()
    with Lab(hosts=2, clients=1) as lab:
        lab.start_daemons(lab.mesh([lab.service("web", 8000, 80, [lab.host(2).task("web")])]),
                          ["--metrics-addr", "127.0.0.1:9323"])
        without, ratios = [], []
        for number in range(wanted.rounds):
            rates = {}
            for scraped in (True, False) if number % 2 else (False, True):
                scraper = lab.host(1).popen(SCRAPE) if scraped else None
                rates[scraped] = measure(lab, wanted.seconds)
                if scraper:
                    scraper.kill()
                    scraper.wait()
            without.append(rates[False])
            ratios.append(rates[True] / rates[False])
    low, middle, high = statistics.quantiles(ratios, n=4)
    print(f"{statistics.median(without):.0f} requests/s without scrapes; with one each second "
          f"{100 * (middle - 1):+.1f} % (quartiles {100 * (low - 1):+.1f} .. {100 * (high - 1):+.1f} %)")
    return 0


if __name__ == "__main__":
    sys.exit(main())
