"""Times one netsim benchmark case and prints the result as a line of JSON.

Usage: `python -m benchmarks.measure_case CASE`, where CASE is one of:

- `star`
- `chain:SECONDS`
- `scale:CONTAINERS:SECONDS[:LOAD_FACTOR]`
- `fluid:HOSTS:TRANSFERS[:END_TIMES_FILE]`

Like the programs in `peers/`, it reports `work` (packet hops, requests or transfers) and `cpu_s`.
"""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path

import numpy as np

from benchmarks.generated_scenarios import generate_two_tier
from benchmarks.star_transfers import LINK_BYTES_PER_S, generate_transfers
from netsim.analysis.inputs.loading import load, loads
from netsim.network.build import build_model
from netsim.scenario import Scenario
from netsim.simulation.flow.fluid import FluidSimulation
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.run import get_simulator

CHAIN_SCENARIO_PATH = Path(__file__).parent / "chain.yaml"
STAR_SCENARIO_PATH = Path(__file__).parent / "star.yaml"


def time_packet_star() -> dict[str, float]:
    """Time one run of the packet star. Each datagram that is received counts as two hops."""
    scenario = load(STAR_SCENARIO_PATH)
    time_requests(scenario.model_copy(update={"duration": 10**9}))  # Loads the compiled code.
    timing = time_requests(scenario)
    return timing | {"work": 2 * timing["work"]}


def time_requests(scenario: Scenario) -> dict[str, float]:
    """Time one run of a scenario on the fast engine, including building the model."""
    precompile_engine()
    start_s = time.process_time()
    record = get_simulator("fast")(scenario, build_model(scenario), 1, 0)
    cpu_s = time.process_time() - start_s
    completed = sum(workload.completed_in_measured_period for workload in record.workloads.values())
    return {"work": completed, "events": record.events, "cpu_s": cpu_s}


def time_transfers(host_count: int, count: int, end_times_path: str = "") -> dict[str, float]:
    """Time bulk transfers on the flow engine, and optionally save when each one ended."""
    # The first call loads the compiled code.
    FluidSimulation(np.full(8, LINK_BYTES_PER_S), generate_transfers(4, 20)).advance()
    transfers = generate_transfers(host_count, count)
    start_s = time.process_time()
    simulation = FluidSimulation(np.full(2 * host_count, LINK_BYTES_PER_S), transfers)
    simulation.advance()
    cpu_s = time.process_time() - start_s
    if end_times_path:
        np.savetxt(end_times_path, simulation.ends_s, "%.17g")
    return {"work": count, "cpu_s": cpu_s}


def measure_case(case: str) -> dict[str, float]:
    """Return the work and the CPU time of a case. The module docstring lists them."""
    match case.split(":"):
        case ["star"]:
            timing = time_packet_star()
        case ["chain", duration_s]:
            update = {"duration": int(float(duration_s) * 10**12)}
            timing = time_requests(load(CHAIN_SCENARIO_PATH).model_copy(update=update))
        case ["scale", container_count, *numbers]:
            text = generate_two_tier(int(container_count), *map(float, numbers))
            timing = time_requests(loads(text, "scale"))
        case ["fluid", host_count, transfer_count, *end_times_path]:
            timing = time_transfers(int(host_count), int(transfer_count), *end_times_path)
        case _:
            raise SystemExit(f"Unknown case {case!r}.\n\n{__doc__}")
    return timing


if __name__ == "__main__":
    import resource  # Windows lacks it, and tests import this module.

    measured = measure_case(sys.argv[1])
    measured["peak_bytes"] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024
    print(json.dumps(measured))
