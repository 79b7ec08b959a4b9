"""Random numbers for the control plane."""

from __future__ import annotations

import math
import random
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import TypeVar

import numpy as np

from netsim.scenario.schema.distributions import Distribution
from netsim.simulation.dataplane.randomness.random_streams import make_random_stream_key, uniform

ItemT = TypeVar("ItemT")


class SwarmRandomStreams:
    """Independent, reproducible random number streams for the control plane of one run.

    Each pair of an entity, such as a node name, and a purpose, such as "heartbeat", has its own
    stream, so that draws for one entity do not shift those of another. Changing either string
    changes the simulation results.
    """

    def __init__(self, seed: int, replication: int) -> None:
        self.seed = seed
        self.replication = replication
        self._keys: dict[tuple[str, str], int] = {}
        self._draw_counts: Counter[tuple[str, str]] = Counter()
        self._generators: dict[tuple[str, str], random.Random] = {}

    def derive_stream_key(self, entity: str, purpose: str) -> int:
        """Return the integer seed of the random stream that `entity` and `purpose` identify.

        `entity` says who draws, such as a node name. `purpose` says what for, such as "heartbeat".
        """
        return make_random_stream_key(self.seed, self.replication, entity, f"swarm {purpose}")

    def uniform(self, entity: str, purpose: str, low: float = 0.0, high: float = 1.0) -> float:
        """Draw a uniformly distributed number between `low` and `high`.

        `entity` (such as a node name) and `purpose` (such as "heartbeat") select the random stream.
        """
        stream = (entity, purpose)
        if stream not in self._keys:
            self._keys[stream] = self.derive_stream_key(entity, purpose)
        self._draw_counts[stream] += 1
        return low + (high - low) * uniform(self._keys[stream], self._draw_counts[stream])

    def randrange(self, entity: str, purpose: str, stop: int) -> int:
        """Draw an integer from 0 to `stop - 1`.

        `entity` (such as a node name) and `purpose` (such as "election") select the random stream.
        """
        return min(int(self.uniform(entity, purpose) * stop), stop - 1)

    def choice(self, entity: str, purpose: str, items: Sequence[ItemT]) -> ItemT:
        """Pick one of the items with equal probability.

        `entity` (such as a node name) and `purpose` (such as "target") select the random stream.
        """
        return items[self.randrange(entity, purpose, len(items))]

    def lognormal(self, entity: str, purpose: str, mean: float, cv: float) -> float:
        """Draw a lognormal number with the given mean and coefficient of variation.

        `entity` (such as a node name) and `purpose` (such as "start") select the random stream.
        """
        log_variance = math.log1p(cv * cv)
        u = self.uniform(entity, purpose)
        v = self.uniform(entity, purpose)
        normal = math.sqrt(-2.0 * math.log(u)) * math.cos(2.0 * math.pi * v)  # Box-Muller
        return mean * math.exp(math.sqrt(log_variance) * normal - log_variance / 2)

    def exponential(self, entity: str, purpose: str, mean: float) -> float:
        """Draw an exponentially distributed number with the given mean.

        `entity` (such as a node name) and `purpose` (such as "fsync") select the random stream.
        """
        return -mean * math.log(self.uniform(entity, purpose))

    def draw_duration_ps(self, entity: str, purpose: str, distribution: Distribution) -> int:
        """Draw a duration from a distribution that the scenario specifies.

        `entity` (such as a task name) and `purpose` (such as "run") select the random stream.
        """
        if distribution.kind == "constant":
            return distribution.mean
        return round(distribution.get_quantile(self.uniform(entity, purpose)))

    def get_fast_draw(self, entity: str, purpose: str) -> Callable[[], float]:
        """Return a function that continues a stream of uniform numbers, such as to break many ties.

        `entity` (such as a service name) and `purpose` (such as "ties") select the random stream.
        """
        stream = (entity, purpose)
        if stream not in self._generators:
            self._generators[stream] = random.Random(self.derive_stream_key(entity, purpose))
        return self._generators[stream].random

    def shuffle(self, entity: str, purpose: str, items: Iterable[ItemT]) -> list[ItemT]:
        """Return the items in random order, from the stream of `entity` and `purpose`."""
        draw = self.get_fast_draw(entity, purpose)
        return sorted(items, key=lambda _: draw())

    def create_generator(self, entity: str) -> np.random.Generator:
        """Create a reproducible NumPy random generator, for drawing many values at once.

        `entity` is a name, such as "memberlist", from which the generator's seed is derived.
        """
        return np.random.Generator(np.random.Philox(key=self.derive_stream_key(entity, "arrays")))
