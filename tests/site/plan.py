# SPDX-License-Identifier: BSD-2-Clause
"""The properties of a site, which last for a whole run."""
import dataclasses
import random

from lab.machine import twin
from lab.servers import NETWORKS
from lab.tools import BUILD

LAYOUTS = ("cluster", "pair")
HOOKS = ("tc", "xdp")
FAMILIES = ("4", "6", "6-only", "6-to-4")  # only with "6-only" do the nodes talk to each other by IPv6
FORWARDS = ("fullnat", "dr")


@dataclasses.dataclass(frozen=True)
class Plan:
    """builds: build folders by the node's name, and under "" the one for all other nodes."""
    layout: str = "cluster"
    hook: str = "tc"
    family: str = "4"
    forward: str = "fullnat"
    on_nodes: bool = False
    two_links: bool = False
    reset: bool = False
    batches: bool = False
    suppression: bool = False
    rush: int = 0
    ballast: int = 0
    builds: dict = dataclasses.field(default_factory=dict)

    @classmethod
    def drawn(cls, seed):
        draw = random.Random(f"plan {seed}")
        return cls(layout=draw.choice(LAYOUTS),
                   hook=draw.choice(HOOKS),
                   family=draw.choices(FAMILIES, (3, 2, 1, 1))[0],
                   reset=draw.random() < 0.3,
                   batches=draw.random() < 0.5,
                   suppression=draw.random() < 0.25)

    def build_of(self, name):
        return self.builds.get(name) or self.builds.get("", BUILD)

    def service_address(self, ipv4):
        return ipv4 if self.family == "4" else twin(ipv4)

    @property
    def server_place(self):
        return "inner" if self.two_links else "link"

    def server_address(self, ipv4):
        ipv4 = ipv4.replace(NETWORKS["link"], NETWORKS[self.server_place])
        return ipv4 if self.family == "6-to-4" else self.service_address(ipv4)

    def node_address(self, ipv4):
        return twin(ipv4) if self.family == "6-only" else ipv4

    def __str__(self):
        """As options of tests/site/run."""
        words = [f"--{name} {getattr(self, name)}" for name in ("layout", "hook", "family", "forward")]
        words += [f"--{name}" if getattr(self, name) else f"--no-{name}" for name in ("reset", "batches", "suppression")]
        words += [f"--rush {self.rush}"] if self.rush else []
        words += [f"--ballast {self.ballast}"] if self.ballast else []
        words += ["--on-nodes"] if self.on_nodes else []
        words += [f"--build {name}={folder}" if name else f"--build {folder}" for name, folder in self.builds.items()]
        return " ".join(words)
