"""Measures how CPU time and memory grow with the number of nodes, tasks and requests.

Usage: `python -m benchmarks.scaling [--steps 5]`

The base case has 1,000 workers with ten tasks each and 1,000 req/s. One parameter at a time varies
by a factor of 100. The growth exponent compares the two largest sizes; 1 means linear growth.
"""

from __future__ import annotations

import argparse
import math

from benchmarks.generated_scenarios import generate_single_service
from benchmarks.measure_process import measure_process

BASE_PARAMETERS = {"worker_count": 1000, "tasks_per_node": 10, "rate_per_s": 1000}
SIZES_BY_PARAMETER = {
    "worker_count": (100, 300, 1000, 3000, 10_000),
    "tasks_per_node": (1, 3, 10, 30, 100),
    "rate_per_s": (1000, 3000, 10_000, 30_000, 100_000),
}


def print_growth(parameter: str, sizes: tuple[int, ...]) -> None:
    """Measure each size of one parameter, and print the results and the growth exponents."""
    usages = []
    for size in sizes:
        usage = measure_process(generate_single_service(**BASE_PARAMETERS | {parameter: size}))
        print(f"{parameter}={size:,}: {usage.cpu_s:.1f} s, {usage.peak_mib:,.0f} MiB", flush=True)
        usages.append(usage)
    smaller, larger = usages[-2:]
    size_ratio = sizes[-1] / sizes[-2]
    cpu_exponent = math.log(larger.cpu_s / smaller.cpu_s, size_ratio)
    memory_exponent = math.log(larger.peak_mib / smaller.peak_mib, size_ratio)
    print(f"Growth exponents: CPU time {cpu_exponent:.2f}, memory {memory_exponent:.2f}\n")


def main() -> None:
    """Measure the growth along every parameter."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--steps", type=int, choices=range(2, 6), default=5, help="sizes per parameter"
    )
    step_count = parser.parse_args().steps
    for parameter, sizes in SIZES_BY_PARAMETER.items():
        print_growth(parameter, sizes[:step_count])


if __name__ == "__main__":
    main()
