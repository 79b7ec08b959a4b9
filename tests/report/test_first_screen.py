"""The answer for a stack file says only what is known, whatever netsim itself has guessed."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from bs4 import BeautifulSoup

import netsim
from netsim.analysis.failures.by_service import estimate_rescheduling_s
from netsim.analysis.inputs.loading import loads
from netsim.importers.stack import estimates, nodes
from netsim.report.html.run_page import render_run as render_page
from netsim.report.text.markdown import render_run_markdown
from netsim.report.text.terminal import render_run
from tests.helpers import REPO_ROOT
from tools.stacks.generator import generate_stack

CASES = REPO_ROOT / "tests/data/first_screen"
#: The nodes, the CPU time and the load. Each pair of values occurs together in one world.
WORLDS = ((1, "1ms", 1.0), (1, "100ms", 50.0), (5, "1ms", 50.0), (5, "100ms", 1.0))
GUESSES = re.compile(
    r"node-\d|manager-\d|worker-\d|leader|outer-proxy|external-|Max load|Bottleneck|p99"
)


def run(case: str, **options: object) -> netsim.Result:
    scenario = netsim.load(CASES / f"{case}.yml", netsim.Overrides(**options))
    return netsim.run(scenario, effort="quick", runs=1 if options else None)


def test_database_that_returns_empty_loses_data_and_gets_no_capacity() -> None:
    result = run("moved-database")

    summary = result.summary
    rows = [(row.services, row.result, row.outcome) for row in summary.failure_matrix]
    assert rows == [
        (("db",), "data_lost", "degraded"),
        (("api",), "not_simulated", "not_simulated"),
    ]
    assert (summary.capacity, summary.recommendations, result.status) == (None, (), "estimate")
    assert [(x.service, x.cpus, x.kind) for x in summary.cpu_ceilings] == [("api", 2, "threads")]
    assert result.manifest.totals.runs == 1


@pytest.mark.slow
@pytest.mark.parametrize("case", [file.stem for file in sorted(CASES.iterdir())])
def test_no_report_states_a_guess(case: str) -> None:
    result = run(case)

    screen = render_run(result, "report.html")
    page = BeautifulSoup(render_page(result), "html.parser")
    assert len(screen.splitlines()) <= 32
    for text in (screen, render_run_markdown(result), page.select_one("#summary").get_text(" ")):
        assert not GUESSES.search(text)
    assert not page.select("#network, #nodes, #latency")


@pytest.mark.slow
def test_load_adds_the_requests_that_an_update_fails() -> None:
    result = run("moved-database", load_rps=5.0)

    simulated = [row for row in result.summary.failure_matrix if row.method != "screened"]
    assert {(row.kind, row.target) for row in simulated} == {("update", "api"), ("update", "db")}
    assert all(row.failed_requests.value for row in simulated)
    assert (result.status, result.summary.capacity) == ("pass", None)
    assert not GUESSES.search(render_run(result))


@pytest.mark.full
def test_nodes_add_crashes_in_which_the_database_loses_its_data() -> None:
    result = run("moved-database", nodes="3x4", load_rps=50.0)

    summary = result.summary
    first = summary.failure_matrix[0]
    assert (first.result, first.lost_data, first.method) == ("data_lost", ("db",), "simulated")
    assert not [fix for fix in summary.recommendations if "swarm.dispatcher_heartbeat" in fix.set]


@pytest.mark.full
def test_what_netsim_added_is_neither_event_nor_cause_on_known_nodes() -> None:
    result = run("managed-database", nodes="3x4", load_rps=5.0)

    assert all(row.kind != "external" for row in result.summary.failure_matrix)
    lines = (line for line in render_run(result).splitlines() if "--set" not in line)
    assert not re.search("outer-proxy|external-", "\n".join(lines))


@pytest.mark.slow
def test_cpu_time_adds_the_max_load() -> None:
    summary = run("moved-database", set={"services.api.work.cpu": "20ms"}).summary

    # Two processes that each need 20 ms for a request.
    assert summary.capacity.rps.value == pytest.approx(100, rel=0.1)
    assert summary.cpu_ceilings == ()


@pytest.mark.slow
@pytest.mark.parametrize("target", ["leader", "worker-1"])
def test_simulated_crashes_usually_end_within_the_stated_range(target: str) -> None:
    rule = "node.role == " + ("manager" if target == "leader" else "worker")
    scenario = loads(f"""
        netsim: 1
        duration: 90s
        nodes: {{manager: {{count: 3, role: manager}}, worker: {{count: 2}}}}
        services: {{web: {{replicas: 3, placement: {{constraints: [{rule}]}}}}}}
        faults: [{{at: 5s, crash: {target}}}]""")

    stated = estimate_rescheduling_s(scenario, scenario.services["web"])
    times_s = netsim.run(scenario, runs=20).failovers[0].replaced_s.samples

    # A task of this service takes up to 2 s to start, and a few elections have a split vote.
    assert stated.low <= min(times_s)
    assert sum(each > stated.high + 2 for each in times_s) <= 0.1 * len(times_s)
    assert min(times_s) - stated.low < 5 or stated.high - max(times_s) < 10


def render_in_world(file: Path, world: tuple[int, str, float], patch: pytest.MonkeyPatch) -> str:
    count, cpu_time, rps = world
    find_cost = estimates._find_typical_cpu_and_memory

    def find_other_cost(*args: object) -> tuple[dict, str]:
        cost, basis = find_cost(*args)
        return cost | {"cpu": (cpu_time,) * 3}, basis

    with patch.context() as guesses:
        guesses.setattr(nodes, "DEFAULT_CLUSTER_SIZE", (count, 4))
        guesses.setattr(estimates, "DEFAULT_RPS", rps)
        guesses.setattr(estimates, "_find_typical_cpu_and_memory", find_other_cost)
        screen = render_run(netsim.run(file, effort="quick"))
    # The next command offers the assumed nodes, because the stack is known to fit on them.
    return re.sub(r"\d+x\d+( is \d+\snodes?)?", "NODES", screen)


@pytest.mark.slow
@pytest.mark.sample(every=25)
@pytest.mark.parametrize("seed", range(100))
def test_screen_is_the_same_whatever_netsim_guesses(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = generate_stack(seed).write(tmp_path)

    first, *others = (render_in_world(file, world, monkeypatch) for world in WORLDS)

    assert others == [first] * len(others)
    assert len(first.splitlines()) < 32  # The path of a report takes one more.
