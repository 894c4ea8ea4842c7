# SPDX-License-Identifier: BSD-2-Clause
"""The ways to take a server out and to put it back, with what each command promises if it returns 0."""
import time

from lab import wait_for

from .history import Promise, Removal
from .layouts import SETTLE_S


class Change:
    """A subclass has the commands: _take_out() and _put_back(), which are true if they return 0."""

    def __init__(self, site, server):
        self.site = site
        self.server = server
        self.address = site.server_addresses[server - 1]
        self.target = (site.service["name"], self.address)

    def make(self, at):
        """A command that fails promises nothing, and may take effect all the same."""
        self._end_promises()
        if self._take_out(at):
            self._promise(is_used=False)

    def undo(self, at):
        self._end_promises()
        wait_for(lambda: self._put_back(at), SETTLE_S, f"server{self.server} is put back", every=1)
        self._promise(is_used=True)

    def _promise(self, is_used):
        self.site.history.promises.append(Promise(self.server, is_used, time.monotonic()))

    def _end_promises(self):
        for promise in self.site.history.promises:
            promise.ended = min(promise.ended, time.monotonic())


class Drain(Change):
    def _take_out(self, at):
        return self.site.change(at, "drain", *self.target)

    def _put_back(self, at):
        return self.site.change(at, "enable", *self.target)


class NoWeight(Change):
    def _take_out(self, at):
        return self.site.change(at, "weight", *self.target, "0")

    def _put_back(self, at):
        return self.site.change(at, "weight", *self.target, "1")


class Unlisting(Change):
    """Applies a file that lacks the server."""

    def _take_out(self, at):
        self._removal = Removal(self.server, time.monotonic(), resets=self.site.plan.reset)
        self.site.history.removals.append(self._removal)
        if not self._apply(at, [address for address in self.site.server_addresses if address != self.address]):
            return False
        self._removal.confirmed = time.monotonic()
        return True

    def _put_back(self, at):
        self._removal.revoked = min(self._removal.revoked, time.monotonic())
        if not self._apply(at, self.site.server_addresses):
            return False
        self.site.settle()  # a new server must pass its check first
        self._removal.ended = time.monotonic()
        return True

    def _apply(self, at, addresses):
        self.site.service["backends"] = [{"address": address} for address in addresses]
        return self.site.apply(at)


WAYS = (Drain, NoWeight, Unlisting)
