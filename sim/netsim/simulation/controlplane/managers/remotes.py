"""How a worker chooses a manager (SwarmKit remotes/remotes.go and connectionbroker/broker.go)."""

from __future__ import annotations

import math
from collections.abc import Collection

#: What a manager is worth in the dispatcher's list, and what a closed session takes away.
OBSERVATION_WEIGHT = 10
#: Added to each weight, so that the choice is even once all managers have failed.
SELECTION_BIAS = 0.001


class Remotes:
    """A worker's weights of the managers. Each is the moving average of its observations."""

    def __init__(self) -> None:
        self._weights: dict[int, int] = {}

    def get_weight(self, manager: int) -> int:
        """Return a manager's weight, which is negative after repeated failures."""
        return self._weights.get(manager, OBSERVATION_WEIGHT)

    def on_session_closed(self, manager: int) -> None:
        """Lower the weight of a manager, whatever has ended the session with it."""
        self._observe(manager, -OBSERVATION_WEIGHT)

    def on_registered(self) -> None:
        """Raise all weights, because the dispatcher has sent its list of managers."""
        for manager in self._weights:
            self._observe(manager, OBSERVATION_WEIGHT)

    def select(self, managers: Collection[int], fraction: float) -> int:
        """Pick a manager in proportion to its weight. `fraction` is a uniform random number."""
        weights = {each: max(0, self.get_weight(each)) + SELECTION_BIAS for each in managers}
        left = fraction * sum(weights.values())
        for manager, weight in weights.items():
            left -= weight
            if left <= 0:
                return manager
        return list(weights)[-1]

    def _observe(self, manager: int, weight: int) -> None:
        self._weights[manager] = math.ceil((self.get_weight(manager) + weight) / 2)
