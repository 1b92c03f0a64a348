# SPDX-License-Identifier: Apache-2.0
"""The network of the database kill loops."""
import contextlib
import random

from tests.support.faulty_proxy import FaultyProxy
from tests.support.waiting import wait_for

ROUND_TRIP_MS = 2


class UnreliableNetwork(contextlib.ExitStack):
    """A delaying proxy before the source, and one before the target. Use in a `with` statement."""

    def __init__(self, chance: random.Random) -> None:
        super().__init__()
        self.chance = chance
        self.source, self.target = self.proxies = [self.enter_context(FaultyProxy(ROUND_TRIP_MS)) for _ in range(2)]

    def plan_cuts(self, among: int = 8) -> None:
        for proxy in self.proxies:
            proxy.cut_a_pipeline(self.chance, among)

    def has_planned_cuts(self) -> bool:
        return any(proxy.planned_cut for proxy in self.proxies)

    def cancel_cuts(self) -> None:
        for proxy in self.proxies:
            with proxy.lock:
                proxy.planned_cut = None

    def cut(self) -> None:
        """Returns once it has cut a connection to each server. The job must be under load."""
        self.plan_cuts()
        wait_for(lambda: not self.has_planned_cuts(), "a pipeline to cut on each side")

    def __str__(self) -> str:
        return f"cut {self.source.broken} connections to the source and {self.target.broken} to the target"
