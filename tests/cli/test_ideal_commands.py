"""Options and exit codes of whole commands, on the made-up runs of `ideal_swarm`.

The shop has 100 req/s, and each of its two nodes serves 160 req/s within the threshold.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.results.schema.summary import Summary
from tests.cli.helpers import invoke, invoke_json

pytestmark = pytest.mark.usefixtures("ideal_shop")


@pytest.mark.parametrize(
    ("options", "exit_code"),
    [
        ("--load 310/s", 0),
        pytest.param("--load 3.3x", 99, marks=pytest.mark.slow),
        ("--load 2x --cpu web=16ms", 99),
        ("--threshold 'p99 < 12ms'", 99),
        ("--load 3.3x --threshold 'p99 < 60ms'", 0),
        ("--add 'networks.tiny={subnet: 10.9.0.0/30}' --set services.web.networks=[tiny]", 4),
    ],
)
def test_run_exits_with_its_verdict(options: str, exit_code: int) -> None:
    assert invoke(f"run shop.yaml -q {options}").exit_code == exit_code


@pytest.mark.parametrize(("cpu", "exit_code"), [("8ms", 0), ("12ms", 99)])
def test_compare_fails_only_a_regression(cpu: str, exit_code: int) -> None:
    options = f"--fail-on regression --set services.web.work.cpu={cpu}"

    result = invoke(f"compare shop.yaml shop.yaml -q {options}")

    assert result.exit_code == exit_code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "exit_code"), [("", 0), ("--fail-on any", 99), ("--fail-on all", 0)]
)
def test_sweep_fails_only_on_request(options: str, exit_code: int) -> None:
    Path("sweep.yaml").write_text("sweep: {scenario: shop.yaml, vary: {load: [1x, 4x]}, runs: 2}")

    assert invoke(f"sweep sweep.yaml -q {options}").exit_code == exit_code


def test_plan_sizes_the_nodes_for_the_last_month_of_growth() -> None:
    """The load doubles each quarter, to 400 req/s in month 6."""
    result = invoke("plan shop.yaml --min-nodes app --growth 100%/quarter --months 6 --format json")

    assert (result.exit_code, json.loads(result.stdout)["summary"]["value"]) == (0, 3)


@pytest.mark.slow
def test_plan_adds_the_margin_to_the_load() -> None:
    Path("types.yaml").write_text("small: {cores: 2, price: 0.25/h}")

    plan = invoke_json("plan shop.yaml --cheapest app --catalog types.yaml --margin 70%")

    assert (plan["machine"], plan["count"]) == ("small", 2)


def test_plan_that_cannot_be_met_exits_99() -> None:
    assert invoke("plan shop.yaml -q --n-plus 1").exit_code == 99


def test_fix_writes_a_patch_that_another_seed_has_verified(
    ideal_shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Four workers on each node serve 80 req/s of 100 ms, and twice as many are enough."""
    monkeypatch.setattr("netsim.analysis.fix.run.simulate_matrix", lambda *_: Summary())
    text = ideal_shop.read_text().replace("10ms, workers: 100", "1ms, io_wait: 99ms, workers: 4")
    ideal_shop.write_text(text.replace("< 50ms", "< 1s"))

    result = invoke("fix shop.yaml --zero-downtime --accept web --seed 7 --write --format json")

    fix = json.loads(result.stdout)
    (goal,) = fix["goals"]
    (change,) = fix["changes"]
    assert (result.exit_code, fix["status"], fix["load_rps"]) == (0, "pass", 100)
    assert (goal["before"]["status"], goal["after"]["status"]) == ("fail", "pass")
    assert change["set"] == {"services.web.work.workers": "8"}
    assert fix["manifest"]["seed"] == 7 != fix["manifest"]["verification_seed"]
    assert netsim.load(ideal_shop).services["web"].work.workers == 8


def test_fix_without_a_candidate_exits_99_and_changes_nothing(
    ideal_shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("netsim.analysis.fix.run.simulate_matrix", lambda *_: Summary())
    text = ideal_shop.read_text()
    goal = "--threshold 'throughput < 50/s'"

    result = invoke(f"fix shop.yaml -q --zero-downtime --accept web --write {goal}")

    assert (result.exit_code, ideal_shop.read_text()) == (99, text)
