"""Each option of a command reaches the analysis that it is meant for."""

from __future__ import annotations

from datetime import date
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest

from netsim import Execution, Overrides
from netsim.analysis.plan.result import Growth, PlanQuestion
from netsim.analysis.sweep.sensitivity import Sensitivity
from netsim.scenario.goals import Goals
from tests.cli.helpers import invoke
from tests.helpers import REPO_ROOT

PING = REPO_ROOT / "tests/data/benchmark_output/ping-loss.txt"
SYSTEM = "--set a=4 --add b=5 --load 3x --load db=7/s --nodes 5x4 --managers 3 --cpu web=9ms"
CPU_TIME = {"services.web.work.cpu": "{exponential: {mean: 9ms}}"}
SIMULATION = "--seed 7 --engine reference --jobs 3 --no-cache -q"


def capture(function: str, command: str) -> tuple[tuple[Any, ...], dict[str, Any]]:
    """End a command at its call of a function, and return the arguments."""
    with patch(f"netsim.{function}", side_effect=KeyboardInterrupt) as called:
        result = invoke(command)
    assert called.call_args, result.output
    return called.call_args


def select(arguments: dict[str, Any], keys: str) -> list[Any]:
    return [arguments[key] for key in keys.split()]


@pytest.mark.parametrize(
    ("function", "command"),
    [
        ("analysis.inputs.loading.load", "run tiny.yaml"),
        ("analysis.inputs.loading.load", "verify tiny.yaml --against ."),
        ("analysis.check.check", "check tiny.yaml"),
        ("analysis.plan.search.plan", "plan tiny.yaml"),
        ("analysis.fix.run.fix", "fix tiny.yaml"),
        ("analysis.sweep.run.sweep", "sweep sweep.yaml"),
    ],
)
def test_commands_take_the_same_options_for_the_system(function: str, command: str) -> None:
    with patch("netsim.importers.live.recording.read_recording"):
        args, kwargs = capture(function, f"{command} {SYSTEM}")

    expected = Overrides(CPU_TIME | {"a": "4"}, {"b": "5"}, 3, None, "5x4:3", service_rps={"db": 7})
    assert (kwargs.get("overrides") or args[1]) == expected


def test_options_of_run() -> None:
    stopping = "--runs 4 --first-run 2 --precision 5% --max-runs 9 --max-time 2m"
    analysis = "--effort quick --no-failure-matrix --baseline old --n-plus 2 --accept web"

    (model,), given = capture("api.run.run", f"run tiny.yaml {SIMULATION} {stopping} {analysis}")

    rule = given["stopping"]
    assert select(given, "seed engine runs first_run") == [7, "reference", 4, 2]
    assert select(given, "effort failure_matrix baseline") == ["quick", False, Path("old")]
    assert (rule.precision, rule.max_runs, rule.max_time_s) == (0.05, 9, 120)
    assert given["execution"] == Execution(jobs=3, cache=False)
    assert [*model.scenario.thresholds] == [*Goals(n_plus=2, accept=["web"]).list_thresholds()]


def test_options_of_plan() -> None:
    question = "--cheapest app --margin 12.5% --growth 8%/month --months 5 --start 2030-01-31"
    goals = "--n-plus 2 --zero-downtime --spine-down --accept db --threshold 'p99 < 1s'"
    search = "--catalog aws --tolerance 4% --max-runs 9 --dask tcp://a:1"

    (_, asked), given = capture(
        "analysis.plan.search.plan", f"plan tiny.yaml {question} {goals} {search} {SIMULATION}"
    )

    assert dict(asked) == dict(
        PlanQuestion(
            max_load=None,
            min_nodes=None,
            cheapest="app",
            margin=0.125,
            growth=Growth(per_month=1.08 - 1),
            months=5,
            start=date(2030, 1, 31),
            n_plus=2,
            zero_downtime=True,
            spine_down=True,
            accept=("db",),
        )
    )
    assert select(given, "catalog thresholds") == ["aws", ["p99 < 1s"]]
    assert select(vars(given["search"]), "tolerance max_runs seed engine") == [
        0.04,
        9,
        7,
        "reference",
    ]
    assert given["execution"] == Execution(jobs=3, dask_address="tcp://a:1", cache=False)


def test_compare_changes_only_the_second_side_with_set_and_add() -> None:
    command = (
        f"compare tiny.yaml a.yml,b.yml {SYSTEM} {SIMULATION} --runs 4 --effort quick --like old"
    )

    (*sides, options), given = capture("analysis.compare.run.compare", command)
    given |= {
        name: getattr(options, name) for name in ["seed", "engine", "runs", "effort", "execution"]
    }

    assert sides == [["tiny.yaml"], ["a.yml", "b.yml"]]
    assert given["overrides"] == Overrides({"a": "4"}, {"b": "5"})
    assert given["shared_overrides"] == Overrides(
        CPU_TIME, {}, 3, None, "5x4:3", service_rps={"db": 7}
    )
    assert select(given, "seed engine runs effort like") == [
        7,
        "reference",
        4,
        "quick",
        Path("old"),
    ]
    assert given["execution"] == Execution(jobs=3, cache=False)


def test_options_of_sweep() -> None:
    analysis = "--sensitivity sobol --metric users.errors --samples 8 --fail-on any --fail-fast"

    _, given = capture("analysis.sweep.run.sweep", f"sweep s.yaml {analysis} {SIMULATION} --runs 4")

    assert select(given, "seed engine runs cache fail_fast") == [7, "reference", 4, False, True]
    assert given["sensitivity"] == Sensitivity("sobol", "users.errors", 8)
    assert given["execution"].jobs == 3


def test_goals_of_fix() -> None:
    command = "fix tiny.yaml --n-plus 2 --spine-down --accept db --jobs 3 --no-cache -q"

    (_, goals), given = capture("analysis.fix.run.fix", command)

    assert goals == Goals(n_plus=2, accept=("db",), spine_down=True)
    assert given["execution"] == Execution(jobs=3, cache=False)


@pytest.mark.parametrize(("option", "tolerance"), [("", 0.2), ("--tolerance 35%", 0.35)])
def test_options_of_verify(option: str, tolerance: float) -> None:
    command = f"verify tiny.yaml --against friday {option} {SIMULATION} --runs 4"

    with patch("netsim.importers.live.recording.read_recording"):
        (*_, name, given, simulate), _ = capture("analysis.verify.verify", command)

    assert (name, given) == ("friday", tolerance)
    assert select(simulate.keywords, "seed engine runs effort") == [7, "reference", 4, "verdict"]


def test_live_import_samples_the_given_hosts_for_the_duration() -> None:
    command = "import --live --host tcp://a:1 --host tcp://b:1 --duration 2m"

    args, _ = capture("importers.live.docker_client.record_swarm", command)

    assert args == (["tcp://a:1", "tcp://b:1"], 120, 0)


@pytest.mark.parametrize(
    "command",
    [
        "run tiny.yaml --load web=2x",
        "run tiny.yaml --load 0x",
        "run tiny.yaml --add =3",
        "run tiny.yaml --managers 3",
        "run tiny.yaml --nodes many",
        "run tiny.yaml --max-runs 9",
        "run tiny.yaml --max-runs 9",
        "run tiny.yaml --accept web",
        "run tiny.yaml --export otlp",
        "plan tiny.yaml --growth 3%",
        "plan tiny.yaml --cheapest worker --margin 20",
        "plan tiny.yaml --growth 3%/month --start 2030-02-30",
        "sweep s.yaml --metric users.errors",
        "sweep s.yaml --samples 8",
        "sweep s.yaml --fail-fast --fail-on all",
        "fix tiny.yaml --write --patch fix.patch",
        "fix tiny.yaml --patch missing/fix.patch",
        "import",
        "import stack.yml --host ssh://node",
        "import stack.yml --prometheus http://node",
        "import . --live",
        "import . --nodes 3x4",
        "import . .. --requests access.log",
        "record",
        "schema --sweep --result",
    ],
)
def test_malformed_or_conflicting_options_exit_2(command: str) -> None:
    assert invoke(command).exit_code == 2


@pytest.mark.parametrize(("is_usable", "exit_code"), [(True, 0), (False, 98)])
def test_calibrate_writes_only_a_usable_profile(exit_code: int, *, is_usable: bool) -> None:
    fit = Mock(is_usable=is_usable, format_profile=lambda: "base: stock")
    for name in ("a.txt", "b.txt"):
        Path(name).write_bytes(PING.read_bytes())

    with (
        patch("netsim.analysis.inputs.host_calibration.calibrate", return_value=fit) as calibrate,
        patch("netsim.report.text.calibrate.render_calibration", return_value=""),
    ):
        result = invoke("calibrate a.txt --overlay b.txt --softirq tiny.yaml=85% -o host.yaml")

    (given,) = calibrate.call_args.args
    networks = [("a.txt", "host"), ("b.txt", "overlay"), ("tiny.yaml", "host")]
    assert ([(each.file, each.network) for each in given], given[-1].value) == (networks, 0.85)
    assert (result.exit_code, Path("host.yaml").exists()) == (exit_code, is_usable)


@pytest.mark.parametrize(("option", "files"), [("", []), ("--patch a.patch", ["a.patch"])])
def test_fix_changes_no_file_without_write(option: str, files: list[str]) -> None:
    fix = Mock(
        patch="+a", patch_folder=".", status="inconclusive", manifest=Mock(interrupted=False)
    )

    with patch("netsim.api.fix.fix", return_value=fix):
        result = invoke(f"fix tiny.yaml -q {option}")

    assert (result.exit_code, fix.write.called) == (98, False)
    assert {x.name: x.read_text() for x in Path().glob("*.patch")} == dict.fromkeys(files, "+a")


def test_run_ignores_a_hard_limit_on_request() -> None:
    too_many = "--set networks.net.subnet=10.9.0.0/29 --set services.web.replicas=9"

    (model,), _ = capture("api.run.run", f"run tiny.yaml {too_many} --ignore-limits")

    assert model.scenario.ignores_limits


def test_accepted_service_is_left_out_of_the_zero_downtime_goal() -> None:
    (model,), _ = capture("api.run.run", "run tiny.yaml --zero-downtime --accept web")

    goals = Goals(zero_downtime=True, accept=["web"])
    assert [*model.scenario.thresholds] == [*goals.list_thresholds()]


def test_precision_of_the_scenario_is_enough_for_max_runs() -> None:
    _, given = capture("api.run.run", "run tiny.yaml --add precision=5% --max-runs 9")

    assert given["stopping"].max_runs == 9


def test_plan_takes_a_margin_of_zero_and_a_yearly_growth() -> None:
    command = "plan tiny.yaml --cheapest worker --margin 0 --growth 50%/year"

    (_, asked), _ = capture("analysis.plan.search.plan", command)

    assert (asked.margin, (1 + asked.growth.per_month) ** 12) == (0, pytest.approx(1.5))
