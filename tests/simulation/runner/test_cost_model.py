"""Estimates of run time and memory, and the decisions that depend on them."""

from __future__ import annotations

import cProfile
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.simulation.dataplane.setup.builder import TableBuilder
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.runner import cost_model
from netsim.simulation.runner.cost_model import (
    RunTimeAndMemoryEstimate,
    estimate_run_time_and_memory,
)
from netsim.simulation.runner.engines import select_and_compile_engine
from netsim.simulation.runner.work import load_unit_costs
from netsim.simulation.runner.workload_size import (
    CountsByWorkUnit,
    estimate_workload_size,
)
from tests.helpers import REPO_ROOT
from tools.examples import EXAMPLE_FILES

#: Scenarios whose event count the estimate misses by more than a third. They are dominated by
#: keepalive probes, or their transfers and responses are cut short.
UNPREDICTABLE = {"idle-900s", "offload-ladder", "saturated-uplink", "cloud-burst"}
#: The estimate, which only forecasts the run time, is 1.3 to 1.7 times too high for these.
KNOWN_OVERESTIMATES = ("encrypted-overlay", "grpc-dead-connection", "wireguard")
BASELINES = [
    path
    for path in sorted((REPO_ROOT / "tests/data/baselines").glob("*.json"))
    if path.stem not in UNPREDICTABLE
    and path.stem in EXAMPLE_FILES
    and any(key.startswith("requests.") for key in json.loads(path.read_text()))
]
RACK_CRASH = "{at: 1s, crash: rack=b}"


def write_busy_scenario(
    load: str = "rate: 100/s", duration: str = "1h", call: str = "to: db"
) -> str:
    return f"""netsim: 1
duration: {duration}
warmup: 5s
nodes: {{worker: {{role: manager, count: 10, cores: 16, nic: {{rate: 10Gbit}}}}}}
networks: {{net: {{driver: overlay}}}}
services:
  web: {{replicas: 40, networks: [net], ports: ["8080:80"], calls: [{{{call}}}]}}
  db: {{replicas: 10, networks: [net]}}
load:
  users: {{from: outside, to: "web:8080", {load}}}
"""


def write_large_scenario(nodes: int, runs: int = 1, start: str = "steady") -> str:
    return f"""netsim: 1
start: {start}
duration: 2s
warmup: 0s
runs: {runs}
swarm: {{default_addr_pool_mask_length: 14}}
nodes: {{manager: {{role: manager}}, worker: {{count: {nodes - 1}, cores: 8}}}}
networks: {{app: {{subnet: 10.64.0.0/14}}}}
services: {{web: {{replicas: {10 * nodes}, networks: [app], ports: ["8080:80"]}}}}
load: {{users: {{from: outside, to: "web:8080", rate: {nodes}/s, connection: new}}}}
"""


def write_two_tier_scenario(nodes: int, faults: str = "") -> str:
    return f"""netsim: 1
duration: 40s
warmup: 0s
runs: 1
swarm: {{default_addr_pool_mask_length: 14}}
nodes:
  manager: {{role: manager}}
  worker: {{count: {nodes - 1}, cores: 8, labels: {{rack: [a, b, c, d, e]}}}}
networks: {{app: {{subnet: 10.64.0.0/14}}}}
services:
  web: {{replicas: {10 * nodes}, networks: [app], ports: ["8080:80"], calls: [{{to: api}}]}}
  api: {{replicas: {5 * nodes}, networks: [app]}}
load: {{users: {{from: outside, to: "web:8080", rate: {nodes}/s, connection: new}}}}
faults: [{faults}]
"""


def estimate_size(text: str) -> CountsByWorkUnit:
    return estimate_workload_size(build_model(loads(text)))


def estimate_fast_cost(text: str) -> RunTimeAndMemoryEstimate:
    return estimate_run_time_and_memory(estimate_size(text), "fast")


@pytest.mark.full
@pytest.mark.parametrize("baseline", BASELINES, ids=lambda path: path.stem)
def test_event_estimate_is_within_a_third_of_recorded_run(baseline: Path) -> None:
    size = estimate_workload_size(build_model(netsim.load(EXAMPLE_FILES[baseline.stem])))
    events = json.loads(baseline.read_text())["events"]

    if baseline.stem in KNOWN_OVERESTIMATES:
        assert 4 / 3 < size["event"] / events < 2
    else:
        assert size["event"] == pytest.approx(events, rel=1 / 3)


@pytest.mark.slow
def test_events_are_proportional_to_rate_and_duration() -> None:
    events = estimate_size(write_busy_scenario())["event"]
    assert estimate_size(write_busy_scenario("rate: 300/s"))["event"] == pytest.approx(3 * events)
    longer = estimate_size(write_busy_scenario(duration="2h"))
    assert longer["event"] == pytest.approx(events * 7205 / 3605)


def test_calls_to_task_names_add_events() -> None:
    single, double, triple = (
        estimate_size(write_busy_scenario(call=f"to: tasks.db, count: {count}"))["event"]
        for count in (1, 2, 3)
    )
    assert triple - double == pytest.approx(double - single)
    assert double > single


def test_fault_adds_cost_of_heartbeats() -> None:
    healthy = estimate_fast_cost(write_busy_scenario())
    faulty = estimate_fast_cost(write_busy_scenario() + "faults: [{at: 10s, crash: worker-2}]")
    heartbeats_s = 10 * 3605 * load_unit_costs()["node_second_s"]
    idle = faulty.run_size.with_steady_load(0)._replace(started_tasks=1)
    restarts_s = faulty.run_size.started_tasks * (idle.work_s - faulty.run_size.setup_work_s)
    added_s = faulty.total_time_s(1) - healthy.total_time_s(1)
    assert added_s == pytest.approx(heartbeats_s + restarts_s)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("text", "engine"),
    [
        (write_busy_scenario("bulk: 1GiB"), "fast"),
        (write_busy_scenario("bulk: 30TiB"), "flow"),
        (write_busy_scenario("bulk: 30TiB") + "faults: [{at: 1s, crash: worker-2}]", "fast"),
        (write_busy_scenario("rate: 20000/s, connection: {pool: 400}", "4h"), "fast"),
    ],
    ids=["small-transfer", "large-transfer", "large-transfer-with-fault", "many-requests"],
)
def test_auto_selects_flow_only_for_large_supported_transfers(text: str, engine: str) -> None:
    chosen, *_ = select_and_compile_engine(build_model(loads(text)), "auto", 5, 1, None)
    assert chosen == engine


def get_memory_error(monkeypatch: pytest.MonkeyPatch, memory: str, text: str, jobs: int = 1) -> str:
    monkeypatch.setenv("NETSIM_MEMORY", memory)
    with pytest.raises(netsim.EngineError) as raised:
        netsim.run(loads(text), execution=netsim.Execution(jobs=jobs))
    return str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("memory", "nodes", "jobs", "suggestion"),
    [
        ("800MiB", 1000, 8, "--jobs 2"),
        ("320MiB", 1000, 1, "--runs 5"),
        ("64MiB", 10, 1, "No smaller run"),
        ("much", 10, 1, "64GiB"),
    ],
)
def test_memory_error_suggests_what_would_fit(
    monkeypatch: pytest.MonkeyPatch, memory: str, nodes: int, jobs: int, suggestion: str
) -> None:
    assert suggestion in get_memory_error(
        monkeypatch, memory, write_large_scenario(nodes, 8, "cold"), jobs
    )


@pytest.mark.full
def test_suggested_model_size_fits_in_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    error = get_memory_error(monkeypatch, "160MiB", write_large_scenario(1000, start="cold"))
    [nodes] = map(int, re.findall(r"(\d+) nodes", error))
    assert 100 < nodes < 1000
    assert netsim.run(loads(write_large_scenario(nodes, start="cold"))).manifest.events


def test_cgroup_limit_caps_available_memory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    limit_file = tmp_path / "memory.max"
    monkeypatch.setattr(cost_model, "CGROUP_MEMORY_LIMIT_FILES", (limit_file, tmp_path / "missing"))
    limit_file.write_text("max\n")
    assert cost_model.get_memory_limit_bytes() > 1 << 29
    limit_file.write_text("536870912\n")
    assert cost_model.get_memory_limit_bytes() == 1 << 29


def measure_peak_memory_bytes(text: str, path: Path) -> int:
    path.write_text(text)
    code = "import sys, netsim; netsim.run(sys.argv[1]); print(open('/proc/self/status').read())"
    status = subprocess.check_output([sys.executable, "-c", code, path], text=True)
    return 1024 * int(status.split("VmHWM:")[1].split()[0])


@pytest.mark.full
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize(
    "texts",
    [
        (write_large_scenario(40), write_large_scenario(1000)),
        (write_two_tier_scenario(40), write_two_tier_scenario(150, RACK_CRASH)),
    ],
    ids=["nodes", "rack"],
)
def test_memory_estimate_is_within_factor_of_two(tmp_path: Path, texts: tuple[str, str]) -> None:
    """Compare the difference between two sizes, which leaves out the memory of Python itself."""
    path = tmp_path / "scenario.yaml"
    measure_peak_memory_bytes(texts[0], path)  # This run may have to compile the engine.
    small, large = (measure_peak_memory_bytes(text, path) for text in texts)
    low, high = (estimate_fast_cost(text).total_memory_bytes(1) for text in texts)
    assert 0.5 < (high - low) / (large - small) < 2


@pytest.mark.slow
def test_rack_failure_adds_memory_for_backend_changes() -> None:
    # With a steady start, the fault would also change how the round robins are moved on.
    texts = (write_two_tier_scenario(500, faults) + "\nstart: cold" for faults in ("", RACK_CRASH))
    healthy, faulty = map(estimate_size, texts)
    assert faulty["backend_change"] == pytest.approx(500 * 7500 / 5, rel=0.01)
    assert not healthy["backend_change"]
    low, high = (
        estimate_run_time_and_memory(size, "fast").total_memory_bytes(1)
        for size in (healthy, faulty)
    )
    assert 200 < (high - low) / faulty["backend_change"] < 400


@pytest.mark.full
def test_setup_work_grows_linearly_with_swarm_size() -> None:
    """Regression test: setup once visited every callee task for every caller task."""

    def count_calls_and_lists(nodes: int) -> tuple[int, int]:
        scenario = loads(write_two_tier_scenario(nodes))
        with cProfile.Profile() as profile:
            model = build_model(scenario)
            check_limits(model)
            builder = TableBuilder(Topology(scenario, model, 1, 0))
        return sum(entry.callcount for entry in profile.getstats()), len(builder.int_lists.cells)

    _, small, large = map(count_calls_and_lists, (5, 25, 100))  # The first call imports modules.
    assert large[0] < 4.4 * small[0]
    assert large[1] < 4.4 * small[1]


@pytest.mark.full
def test_large_swarm_gets_a_forecast_and_progress_that_never_falls() -> None:
    fractions = list[float]()
    forecasts_s = list[float]()
    progress = netsim.ProgressCallbacks(
        on_progress=fractions.append, on_forecast=forecasts_s.append
    )
    netsim.run(loads(write_large_scenario(300)), progress=progress)
    [forecast_s] = forecasts_s
    assert forecast_s > load_unit_costs()["startup_s"]
    assert fractions == sorted(fractions)
    assert fractions[-1] == 1
