"""`netsim fix` from the command line, checked by plain runs of the patched files."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.analysis.capacity.assumption_ranges import describe_guess
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import EVENT
from netsim.analysis.fix.fixer import Fixer
from netsim.analysis.fix.goals import iter_event_goals
from netsim.analysis.fix.result import Alternative, FixData, GoalFigures, GoalResult
from netsim.analysis.fix.run import check_against_matrix, warn_of_unchecked_starts
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.patch import Patcher
from netsim.report.text.fix import render_fix_text
from netsim.scenario.goals import Goals
from tests.analysis.experiments import allow
from tests.cli.helpers import invoke, invoke_json
from tools.consistency.case import Case
from tools.consistency.checking import run_check
from tools.consistency.fix import REPAIRED
from tools.consistency.summary import summarize

STACK = """\
services:
  web:
    image: example/shop:1
    ports: ["80:8000"]
    deploy:
      replicas: 2  # Two are enough.
      resources: {limits: {cpus: "0.5"}}
  db:
    image: postgres:17
    volumes: ["data:/var/lib/postgresql/data"]
    deploy: {placement: {constraints: [node.hostname == node-1]}}
volumes: {data: {}}
"""
#: The load keeps 0.4 CPUs of web busy.
SCENARIO = """\
netsim: 1
stack: stack.yml
duration: 10s
nodes: {node: {count: 3, role: manager, cores: 4}}
services:
  web: {work: {cpu: 20ms}, calls: [{to: db}]}
  db: {work: {cpu: 1ms}}
load: {users: {from: outside, to: "web:80", rate: 20/s, connection: new, timeout: 3s}}
thresholds: [users.latency.p95 < 1s]
"""


@pytest.fixture(autouse=True)
def files(workspace: None) -> None:
    Path("stack.yml").write_text(STACK)
    Path("swarm.yaml").write_text(SCENARIO)


@pytest.mark.full
def test_restart_policy_that_drains_use_up_is_corrected() -> None:
    policy = "      restart_policy: {max_attempts: 3}\n      resources:"
    Path("stack.yml").write_text(STACK.replace("      resources:", policy))
    assert invoke("fix swarm.yaml --n-plus 1 --accept db --write").exit_code == 0
    assert netsim.load("swarm.yaml").services["web"].restart_policy.max_attempts == 0


@pytest.mark.slow
@pytest.mark.parametrize("options", ["--write --patch p", "--accept nobody", "--patch no/such/p"])
def test_invalid_options_exit_2(options: str) -> None:
    assert invoke(f"fix swarm.yaml {options}").exit_code == 2


@pytest.mark.full
def test_write_repairs_an_overload_and_keeps_the_rest_of_the_file() -> None:
    result = invoke("fix swarm.yaml --load 4x --n-plus 1 --accept db --write")

    # 1.6 CPUs are 70% of 4.6 replicas with half a CPU each.
    assert Path("stack.yml").read_text() == STACK.replace("replicas: 2", "replicas: 5")
    assert result.exit_code == 0
    assert invoke("run swarm.yaml --load 4x --effort verdict --seed 77").exit_code == 0


@pytest.mark.full
def test_pinned_database_stays_pinned_and_gets_a_standby_as_a_manual_step() -> None:
    result = invoke("fix swarm.yaml --n-plus 1 --format json")

    fix = json.loads(result.stdout)
    assert (result.exit_code, fix["patch"]) == (99, "")
    assert [goal["after"]["status"] for goal in fix["goals"]] == ["pass", "fail"]
    assert fix["manual_steps"][0]["title"]["code"] == "change.standby"
    assert Path("stack.yml").read_text() == STACK


@pytest.mark.full
def test_stack_file_without_a_scenario_is_patched() -> None:
    options = "--nodes 1x4 --load 10/s --cpu web=150ms --zero-downtime --accept db --accept web"
    Path("stack.yml").write_text(STACK.replace("node.hostname == node-1", "node.role == manager"))

    fix = invoke_json(f"fix stack.yml {options}")

    assert fix["patch"].startswith("--- a/stack.yml")
    assert fix["goals"][0]["after"]["status"] == "pass"


@pytest.mark.full
def test_plan_names_the_risk_to_accept_and_then_passes() -> None:
    plan = netsim.plan("swarm.yaml", n_plus=1)

    assert plan.status == "fail"
    assert [n.params for n in plan.notes if n.code == "analysis.accept_risk"] == [{"service": "db"}]
    assert invoke("plan swarm.yaml --n-plus 1 --accept db").exit_code == 0


@pytest.mark.full
def test_planted_defect_is_repaired(tmp_path: Path) -> None:
    summaries = summarize([run_check("fix", Case(1, tmp_path))])

    assert [each for each in summaries if not each.is_met] == []
    assert REPAIRED in [each.figure for each in summaries]


@pytest.mark.full
def test_command_with_goals_saves_a_patch() -> None:
    result = invoke("fix swarm.yaml --load 3x --zero-downtime --accept db --patch fix.patch")

    assert result.exit_code in (0, 99)
    assert "+++ b/stack.yml" in Path("fix.patch").read_text()


@pytest.mark.full
def test_cheapest_machines_are_never_two_managers() -> None:
    # One node cannot serve the 1.2 CPUs of this load, and two could.
    Path("types.yaml").write_text("small: {cores: 1, price: 1 EUR/month}")
    Path("two.yaml").write_text("""netsim: 1
duration: 5s
nodes: {node: {count: 3, role: manager}}
services: {web: {mode: global, ports: ["80:80"], work: {cpu: 20ms, workers: 16}}}
load: {users: {from: outside, to: "web:80", rate: 60/s, connection: new}}
thresholds: [users.latency.p95 < 2s]
""")

    assert netsim.plan("two.yaml", cheapest="node", catalog="types.yaml", margin=0).count == 3


@pytest.mark.full
@pytest.mark.parametrize(("cpu_ms", "holds"), [(30, False), (10, True)])
def test_placement_that_overloads_a_node_needs_a_change(cpu_ms: int, *, holds: bool) -> None:
    # In a third of the placements, a and b share one CPU, of which they need 1.2 or 0.4.
    Path("pair.yaml").write_text(f"""netsim: 1
duration: 10s
nodes: {{node: {{count: 2, role: manager, cores: 1}}}}
services:
  a: {{ports: ["80:80"], work: {{cpu: {cpu_ms}ms, workers: 16}}, calls: [{{to: b}}]}}
  b: {{work: {{cpu: {cpu_ms}ms, workers: 16}}}}
  idle: {{}}
  spare: {{}}
load: {{users: {{from: outside, to: "a:80", rate: 20/s, connection: new, timeout: 3s}}}}
thresholds: [users.latency.p95 < 1s]
""")

    fix = netsim.fix("pair.yaml", zero_downtime=True, accept=["a", "b"])

    assert ((fix.status, fix.patch) == ("pass", "")) == holds


#: The proxy polls every 15 s, and the old task serves for 12 s more, so few updates fail.
POLLED = """\
netsim: 1
duration: 10s
nodes: {node: {role: manager, cores: 4}}
services:
  proxy: {ports: ["80:80"], calls: [{to: tasks.web, discovery: 15s, timeout: 1s}]}
  web:
    image: {startup_time: 0s, shutdown_time: never}
    update_config: {order: start-first}
    work: {cpu: 1ms}
load: {users: {from: outside, to: "proxy:80", rate: 10/s, connection: new, timeout: 3s}}
"""


@pytest.mark.full
def test_loss_that_depends_on_a_timer_is_found_and_gets_a_change() -> None:
    Path("polled.yaml").write_text(POLLED)

    fix = netsim.fix("polled.yaml", zero_downtime=True, accept=["proxy"])

    update = fix.goals[1]
    assert (update.before.status, update.after.status) == ("fail", "fail")
    assert fix.manual_steps[-1].after.failed_requests == 0


@pytest.mark.full
def test_accepted_service_that_can_move_does_not_excuse_the_crash_of_its_node() -> None:
    # The small node has one CPU, and web needs 1.5.
    Path("moving.yaml").write_text("""netsim: 1
duration: 5s
nodes: {manager: {count: 3, role: manager}, large: {cores: 4}, small: {cores: 1}}
swarm:
  tasks: {large-1: [web.1, cache.1], small-1: [], manager-1: [], manager-2: [], manager-3: []}
services:
  web:
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 150ms, workers: 16}
    calls: [{to: cache}]
  cache: {}
load: {users: {from: outside, to: "web:80", rate: 10/s, connection: new, timeout: 3s}}
thresholds: [users.latency.p50 < 1s]
""")

    plan = netsim.plan("moving.yaml", n_plus=1, accept=["cache"])

    assert plan.limited_by is not None
    assert (plan.status, plan.limited_by.nodes_down) == ("fail", ("large-1",))


@pytest.mark.parametrize("has_check", [False, True])
def test_lossless_update_without_a_health_check_gets_a_note(*, has_check: bool) -> None:
    check = {"services.web.healthcheck.interval": "2s"} if has_check else {}
    scenario = netsim.load("swarm.yaml", {"services.web.image.startup_time": "50ms", **check})
    met = GoalFigures(status="pass")
    goal = GoalResult(kind="update", target="web", is_required=True, before=met, after=met)

    note = warn_of_unchecked_starts([goal], scenario)

    assert (note and note.params["services"]) == (None if has_check else ("web",))


@pytest.mark.full
def test_update_of_overloaded_original_files_has_no_figures() -> None:
    """At 80 req/s, web needs 1.6 CPUs and has 1."""
    overrides = {"load.users.rate": "80/s"}

    fix = netsim.fix("swarm.yaml", zero_downtime=True, accept=["db"], overrides=overrides)

    (update,) = (each for each in fix.goals if each.kind == "update")
    assert (update.before.status, update.before.failed_requests) == ("inconclusive", None)
    assert update.after.failed_requests is not None


@pytest.mark.full
@pytest.mark.usefixtures("run_cache")
def test_figures_before_the_patch_exclude_the_changes_for_the_thresholds() -> None:
    """The threshold needs more replicas, but the original files still have only one to update."""
    Path("stack.yml").write_text(STACK.replace("replicas: 2", "replicas: 1"))
    serial = SCENARIO.replace("cpu: 20ms", "cpu: 1ms, io_wait: 30ms, workers: 1")
    Path("swarm.yaml").write_text(serial.replace("p95 < 1s", "p95 < 120ms"))
    options = {"zero_downtime": True, "accept": ["db"]}

    fix = netsim.fix("swarm.yaml", **options)
    lenient = netsim.fix("swarm.yaml", overrides={"thresholds": ["users.errors < 5%"]}, **options)

    assert [each.goals[0].before.status for each in (fix, lenient)] == ["fail", "pass"]
    assert fix.goals[1].before.failed_requests == pytest.approx(
        lenient.goals[1].before.failed_requests,
        rel=0.2,  # The runs may differ in length.
    )


def test_guesses_that_decide_together_each_get_their_option() -> None:
    guesses = netsim.load("swarm.yaml").guesses
    both = Alternative(
        values={index: each.values[1] for index, each in enumerate(guesses)},
        after=GoalFigures(status="fail", failed_requests=7, has_recovered=True),
    )
    figures = GoalFigures(status="inconclusive", failed_requests=0, has_recovered=True)
    goal = GoalResult(
        kind="update", is_required=True, before=figures, after=figures, alternatives=(both,)
    )
    fix = FixData.model_validate(
        {
            "scenario": {"name": "shop", "sha256": ""},
            "status": "inconclusive",
            "goals": [goal],
            "guesses": list(map(describe_guess, guesses)),
            "manifest": {"seed": 1, "verification_seed": 2, "runs": 1, "wall_s": 1},
        }
    )

    text = render_fix_text(fix)

    assert "--set services.web.image.shutdown_time=never" in text
    assert "--set services.web.image.startup_time=4s" in text  # 2 s of work on half a CPU.


@pytest.mark.parametrize(("target", "status"), [("web", "fail"), ("db", "pass")])
def test_loss_in_the_matrix_refutes_a_verified_update(target: str, status: str) -> None:
    met = GoalFigures(status="pass", failed_requests=0)
    goal = GoalResult(kind="update", target="web", is_required=True, before=met, after=met)
    row = Mock(kind="update", target=target, method="simulated", failed=Mock(value=0.5))

    assert check_against_matrix(goal, [row]).after.status == status


@pytest.mark.full
@pytest.mark.parametrize(("parallelism", "runs"), [(1, 2), (2, 4)])
def test_expensive_update_is_verified_by_eight_batches(parallelism: int, runs: int) -> None:
    scenario = loads(f"""netsim: 1
nodes: {{n: {{role: manager}}}}
services: {{w: {{replicas: 4, ports: ["80:80"], update_config: {{parallelism: {parallelism}}}}}}}
load: {{u: {{from: outside, to: "w:80", rate: 20/s, connection: new}}}}
""")
    runner = Runner(allowances=allow(lossless_events=0))
    base = Experiment(scenario)
    ((_, goal, _),) = iter_event_goals(runner, Goals(zero_downtime=True), runner.decide(base))

    (evidence,) = goal.gather(base, EVENT)

    assert (evidence.status, evidence.runs) == ("pass", runs)


@pytest.mark.full
@pytest.mark.parametrize(
    ("command", "lossless_events", "combinations"),
    [
        ("gunicorn app:app -b :8000", 10**9, 2),
        ("gunicorn app:app -b :8000", 0, 0),
        ("python app.py", 0, 4),
    ],
    ids=["cheap", "only-the-client-is-open", "the-stop-is-open-too"],
)
def test_expensive_update_combines_guesses_only_if_the_patch_leaves_several_open(
    command: str, lossless_events: int, combinations: int
) -> None:
    web = {"image": "python:3.13", "command": command, "ports": ["80:8000"]}
    Path("stack.yml").write_text(f"services:\n  web: {json.dumps(web)}\n")
    inputs = netsim.Overrides(load_rps=5, nodes="1x2")
    patcher = Patcher(netsim.load("stack.yml", inputs), inputs)
    runner = Runner(allowances=allow(lossless_events=lossless_events))
    fixer = Fixer(patcher, Goals(zero_downtime=True), runner, lambda _: None)

    fixer.find_patch()

    before, after = ({x.kind for x in patcher.apply(each).guesses} for each in ((), fixer.changes))
    sizes = [len(each.alternative) for each in fixer.alternatives if each.name.kind == "update"]
    assert before - after == {"startup"}  # The patch adds a health check.
    assert sizes.count(1) == sum(len(each.values) - 1 for each in patcher.apply(()).guesses)
    assert len(sizes) - sizes.count(1) == combinations
