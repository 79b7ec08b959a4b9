"""Forecasts: the predicted visits against counted ones, which engine ``auto`` takes by that, and what does not fit into memory."""

from __future__ import annotations

import cProfile
import json
import re
import subprocess
import sys
from pathlib import Path

import jsonschema
import pytest

import netsim
from netsim.network.build import build_model
from netsim.network.limits import audit
from netsim.results.io import build_json_schema
from netsim.scenario.loader import load, loads
from netsim.scenario.schema.root import Scenario
from netsim.simulation.analytic import probe
from netsim.simulation.dataplane.setup.builder import Builder
from netsim.simulation.dataplane.setup.world import World
from netsim.simulation.runner import cost_model as forecasts
from netsim.simulation.runner.cost_model import forecast
from netsim.simulation.runner.select_engine import Choice, choose
from netsim.simulation.runner.workload_size import costs, demand

SCENARIOS = Path(__file__).parents[2] / "scenarios"


def busy(rate: float, duration: str = "1h", more: str = "", to: str = "db, count: 2") -> Scenario:
    return loads(
        f"""netsim: 1
name: busy
duration: {duration}
warmup: 5s
runs: 5
nodes: {{worker: {{role: manager, count: 10, cores: 16, nic: {{rate: 10Gbit}}}}}}
networks: {{net: {{driver: overlay}}}}
services:
  web: {{replicas: 40, networks: [net], ports: [{{published: 8080, target: 80}}], work: {{cpu: 1ms, workers: 16}},
        calls: [{{to: {to}, response_size: 30KiB}}]}}
  db: {{replicas: 10, networks: [net], work: {{cpu: 1ms, workers: 64}}}}
load:
  users: {{from: outside, to: "web:8080", rate: {{poisson: {rate}/s}}, response_size: 100KiB, connection: {{pool: 400}}}}
{more}"""
    )


def chosen(scenario: Scenario, unfit: str | None = None) -> Choice:
    return choose(demand(build_model(scenario)), scenario.runs, unfit)


#: Outside of a third: 24 hours of hardly any load, most of which are probes of idle connections; transfers that processors hold
#: back so far that they do not end; transfers that end with a node which is held for dead; answers of which little is sent
#: before their clients give up.
OUTSIDE = {"idle-900s", "offload-ladder", "saturated-uplink", "cloud-burst"}
RECORDED = sorted(
    {path.parent.name for path in SCENARIOS.parent.glob("reports/*/result.json")}
    & {path.stem for path in SCENARIOS.glob("*.yaml")} - OUTSIDE
)


def test_there_are_recorded_runs() -> None:
    assert len(RECORDED) >= 25


@pytest.mark.parametrize("name", RECORDED)
def test_visits_of_shipped_scenarios(name: str) -> None:
    """Within a third of what the recorded run of the fast engine counted: retries and what queues do are not predicted."""
    scenario = load(SCENARIOS / f"{name}.yaml")
    told = json.loads((SCENARIOS.parent / "reports" / name / "result.json").read_text())["manifest"]
    if told["engine"] != "fast":
        pytest.skip("without load there is nothing to choose")
    found = choose(demand(build_model(scenario)), told["replications"], None)
    assert found.visits == pytest.approx(told["events"], rel=1 / 3)


def test_a_run_with_changes_pays_for_the_control_plane_and_the_replay() -> None:
    calm, moved = chosen(busy(100)), chosen(busy(100, more="faults: [{at: 10s, crash: worker-2}]"))
    assert moved.visits == calm.visits
    more = {engine: moved.seconds[engine] - calm.seconds[engine] for engine in ("fast", "flow")}
    assert more["fast"] == pytest.approx(
        5 * 10 * 3605 * costs()["member_second_s"], rel=0.2
    )  # mostly heartbeats
    # 80,000 of its requests are replayed; start and set-up are paid once.
    requests_s = chosen(busy(200)).seconds["fast"] - calm.seconds["fast"]
    assert more["flow"] - more["fast"] == pytest.approx(
        80_000 / (100 * 3605) * requests_s, rel=0.02
    )


def test_visits_grow_with_load_time_and_replications() -> None:
    one = chosen(busy(100))
    assert chosen(busy(300)).visits == pytest.approx(3 * one.visits)
    longer = chosen(busy(100, "2h"))
    assert longer.visits == pytest.approx(one.visits * 7205 / 3605)
    start_s = costs()["start_s"]
    assert longer.seconds["fast"] - start_s == pytest.approx(
        2 * (one.seconds["fast"] - start_s), rel=0.02
    )


def test_short_runs_are_exact_and_long_ones_computed() -> None:
    short, long = chosen(busy(1000, "10s")), chosen(busy(4000, "4h"))
    assert short.engine == "fast"
    assert short.seconds["fast"] < costs()["patience_s"]
    assert long.engine == "flow"
    assert long.seconds["flow"] * costs()["advantage"] < long.seconds["fast"]
    assert "approximations" in long.line
    assert "billion visits would take the fast engine about" in long.line
    assert "\n" not in long.line


def test_what_flow_cannot_run_is_named() -> None:
    found = chosen(busy(4000, "4h"), "services that scale themselves")
    assert found.engine == "fast"
    assert "the flow engine cannot run services that scale themselves" in found.line


def test_the_choice_is_told_and_recorded() -> None:
    told: list[str] = []
    scenario = busy(100, "2s")
    result = netsim.run(scenario, runs=1, engine="auto", on_choice=told.append)
    jsonschema.validate(result.data, build_json_schema())
    choice = result.data["manifest"]["choice"]
    assert told == [f"auto: fast, since {choice['why']}"]
    assert result.data["manifest"]["engine"] == "fast"
    assert "choice" not in netsim.run(scenario, runs=1, engine="fast").data["manifest"]
    assert not told[1:]


def test_flow_refuses_what_fills_a_table() -> None:
    """Half of these requests fail since connections rest for too long, which no formula of the flow engine knows."""
    scenario = load(SCENARIOS / "idle-900s.yaml")
    with pytest.raises(
        netsim.EngineError, match=r"cannot run what exceeds the limit ipvs-idle \(outside to db\)"
    ):
        netsim.run(scenario, engine="flow")
    assert netsim.run(scenario, engine="auto", runs=1).data["manifest"]["engine"] == "fast"


def test_calls_by_the_names_of_tasks_count() -> None:
    one, two, three = (chosen(busy(100, to=f"tasks.db, count: {n}")).visits for n in (1, 2, 3))
    assert three - two == pytest.approx(two - one)
    assert two > one


def test_flow_runs_what_is_only_just_over_a_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """A client's 28,232 ports are enough for 4 s of 7,000 connections/s by chance, and not for 8,500. What a request costs is not the
    question: few are probed."""
    monkeypatch.setattr(probe, "PROBES", 40)
    text = (
        "netsim: 1\nduration: 2s\nwarmup: 2s\nruns: 1\nnodes: {m: {role: manager, count: 2, cores: 16}}\n"
        "networks: {net: {}}\nservices:\n  web: {replicas: 1, networks: [net], work: {cpu: 10us, workers: 64}}\n"
        "  api: {replicas: 1, networks: [net], work: {cpu: 10us, workers: 64}}\n"
        "load: {users: {from: web, to: api, rate: {poisson: RATE/s}, connection: new}}\n"
    )
    assert (
        netsim.run(loads(text.replace("RATE", "7100")), engine="flow").data["manifest"]["engine"]
        == "flow"
    )
    with pytest.raises(netsim.EngineError, match="client-ports"):
        netsim.run(loads(text.replace("RATE", "8500")), engine="flow")


def large(nodes: int, replications: int = 1) -> str:
    return f"""netsim: 1
duration: 2s
warmup: 0s
runs: {replications}
swarm: {{default_addr_pool_mask_length: 14}}
nodes: {{manager: {{role: manager}}, worker: {{count: {nodes - 1}, cores: 8}}}}
networks: {{app: {{subnet: 10.64.0.0/14}}}}
services: {{web: {{replicas: {10 * nodes}, networks: [app], ports: ["8080:80"]}}}}
load: {{users: {{from: outside, to: "web:8080", rate: {nodes}/s, connection: new}}}}
"""


def refusal(monkeypatch: pytest.MonkeyPatch, memory: str, text: str, **options: int) -> str:
    monkeypatch.setenv("NETSIM_MEMORY", memory)
    with pytest.raises(netsim.EngineError) as told:
        netsim.run(loads(text), advice="none", **options)  # type: ignore[arg-type]
    return str(told.value)


def test_what_does_not_fit_into_memory_is_refused_with_what_would(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert refusal(monkeypatch, "1GiB", large(1000, 8), jobs=8) == (
        "this run needs about 1.97GiB of memory (a forecast, right within half to twice), and there is 1GiB\n"
        "  what would fit: --jobs 3\n"
        "  to try it all the same, say that there is more: NETSIM_MEMORY=1TiB"
    )
    assert "what would fit: --replications 5, or about" in refusal(
        monkeypatch, "320MiB", large(1000, 8)
    )
    for nothing_helps in (large(10), "netsim: 1\nnodes: {m: {role: manager}}\n"):
        assert "no smaller run would fit" in refusal(monkeypatch, "64MiB", nothing_helps)
    assert (
        refusal(monkeypatch, "much", large(10))
        == "expected an amount of memory like 64GiB in NETSIM_MEMORY, got much"
    )


def test_the_swarm_that_would_fit_does(monkeypatch: pytest.MonkeyPatch) -> None:
    told = re.search(r"about ([\d,]+) nodes", refusal(monkeypatch, "160MiB", large(1000)))
    assert told is not None
    nodes = int(told[1])
    assert 100 < nodes < 1000
    assert netsim.run(loads(large(nodes)), advice="none").data["manifest"]["events"]


def test_a_container_has_no_more_than_its_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    limit = tmp_path / "memory.max"
    monkeypatch.setattr(forecasts, "LIMITS", (str(limit), str(tmp_path / "none")))
    limit.write_text("max\n")
    assert forecasts.machine_memory() > 1 << 29
    limit.write_text("536870912\n")
    assert forecasts.machine_memory() == 1 << 29


def calling(nodes: int, faults: str = "") -> str:
    """`large` with a service that web calls, in five racks."""
    text = large(nodes).replace("cores: 8}", "cores: 8, labels: {rack: [a, b, c, d, e]}}")
    more = f"calls: [{{to: api}}]}}, api: {{replicas: {5 * nodes}, networks: [app]}}}}"
    return (
        text.replace('"8080:80"]}}', f'"8080:80"], {more}').replace("2s", "40s")
        + f"faults: [{faults}]\n"
    )


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize(
    "texts",
    [(large(40), large(1000)), (calling(40), calling(150, "{at: 1s, crash: rack=b}"))],
    ids=["nodes", "rack"],
)
def test_large_swarms_take_the_memory_that_is_foretold(
    tmp_path: Path, texts: tuple[str, str]
) -> None:
    """Within half to twice, of what is more than Python itself."""
    code = "import sys, netsim; netsim.run(sys.argv[1], advice='none'); print(open('/proc/self/status').read().split('VmHWM:')[1].split()[0])"
    took, told = [], []
    for text in (texts[0], *texts):  # the first one may compile
        (tmp_path / "s.yaml").write_text(text)
        took.append(
            1024 * int(subprocess.check_output([sys.executable, "-c", code, tmp_path / "s.yaml"]))
        )
        told.append(forecast(demand(build_model(loads(text))), "fast").memory_bytes(1))
    assert 0.5 < (told[2] - told[1]) / (took[2] - took[1]) < 2


def test_lists_that_are_told_of_a_lost_rack_take_memory_on_the_flow_engine_too() -> None:
    """It replays requests around changes, so it is no way out where these lists are what does not fit."""
    calm, lost = (
        demand(build_model(loads(calling(500, fault)))) for fault in ("", "{at: 1s, crash: rack=b}")
    )
    assert lost["backend_change"] == pytest.approx(500 * 7500 / 5, rel=0.01)
    assert not calm["backend_change"]
    for engine in ("fast", "flow"):
        assert forecast(lost, engine).memory_bytes(1) > 5 * forecast(calm, engine).memory_bytes(1)


def test_who_calls_thousands_of_tasks_costs_no_more_than_who_calls_one() -> None:
    """Set-up that looked at each task that is called, for each task that calls, took longer than the run."""

    def set_up(nodes: int) -> tuple[int, int]:
        scenario, profile = loads(calling(nodes)), cProfile.Profile()
        with profile:
            model = build_model(scenario)
            audit(model)
            builder = Builder(World(scenario, model, 1, 0))
        return sum(entry.callcount for entry in profile.getstats()), len(builder.lists)

    _, small, big = map(set_up, (5, 25, 100))  # the first one loads modules
    assert big[0] < 4.4 * small[0]
    assert big[1] < 4.4 * small[1]


def test_progress_knows_that_a_large_swarm_is_set_up_before_its_clock_moves() -> None:
    shares, foretold = list[float](), list[float]()
    netsim.run(
        loads(large(300)),
        advice="none",
        progress=netsim.ProgressCallbacks(on_progress=shares.append, on_forecast=foretold.append),
    )
    assert len(foretold) == 1
    assert foretold[0] > costs()["start_s"]
    assert shares == sorted(shares)
    assert next(share for share in shares if share) > 0.5
