"""What a verdict says about the guessed shares and nodes on which it rests."""

from __future__ import annotations

from unittest import mock

import pytest

from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.state import Answer
from netsim.analysis.capacity import assumption_ranges
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.scenario.assumptions import Assumption
from netsim.scenario.schema.root import Scenario
from tests.analysis.capacity.trials import judge, make_check, make_trial, make_web


def make_shop() -> Model:
    """Return a swarm whose api gets 40 req/s by a guess, and has workers for 100 req/s."""
    return make_web(
        "work: {cpu: 2ms}, calls: [{to: api, share: 0.2}]",
        "api: {work: {cpu: 1ms, io_wait: 19ms, workers: 2}}",
        assumed="{'services.web.calls[0].share': {value: 0.2, range: [0.05, 100%]}, "
        "nodes.node.cores: {value: 2, range: [1, 8]}}",
    )


def weigh_guesses(margin: float, model: Model | None = None) -> Answer:
    trial = make_trial(model or make_shop())
    original = judge(trial, make_check(margin), make_check(0.5, "errors"))
    runner = mock.Mock(**{"decide.return_value": judge(trial, make_check(0.5))})
    answer = Answer(runner, original.experiment, mock.Mock(), verdict=[original])
    assert GUESSES.is_needed(answer)
    GUESSES.run(answer)
    return answer


def test_share_is_listed_under_the_service_that_gets_it() -> None:
    inputs = assumption_ranges.list_assumed_inputs(make_shop().scenario, {})

    assert {(each.kind, each.name) for each in inputs} == {("share", "api"), ("cores", "node")}


def test_higher_share_is_worse_even_if_it_is_written_like_a_count() -> None:
    share = Assumption(("services", "web", "calls", 0, "share"), "1", "0.05", "1", "")

    assert assumption_ranges._get_worst_and_best_values(share) == ("1", "0.05")


def test_pass_names_the_rate_that_would_fill_a_service_with_a_guessed_share() -> None:
    summary = weigh_guesses(0.5).summary

    rps = pytest.approx(100, rel=0.01)
    assert [x.params for x in summary.conditions] == [
        {"service": "api", "limit": rps, "is_rate": True}
    ]
    api, web = summary.service_limits
    assert (api.service, api.rps, api.max_rps, api.is_rps_guessed) == ("api", 40, rps, True)
    assert (web.service, web.rps, web.is_rps_guessed) == ("web", 200, False)


def test_failure_that_the_best_guesses_remove_names_the_options_that_settle_it() -> None:
    answer = weigh_guesses(-0.5)

    (best, _) = answer.runner.decide.call_args.args
    missed, met = answer.original.checks
    assert (best.system.services["web"].calls[0].share, best.system.nodes["node"].cores) == (
        0.05,
        8,
    )
    assert (missed.status, met.status) == ("inconclusive", "pass")
    assert list(missed.reason.params["options"]) == ["`--load api=N/s`", "`--nodes`"]
    assert [each.params for each in missed.reason.params["conditions"]] == [
        {"service": "api", "value": 40, "is_rate": True},
        {"count": 2},
    ]


def make_chain() -> Model:
    """Return a swarm whose services need 0.4, 0.2 and 1 of its four CPUs, all by a guess."""
    return make_web(
        "replicas: 2, work: {cpu: 2ms}, calls: [{to: api}, {to: db}]",
        "api: {replicas: 2, work: {cpu: 1ms}}, db: {replicas: 2, work: {cpu: 5ms}}",
        assumed="{services.web.work.cpu: {value: 2ms, range: [1ms, 40ms]}, "
        "services.api.work.cpu: {value: 1ms, range: [0.9ms, 12ms]}, "
        "services.db.work.cpu: {value: 5ms, range: [1ms, 40ms]}}",
    )


def test_conditions_of_a_pass_start_with_the_guess_that_has_the_least_room() -> None:
    """The 2.4 idle CPUs allow 12 ms more, less the kernel's part. The api needs at most 11 more."""
    conditions = weigh_guesses(0.5, make_chain()).summary.conditions

    assert [(x.params["service"], x.params["limit"]) for x in conditions] == [
        ("db", pytest.approx(0.017, abs=0.001)),
        ("web", pytest.approx(0.014, abs=0.001)),
    ]


def test_withdrawn_failure_names_the_guesses_that_relieve_the_nodes_most() -> None:
    answer = weigh_guesses(-0.5, make_chain())

    reason = answer.original.checks[0].reason.params
    assert list(reason["options"]) == ["`--cpu db=TIME`", "`--cpu web=TIME`"]
    assert [each.params["value"] for each in reason["conditions"]] == [0.005, 0.002]


@pytest.mark.parametrize(
    ("assumed", "limits"),
    [
        ("", {"db": 1000, "web": 500, "api": 800}),
        ("nodes.node.count: {value: 2}, ", {"web": 640}),
    ],
    ids=["given-count", "assumed-count"],
)
def test_service_is_limited_by_the_cpus_of_its_nodes_unless_they_are_assumed(
    assumed: str, limits: dict[str, float]
) -> None:
    """Four CPUs serve 500 req/s of 8 ms, and 16 workers 640 of 8 + 5 + 12 ms."""
    model = make_web(
        "replicas: 2, work: {cpu: 8ms, workers: 8}, calls: [{to: api}, {to: db, count: 3}]",
        "api: {mode: global, work: {cpu: 5ms}}, db: {mode: global, work: {cpu: 4ms}}, "
        "mail: {work: {cpu: 3ms}}",
        assumed=f"{{{assumed}services.mail.work.cpu: {{value: 3ms, range: [1ms, 9ms]}}}}",
    )

    found = {
        each.service: each.max_rps for each in weigh_guesses(0.5, model).summary.service_limits
    }

    assert list(found) == list(limits)
    assert found == pytest.approx(limits, rel=0.05)  # The calls cross the network.


def test_total_load_names_the_entry_point_that_could_not_take_all_of_it() -> None:
    """Two workers of 25 ms serve 80 req/s, and get half of 120 req/s only by a guess."""
    text = """netsim: 1
nodes: {node: {role: manager, cores: 8}}
services:
  web: {ports: ['80:80'], work: {cpu: 1ms}}
  api: {ports: ['81:80'], work: {cpu: 1ms, io_wait: 24ms, workers: 2}}
load:
  users: {from: outside, to: 'web:80', rate: 60/s}
  apps: {from: outside, to: 'api:81', rate: 60/s}
"""

    with mock.patch.object(Scenario, "stated_load_rps", 120):
        summary = weigh_guesses(0.5, build_model(loads(text))).summary

    assert [each.params for each in summary.conditions] == [
        {"service": "api", "limit": pytest.approx(80, rel=0.01), "is_rate": True}
    ]
    assert [each.is_rps_guessed for each in summary.service_limits] == [True, True]


def test_service_that_only_guessed_nodes_would_limit_has_no_limit() -> None:
    model = make_web(
        "calls: [{to: api}]",
        "api: {work: {cpu: 5ms}}, mail: {work: {cpu: 3ms}}",
        assumed="{services.mail.work.cpu: {value: 3ms, range: [1ms, 9ms]}}",
    )

    with mock.patch.object(Scenario, "are_nodes_assumed", new=True):
        assert not weigh_guesses(0.5, model).summary.service_limits


def test_service_without_a_cpu_time_has_no_limit() -> None:
    model = make_web(
        "calls: [{to: api}]",
        "api: {work: {cpu: 5ms}}, mail: {work: {cpu: 3ms}}",
        assumed="{services.mail.work.cpu: {value: 3ms, range: [1ms, 9ms]}}",
    )

    assert [each.service for each in weigh_guesses(0.5, model).summary.service_limits] == ["api"]
