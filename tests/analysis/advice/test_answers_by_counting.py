"""What a run answers, against cases whose right answer is known by counting: who is full, who can be replaced, what helps."""

from __future__ import annotations

import copy
import re
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

import netsim
from netsim.analysis.advice import advise as answers
from netsim.analysis.advice import steady_state as normal_times
from netsim.analysis.loading import loads
from netsim.report.text.verdict import answer_lines

SHOP = (Path(__file__).parent / "shop.yaml").read_text()


def answer(text: str, **overrides: Any) -> dict[str, Any]:
    found: dict[str, Any] = netsim.run(loads(text, overrides=overrides), advice="quick").data[
        "answer"
    ]
    return found


def crash(node: str) -> str:
    return f"{SHOP.replace('runs: 2', 'runs: 1')}faults:\n  - {{at: 5s, crash: {node}}}\n"


NORMAL_TIMES = answers._in_normal_times


@pytest.fixture(scope="module")
def searched() -> list:
    """What was found of normal times; see `usual`."""
    return []


@pytest.fixture(scope="module")
def usual(searched: list) -> dict[str, Any]:
    """Without faults."""

    def noted(*words: Any):
        searched.append(copy.deepcopy(NORMAL_TIMES(*words)))
        return copy.deepcopy(searched[0])

    with patch.object(answers, "_in_normal_times", noted):
        return answer(SHOP)


@pytest.fixture
def known(usual: dict[str, Any], searched: list, monkeypatch: pytest.MonkeyPatch) -> None:
    """Normal times are those of `usual` whatever happens in a run: they are not searched again."""
    monkeypatch.setattr(answers, "_in_normal_times", lambda *_: copy.deepcopy(searched[0]))


def test_capacity_is_where_the_cores_are_full(usual: dict[str, Any]) -> None:
    """A request takes 8 ms of web, twice 5 ms of api and twice 1 ms of db, a job 200 ms and five times 1 ms of db; worker-4, which
    has one task of each of the four, is full at 32.5 times this load (by runs of 20 s)."""
    factor = usual["capacity"]["factor"]
    assert usual["verdict"] == "fits"
    assert factor["value"] == pytest.approx(32.5, rel=0.10)
    assert factor["low"] <= factor["value"] <= factor["high"]
    assert usual["capacity"]["cause"]["code"] == "cpu"
    assert not usual["causes"]
    assert not usual["advice"]


def test_a_crash_says_nothing_of_normal_times() -> None:
    """Which `known` rests on."""
    happens = answer(SMALL, duration="12s", faults="[{at: 1s, crash: worker-1}]")
    assert happens["causes"]
    assert happens["capacity"]["factor"] == answer(SMALL, duration="12s")["capacity"]["factor"]


@pytest.mark.usefixtures("known")
def test_what_a_crash_costs_stands_apart() -> None:
    found = answer(crash("worker-2"))
    assert [cause["code"] for cause in found["causes"]] == ["undetected_node"]
    (advice,) = found["advice"]
    assert "retries" in advice["text"]
    assert advice["after"]["lost"] < advice["before"]["lost"] / 2


@pytest.mark.usefixtures("known")
def test_two_managers_are_no_majority_without_one_and_three_are() -> None:
    found = answer(crash("manager-1"))
    assert "redis was never replaced: 1 of 2 managers is no majority" in found["text"]
    (cause,) = found["causes"]
    assert cause["code"] == "no_majority"
    (advice,) = found["advice"]
    assert advice["set"]["nodes.manager.count"] == "3"
    assert advice["text"].startswith("3 managers (now 2)")
    assert (advice["before"]["outcome"], advice["after"]["outcome"]) == ("never", "recovered")


@pytest.mark.usefixtures("known")
def test_a_service_that_is_tied_to_a_dead_host_is_told_to_be_free() -> None:
    found = answer(crash("worker-4"))
    assert "db was never replaced: no other node meets node.hostname == worker-4" in found["text"]
    (advice,) = found["advice"]
    assert advice["set"] == {"services.db.placement.constraints": "[]"}
    assert advice["before"]["errors"] > 0.5 > 0.1 > advice["after"]["errors"]


def test_a_pool_of_the_client_that_is_too_small_is_named_and_not_the_swarm(tmp_path: Path) -> None:
    """2,100/s x 23.5 ms are 49 connections in the mean, and the starter keeps 50: they run out as soon as chance wants more."""
    from netsim.cli.init import create_scenario

    file = tmp_path / "starter.yaml"
    create_scenario(file)
    found = answer(
        file.read_text(),
        **{"load.users.rate": "{poisson: 2100/s}", "replications": "1", "duration": "5s"},
    )
    assert found["causes"][0]["code"] == "client_pool"
    assert (
        "does not fit, since the connection pool of users is full. The swarm carries"
        in found["text"]
    )
    assert "then bottleneck.utilization < 80% fails, since the cores of worker-" in found["text"]
    assert any("load.users.connection" in advice["set"] for advice in found["advice"])


def test_nobody_is_told_to_replicate_a_global_service() -> None:
    """traefik runs once on each manager: what helps are more managers or larger ones. Trials last until there were enough of the rarest
    requests, so jobs are frequent and small."""
    found = answer(
        SHOP,
        **{
            "services.traefik.work": "{cpu: 20ms}",
            "services.worker.work": "{cpu: 10ms}",
            "load.shoppers.rate": "{poisson: 280/s}",
            "load.jobs.rate": "{poisson: 20/s}",
            "duration": "10s",
        },
    )
    assert found["verdict"] == "tight"
    assert found["capacity"]["cause"]["where"] == "manager"
    assert found["advice"]
    for advice in found["advice"]:
        assert "services.traefik.replicas" not in advice["set"]
        assert set(advice["set"]) <= {"nodes.manager.cores", "nodes.manager.count"}


def test_what_an_interrupted_search_has_tried_is_no_answer() -> None:
    """Ctrl-C while other loads are tried: the run stands, and nothing is said of capacity."""
    from netsim.analysis.advice.advise import CompletedRun, summarize
    from netsim.network.build import build_model
    from netsim.simulation.runner.run import get_simulator

    scenario = loads(SMALL)
    model = build_model(scenario)
    run = CompletedRun(scenario, model, [get_simulator("fast")(scenario, model, 1, 0)], "fast", [])
    for trials in range(4):
        count = iter(range(100))
        found = summarize(run, "quick", lambda count=count, most=trials: next(count) >= most)
        assert found.to_dict()["verdict"] in ("fits", "tight", "idle")


SMALL = """
netsim: 1
name: small
duration: 4s
warmup: 1s
runs: 1
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 2, cores: 2}
services:
  web:
    replicas: 2
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 5ms, workers: 8}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}, timeout: 1s}
"""


def test_who_always_computes_is_named_and_limited() -> None:
    """Twelve threads beside the task of web on each worker, of which 200 requests a second want one core of two."""
    text = SMALL.replace(
        "load:",
        "  batch: {replicas: 6, placement: {constraints: [node.role == worker]}, work: {background_threads: 4}}\nload:",
    )
    found = answer(text, **{"load.users.rate": "{poisson: 400/s}"})
    assert "(mostly threads of batch that always compute)" in found["text"]
    (limited,) = [
        one for one in found["advice"] if "services.batch.resources.limits.cpus" in one["set"]
    ]
    assert limited["before"]["factor"] < 1 <= limited["after"]["factor"]


def test_what_is_advised_against_far_too_much_load_is_enough() -> None:
    """2,400 requests of 5 ms are 12 cores a second, and there are 4."""
    found = answer(SMALL, **{"load.users.rate": "{poisson: 2400/s}"})
    assert found["verdict"] == "full"
    assert found["advice"][0]["before"]["factor"] == pytest.approx(1 / 3, rel=0.1)
    assert found["advice"][0]["after"]["factor"] >= 1


def test_a_backlog_that_grows_for_the_whole_run_makes_no_trial_longer_and_no_node_too_many() -> (
    None
):
    """600 requests of 5 ms are 3 cores a second, and the only task has one. Latencies are as long as the run then, and say nothing of how
    long a trial has to be."""
    text = """
netsim: 1
duration: 20s
runs: 2
nodes: {m: {count: 3, role: manager, cores: 1}}
services: {web: {ports: ["80:80"], work: {cpu: 5ms}}}
load: {users: {from: outside, to: "web:80", rate: 600/s}}
"""
    found = answer(text)
    assert found["capacity"]["factor"]["value"] == pytest.approx(1 / 3, rel=0.1)
    sets = [one["set"] for one in found["advice"]]
    assert {"nodes.m.count": "5", "services.web.replicas": "5"} in sets
    assert all(one["after"]["factor"] >= 1 for one in found["advice"])


def test_tasks_that_run_again_on_too_few_nodes_do_not_serve_everybody() -> None:
    """700 requests of 5 ms are 3.5 of 4 cores; without a worker there are 2. The same whether it is asked what would be, or happens."""
    crowd = {"load.users.rate": "{poisson: 700/s}"}
    asked = answer(SMALL, **crowd)["node_loss"]
    happens = netsim.run(
        loads(
            SMALL, overrides={**crowd, "duration": "40s", "faults": "[{at: 1s, crash: worker-1}]"}
        )
    )
    (row,) = happens.data["failovers"]
    for found in (asked, row):
        assert (found["outcome"], found["cause"]["code"]) == ("degraded", "unserved")
        assert found["recovered_s"]["value"] > 10
        share = float(
            re.findall(r"only ([0-9.]+) % of the requests are answered", found["cause"]["text"])[0]
        )
        assert share < 60
    assert "all is whole again" not in asked["text"]
    told = [text for _, text in answer_lines(happens)]
    assert any("not as before: all tasks run again, but only" in text for text in told)


def test_a_swarm_that_serves_again_has_recovered() -> None:
    """300 requests of 5 ms fit one worker."""
    found = netsim.run(
        loads(
            SMALL,
            overrides={
                "load.users.rate": "{poisson: 300/s}",
                "duration": "26s",
                "faults": "[{at: 1s, crash: worker-1}]",
            },
        ),
        advice="none",
    )
    assert [row["outcome"] for row in found.data["failovers"]] == ["recovered"]


def test_who_fails_at_any_load_does_not_hide_the_others() -> None:
    """Nobody serves the jobs; 100 requests of 5 ms are an eighth of the four cores."""
    text = SMALL.replace(
        "load:\n",
        """  worker: {replicas: 0, ports: ["9090:90"]}
load:
  jobs: {from: outside, to: "worker:9090", rate: {poisson: 50/s}, timeout: 1s}
""",
    )
    found = answer(text)
    assert found["verdict"] == "fails"
    assert found["text"].startswith(
        "jobs fails at any load: 100 % of the requests of jobs fail (no_backend)."
    )
    assert "Without it: it carries this load, and up to" in found["text"]
    assert found["capacity"]["factor"]["value"] == pytest.approx(8, rel=0.1)
    assert found["workload"] == "users"


def test_a_load_that_rises_is_judged_at_its_peak_and_says_so() -> None:
    """400 requests of 5 ms are half of the four cores."""
    rising = {"load.users.rate": "{poisson: [[0s, 100/s], [4s, 400/s]]}"}
    found = answer(SMALL, **rising)
    assert "this load (users at its peak of 400/s), and up to" in found["text"]
    assert found["capacity"]["factor"]["value"] == pytest.approx(2, rel=0.1)


def test_without_a_task_all_requests_fail() -> None:
    assert answer(SMALL, **{"services.web.replicas": 0})["text"].endswith(
        "100 % of the requests of users fail (no_backend)."
    )


@pytest.mark.parametrize(
    ("users", "words"), [(4, "more clients would get more"), (200, "so they get all there is")]
)
def test_users_without_a_pause_get_all_there_is_only_if_something_is_full(
    users: int, words: str
) -> None:
    """4 users at 45 ms are 90 requests a second, and 4 cores serve 800."""
    load = f"{{from: outside, to: 'web:8080', users: {users}}}"
    assert words in answer(SMALL, **{"load.users": load})["text"]


def test_a_time_out_is_advised_that_is_long_enough() -> None:
    """The way takes 40 ms and the work 5 ms: 16 times 2 ms would help nobody."""
    found = answer(SMALL, **{"load.users.timeout": "2ms"})
    assert found["text"] == "It fails at any load: the time-out of users is too short."
    (advice,) = found["advice"]
    assert advice["set"] == {"load.users.timeout": "0.128s"}
    assert advice["after"]["errors"] == 0
    assert found["node_loss"] is None


#: Each request opens a connection from web to db, whose port rests for a minute after it: 28,232 ports are 470/s.
NEW_TO_DB = (
    SMALL.replace("replicas: 2", "replicas: 1")
    .replace(
        "{cpu: 5ms, workers: 8}",
        "{cpu: 10us, workers: 64}\n    calls: [{to: db, connection: new}]\n    networks: [shop]",
    )
    .replace(
        "services:",
        "networks: {shop: {}}\nservices:\n  db: {networks: [shop], work: {cpu: 10us, workers: 64}}",
    )
)


def test_no_trial_goes_far_beyond_what_a_table_of_connections_ends() -> None:
    found = answer(NEW_TO_DB, **{"load.users.rate": "{poisson: 300/s}"})
    assert found["capacity"]["cause"]["code"] == "ports"
    assert found["capacity"]["factor"]["value"] == pytest.approx(470 / 300, rel=0.05)
    assert max(point["factor"] for point in found["curve"]) <= 2 * 470 / 300 * 1.05


def test_no_point_of_the_curve_is_at_a_load_that_no_trial_can_take(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A table is counted, not tried: half of what it allows may be hundreds of thousands of requests a second."""
    monkeypatch.setattr(normal_times, "LONGEST_VISITS", 1.0)  # twice the load is tried all the same
    found = answer(NEW_TO_DB, **{"load.users.rate": "{poisson: 20/s}"})
    assert found["capacity"]["factor"]["value"] == pytest.approx(470 / 20, rel=0.05)
    assert [point["factor"] for point in found["curve"]] == [1, 2]


def test_a_small_pool_between_services_is_named_and_not_the_time_out_that_it_leads_to() -> None:
    """15 connections of 21 ms bear 700 requests a second, and cores have little to do then."""
    found = answer("""
netsim: 1
duration: 20s
runs: 2
nodes: {m: {count: 3, role: manager, cores: 4}, w: {count: 3, cores: 4}}
services:
  web:
    replicas: 3
    ports: ["80:80"]
    work: {cpu: 5ms}
    placement: {constraints: [node.role == worker]}
    calls: [{to: db, connection: {pool: 5}}]
  db: {work: {cpu: 1ms, io_wait: 20ms}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 400/s}, timeout: 2s}}
""")
    assert found["capacity"]["factor"]["value"] == pytest.approx(700 / 400, rel=0.1)
    assert (found["capacity"]["cause"]["code"], found["capacity"]["cause"]["where"]) == (
        "client_pool",
        "web",
    )
