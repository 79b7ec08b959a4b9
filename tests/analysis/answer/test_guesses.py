"""What a verdict says about the guessed shares and nodes on which it rests."""

from __future__ import annotations

from unittest import mock

import pytest

from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.state import Answer
from netsim.analysis.capacity import assumption_ranges
from netsim.network.model.entities import Model
from netsim.scenario.assumptions import Assumption
from tests.analysis.capacity.trials import judge, make_check, make_trial, make_web


def make_shop() -> Model:
    """Return a swarm whose api gets 40 req/s by a guess, and has workers for 100 req/s."""
    return make_web(
        "work: {cpu: 2ms}, calls: [{to: api, share: 0.2}]",
        "api: {work: {cpu: 1ms, io_wait: 19ms, workers: 2}}",
        assumed="{'services.web.calls[0].share': {value: 0.2, range: [0.05, 100%]}, "
        "nodes.node.cores: {value: 2, range: [1, 8]}}",
    )


def weigh_guesses(margin: float, margin_at_best: float = 0.5) -> Answer:
    trial = make_trial(make_shop())
    original = judge(trial, make_check(margin), make_check(0.5, "errors"))
    runner = mock.Mock(**{"decide.return_value": judge(trial, make_check(margin_at_best))})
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
