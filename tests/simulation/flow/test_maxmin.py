"""The incremental max-min solver, compared with naive progressive filling and with SimGrid."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest

from netsim.simulation.flow import fluid, maxmin
from tests.helpers import REPO_ROOT

INF = float("inf")
Flow = tuple[dict[int, float], float]  # Coefficients by resource, and the maximum rate.


def solve_rates_naively(capacities: list[float], flows: list[Flow]) -> list[float]:
    """Raise all rates together, and freeze each flow at its maximum or a saturated resource."""
    rates = [0.0] * len(flows)
    growing = set(range(len(flows)))
    while growing:
        level = INF
        full = []
        for s, capacity in enumerate(capacities):
            total = sum(flows[f][0].get(s, 0.0) for f in growing)
            if total > 0:
                fixed = sum(
                    flows[f][0].get(s, 0.0) * rates[f]
                    for f in range(len(flows))
                    if f not in growing
                )
                at = max(0.0, capacity - fixed) / total
                if at < level * (1 - 1e-13):
                    level = at
                    full = [s]
                elif at <= level * (1 + 1e-13):
                    full.append(s)
        capped = [f for f in growing if flows[f][1] <= level]
        if capped:
            f = min(capped, key=lambda f: flows[f][1])
            rates[f] = flows[f][1]
            growing.discard(f)
            continue
        for f in [f for f in growing if any(s in flows[f][0] for s in full)]:
            rates[f] = level
            growing.discard(f)
    return rates


def generate_problem(rng: Random) -> tuple[list[float], list[Flow]]:
    """Return random capacities of up to 7 resources, and up to 12 flows over them."""
    capacities = rng.choices([0.0, 1.0, 3.0, 7.5, 10.0, 1e9], k=rng.randint(1, 7))
    flows = []
    for _ in range(rng.randint(1, 12)):
        path = rng.sample(range(len(capacities)), rng.randint(1, min(4, len(capacities))))
        coefficients = {s: rng.choice([1.0, 1.0, 0.5, 2.25]) for s in sorted(path)}
        flows.append((coefficients, rng.choice([INF, INF, 0.7, 2.0])))
    return capacities, flows


def simulate(
    capacities: np.ndarray, flows: fluid.Transfers, until_s: float = INF
) -> fluid.FluidSimulation:
    simulation = fluid.FluidSimulation(capacities, flows)
    simulation.advance(until_s)
    return simulation


def read_rates(simulation: fluid.FluidSimulation) -> np.ndarray:
    """Return the current rate of each transfer, or 0 if it is not under way."""
    active = simulation._active
    rates = np.zeros(len(simulation.ends_s))
    slots = active.slot_heap[: active.solver_counters[fluid.COUNTER_ACTIVE_TRANSFERS]]
    rates[active.transfer_index[slots]] = simulation._net.flow_rate[slots]
    return rates


def solve_rates(capacities: list[float], flows: list[Flow]) -> np.ndarray:
    """Return the rates of flows that all start at time 0."""
    simultaneous = build_transfers([(0.0, 1.0, flow) for flow in flows])
    return read_rates(simulate(np.array(capacities), simultaneous, 0.0))


@pytest.mark.parametrize("problems", [40, pytest.param(1000, marks=pytest.mark.slow)])
def test_rates_match_naive_progressive_filling(problems: int) -> None:
    rng = Random(1)
    for number in range(problems):
        capacities, flows = generate_problem(rng)
        expected = solve_rates_naively(capacities, flows)
        np.testing.assert_allclose(
            solve_rates(capacities, flows), expected, rtol=1e-9, atol=1e-12, err_msg=str(number)
        )


def build_transfers(flows: list[tuple[float, float, Flow]]) -> fluid.Transfers:
    flows = sorted(flows, key=lambda row: row[0])
    offsets = np.cumsum([0] + [len(coefficients) for _, _, (coefficients, _) in flows])
    return fluid.Transfers(
        np.array([start for start, _, _ in flows]),
        np.array([size for _, size, _ in flows]),
        offsets,
        np.array([s for _, _, (coefficients, _) in flows for s in coefficients], np.int64),
        np.array([u for _, _, (coefficients, _) in flows for u in coefficients.values()]),
        np.array([c for _, _, (_, c) in flows]),
    )


def simulate_naively(
    capacities: list[float], flows: list[tuple[float, float, Flow]]
) -> list[float]:
    """Return the end times, solving all rates from scratch at every event."""
    flows = sorted(flows, key=lambda row: row[0])
    left = [size for _, size, _ in flows]
    ends = [float("nan")] * len(flows)
    now = 0.0
    active = []
    next_flow = 0
    while active or next_flow < len(flows):
        rates = (
            dict(
                zip(
                    active,
                    solve_rates_naively(capacities, [flows[f][2] for f in active]),
                    strict=True,
                )
            )
            if active
            else {}
        )
        next_end = (
            min(((now + left[f] / rates[f] if rates[f] > 0 else INF), f) for f in active)
            if active
            else (INF, -1)
        )
        next_start = flows[next_flow][0] if next_flow < len(flows) else INF
        at = min(next_end[0], next_start)
        if at == INF:
            break
        for f in active:
            left[f] -= rates[f] * (at - now)
        now = at
        if next_end[0] <= next_start:
            ends[next_end[1]] = now
            active.remove(next_end[1])
        else:
            active.append(next_flow)
            next_flow += 1
    return ends


@pytest.mark.parametrize("problems", [2, pytest.param(40, marks=pytest.mark.full)])
def test_end_times_match_solving_from_scratch(problems: int) -> None:
    rng = np.random.default_rng(3)
    for _ in range(problems):
        resources = int(rng.integers(2, 14))
        capacities = rng.choice([1.0, 2.0, 5.0], resources).tolist()
        flows = []
        for _ in range(60):
            path = rng.choice(resources, int(rng.integers(1, min(4, resources) + 1)), replace=False)
            coefficients = {int(s): float(rng.choice([1.0, 0.5])) for s in path}
            cap = INF if rng.random() < 0.7 else float(rng.uniform(0.05, 1))
            flows.append(
                (
                    float(rng.exponential(8)),
                    float(rng.exponential(1)),
                    (coefficients, cap),
                )
            )
        simulation = simulate(np.array(capacities), build_transfers(flows))
        np.testing.assert_allclose(
            simulation.ends_s, simulate_naively(capacities, flows), rtol=1e-9
        )


def test_busy_time_equals_bytes_times_coefficient() -> None:
    flows = [(float(i), 2.0, ({0: 1.0, 1: 0.5}, INF)) for i in range(5)]
    simulation = simulate(np.array([4.0, 4.0]), build_transfers(flows), 10.0)
    np.testing.assert_allclose(simulation.busy_s_by_resource, [10, 5])
    np.testing.assert_allclose(simulation.ends_s, [0.5, 1.5, 2.5, 3.5, 4.5])


def test_slots_grow_with_concurrent_transfers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Equal transfers that share one link all end together, when the link has sent their total."""
    monkeypatch.setattr(fluid, "INITIAL_ACTIVE_TRANSFER_CAPACITY", 4)
    flows = [(0.0, 1.0, ({0: 1.0}, INF)) for _ in range(12)]
    simulation = simulate(np.array([1.0]), build_transfers(flows))
    np.testing.assert_allclose(simulation.ends_s, 12.0, rtol=1e-9)


def test_event_recomputes_only_affected_flows() -> None:
    """With 10 independent pairs of hosts, a change affects only the four flows of one pair."""
    flows = [(0.0, 5.0, ({2 * (i % 10): 1.0, 2 * (i % 10) + 1: 1.0}, INF)) for i in range(40)]
    simulation = simulate(np.full(20, 10.0), build_transfers(flows), 0.0)
    assert maxmin.recompute_rates_around_flow(simulation._net, 0) == (2, 4)


def test_end_times_match_simgrid() -> None:
    path = REPO_ROOT / "tests" / "data" / "simgrid" / "star.csv"
    rows = np.genfromtxt(path, delimiter=",", names=True)
    flows = [
        (r["start_s"], r["bytes"], ({2 * int(r["from"]): 1.0, 2 * int(r["to"]) + 1: 1.0}, INF))
        for r in rows
    ]
    simulation = simulate(np.full(24, 1.25e9), build_transfers(flows))
    np.testing.assert_allclose(simulation.ends_s, rows["end_s"], rtol=1e-9)


def solve_two_hop_rates(capacities: np.ndarray, paths: np.ndarray) -> np.ndarray:
    """Vectorized progressive filling, for uncapped flows over two resources."""
    rates = np.zeros(len(paths))
    growing = np.ones(len(paths), bool)
    while growing.any():
        fixed = np.zeros(len(capacities))
        for k in (0, 1):
            np.add.at(fixed, paths[~growing, k], rates[~growing])
        counts = np.bincount(paths[growing].ravel(), minlength=len(capacities))
        levels = np.full(len(capacities), np.inf)
        levels[counts > 0] = (capacities - fixed)[counts > 0] / counts[counts > 0]
        full = levels <= levels.min() * (1 + 1e-13)
        stop = growing & full[paths].any(axis=1)
        rates[stop] = levels.min()
        growing &= ~stop
    return rates


@pytest.mark.slow
def test_rates_stay_exact_after_many_events() -> None:
    """Errors must not accumulate over thousands of incremental solutions."""
    rng = np.random.default_rng(5)
    hosts, count = 300, 6000
    source = rng.integers(0, hosts, count)
    paths = np.stack([2 * source, 2 * ((source + rng.integers(1, hosts, count)) % hosts) + 1], 1)
    transfers = fluid.Transfers(
        np.cumsum(rng.exponential(1 / count, count)),
        rng.exponential(0.85 * hosts / count, count),
        np.arange(0, 2 * count + 1, 2),
        paths.ravel(),
        np.ones(2 * count),
        np.full(count, INF),
    )
    for until in (0.3, 0.6, 0.9):
        simulation = simulate(np.ones(2 * hosts), transfers, until)
        is_active = (transfers.start_times_s <= until) & np.isnan(simulation.ends_s)
        assert is_active.sum() > 300
        np.testing.assert_allclose(
            read_rates(simulation)[is_active],
            solve_two_hop_rates(np.ones(2 * hosts), paths[is_active]),
            rtol=1e-9,
        )
