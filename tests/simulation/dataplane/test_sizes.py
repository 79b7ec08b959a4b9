"""Sizes that are drawn from a distribution, and distributions from percentiles."""

from __future__ import annotations

import math

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.importers.logs.traffic import describe_sizes
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.distributions import SizeForm
from tests.helpers import SECOND_PS, simulate_with_log

PROXIED = """
netsim: 1
duration: 20s
nodes: {a: {role: manager}, b: {nic: {rate: 1Gbit}}}
services:
  lb:
    image: haproxy
    ports: ["80:80"]
    calls: [{to: web}]
    placement: {constraints: [node.role == manager]}
  web: {placement: {constraints: [node.role == worker]}}
outside: {rtt: 10us, load_balancer: {nodes: [a-1]}}
load:
  users:
    from: outside
    to: lb:80
    rate: 400/s
    connection: {pool: 8}
    response_size: """
PERCENTILES = "{percentiles: {p50: 1kB, p90: 50kB, p99: 200kB, max: 1MB}}"


@pytest.mark.slow
def test_drawn_sizes_have_the_given_percentiles_and_pass_through_a_proxy() -> None:
    scenario = loads(PROXIED + PERCENTILES)

    log = simulate_with_log(scenario).workloads["users"].log

    sizes = log.response_bytes
    for size, share in (1e3, 0.5), (5e4, 0.9), (2e5, 0.99), (1e6, 1):
        error = math.sqrt(share * (1 - share) / len(sizes))
        assert np.mean(sizes <= size) == pytest.approx(share, abs=3 * error)
    assert sizes.mean() == pytest.approx(scenario.load["users"].response_size.mean, rel=0.1)
    # Only the backend's link is this slow.
    assert np.all((log.finish_ps - log.start_ps) / SECOND_PS > 8 * sizes / 1e9)


def test_two_percentiles_give_the_moments_of_their_lognormal_distribution() -> None:
    p99_bytes = round(1e6 * math.exp(2.3263))

    size = SizeForm.model_validate(
        {"percentiles": {"p50": "1MB", "p99": f"{p99_bytes}B"}}
    ).resolve()

    assert size.mean == pytest.approx(1e6 * math.exp(0.5), rel=0.002)
    assert size.cv == pytest.approx(math.sqrt(math.e - 1), rel=0.02)  # Its tail is cut off.
    assert size.get_quantile(0.8413) == pytest.approx(1e6 * math.e, rel=0.001)


@pytest.mark.parametrize(
    ("points", "code"),
    [
        ("p50: 9kB, p99: 2kB", "BAD_VALUE"),
        ("max: 2kB, p50: 2kB", "BAD_VALUE"),
        ("p50: 1kB, p999: 2kB", "UNKNOWN_KEY"),
        ("p50: 1kB", "MISSING"),
    ],
)
def test_invalid_percentiles_are_an_error(points: str, code: str) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(f"{PROXIED}{{percentiles: {{{points}}}}}")

    (problem,) = error.value.problems
    assert (problem.code, problem.line) == (code, PROXIED.count("\n") + 1)


@pytest.mark.slow
@pytest.mark.parametrize(("cv", "warns"), [(0.5, False), (5, True)])
def test_too_few_requests_for_a_heavy_tail_get_a_warning(cv: float, *, warns: bool) -> None:
    text = f"{PROXIED}{{lognormal: {{mean: 5kB, cv: {cv}}}}}"

    result = netsim.run(loads(text, overrides={"duration": "1s", "runs": "1"}), effort="verdict")

    assert any(each.code == "short-duration" for each in result.findings) == warns


@pytest.mark.parametrize(
    "sizes",
    [np.random.default_rng(1).lognormal(9, 1, 20_000), np.repeat([0.0, 900, 5e5], [30, 67, 3])],
    ids=["smooth", "three files"],
)
def test_logged_sizes_keep_their_mean_and_spread(sizes: np.ndarray) -> None:
    size = SizeForm.model_validate(describe_sizes(sizes)).resolve()

    assert size.mean == pytest.approx(sizes.mean(), rel=0.05)
    assert size.cv == pytest.approx(sizes.std() / sizes.mean(), rel=0.1)
