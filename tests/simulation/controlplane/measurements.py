"""Helpers that load measurements of real swarms and compare them with simulated values."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
from scipy.stats import binom

SWARM_DATA_DIR = Path(__file__).parents[2] / "data" / "swarm"
RUN_COUNT = 100


def load_measurements(
    case: str, field: str, series: str = "five-nodes-1", *, skip_first: bool = False
) -> np.ndarray:
    """Return one field of every trial of a test case, optionally without the first trial."""
    rows = [json.loads(line) for line in (SWARM_DATA_DIR / f"{series}.jsonl").open()]
    trials = [row for row in rows if row.get("case") == case]
    return np.array([row[field] for row in trials if not (skip_first and row["trial"] == 0)])


def assert_matches_measurements(
    measured: np.ndarray, simulated: list[float], polled_s: float = 0.05
) -> None:
    """Assert that the measured times could be a sample of the simulated distribution.

    A measurement lies outside the simulated 1st to 99th percentile with a probability of 2%, and
    the number of outliers gets a binomial test at the 0.1% level. The measured median must also lie
    in the 99.9% interval of the medians of simulated samples of the same size.

    Args:
        measured: Measured times in seconds.
        simulated: Simulated times in seconds, one per run.
        polled_s: Polling interval of the measurement. Each simulated time gets a uniform random
            delay of up to this length.
    """
    rng = np.random.default_rng(1)
    observed = np.array(simulated) + rng.uniform(0, polled_s, len(simulated))
    low, high = np.percentile(observed, [1, 99], method="inverted_cdf")
    outliers = int(((measured < low) | (measured > high)).sum())
    # With few runs, the percentiles are the minimum and maximum, which are exceeded more often.
    probability = max(0.02, 2 / (len(simulated) + 1))
    assert binom.sf(outliers - 1, len(measured), probability) > 0.001, (low, high, sorted(measured))
    medians = np.median(rng.choice(observed, (4000, len(measured))), axis=1)
    low, high = np.percentile(medians, [0.05, 99.95], method="inverted_cdf")
    assert low <= np.median(measured) <= high, (low, high, np.median(measured))
