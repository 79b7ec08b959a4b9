"""Calls with the same target and settings share a pool, and a backoff never wraps around."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

TWO_CALLS = """\
netsim: 1
nodes: {manager: {role: manager, cores: 8}}
services:
  web:
    ports: ["80:80"]
    calls: [{to: db, client: sqlalchemy}, {to: db, client: sqlalchemy}]
  db: {work: {io_wait: 200ms}}
load:
  users: {from: outside, to: "web:80", users: 100}
"""
OUTAGE = """\
# web is down from about 5 s to 290 s. Thirty retries, 10 s apart, outlast that.
netsim: 1
duration: 360s
runs: 1
nodes:
  node: {role: manager}
services:
  web: {ports: ["80:80"]}
load:
  users:
    from: outside
    to: "web:80"
    rate: {constant: 0.2/s}
    timeout: 1s
    retries: {max: 30, backoff: 10s, max_backoff: 10s}
operations:
  - {at: 5s, scale: {web: 0}}
  - {at: 290s, scale: {web: 1}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("second_call", "rps"),
    [
        ({}, 15 / 0.4),  # Little's law: 15 connections, and each request needs one for 400 ms.
        ({"response_size": "1B", "optional": True}, 15 / 0.4),
        ({"connection.pool": 30}, 15 / 0.2),
    ],
)
def test_calls_with_equal_settings_share_a_pool(second_call: dict[str, object], rps: float) -> None:
    overrides = {f"services.web.calls[1].{key}": value for key, value in second_call.items()}

    result = netsim.run(loads(TWO_CALLS, overrides=overrides), runs=1, effort="verdict")

    # Users finish in waves of 100, and a run has about 2,250 requests.
    assert result.workload_metrics["users"].throughput_per_s.value == pytest.approx(rps, rel=0.045)


@pytest.mark.slow
@pytest.mark.parametrize(
    "keys", ["to: db", "to: db, client: grpcio", "to: tasks.db, discovery: 1s"]
)
def test_calls_that_share_a_pool_keep_their_sizes(keys: str) -> None:
    overrides = {
        "nodes.manager": "{role: manager, count: 2, nic: {rate: 8Mbit}}",
        "services.web.calls": f"[{{{keys}, response_size: 1B}}, {{{keys}, response_size: 100kB}}]",
        "load.users": "{from: outside, to: 'web:80', users: 1, response_size: 1B}",
        "outside.rtt": "1ms",
        "duration": "5s",
    }

    result = netsim.run(loads(TWO_CALLS, overrides=overrides), runs=1, effort="verdict")

    # Two waits of 200 ms, and 100 ms for one large response. Headers add about a tenth to that.
    assert 0.5 < result.workload_metrics["users"].latency_s["p50"].value < 0.56


@pytest.mark.slow
def test_thirty_capped_retries_outlast_an_outage() -> None:
    users = netsim.run(loads(OUTAGE), effort="verdict").workload_metrics["users"]

    assert users.error_rate.value == 0
