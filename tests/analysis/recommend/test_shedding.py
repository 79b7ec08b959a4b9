"""Abandoned work is named in the cause, and a bound on the wait is proposed for it."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.proposals import propose_changes
from netsim.results.impact.causes import measure_causes
from tests.helpers import simulate_with_log

BURST_YAML = """
netsim: 1
duration: 8s
warmup: 0s
nodes: {host: {role: manager, cores: 4}}
services:
  proxy: {ports: ["80:80"], software: nginx, calls: [{to: app}]}
  app: {work: {workers: 2}, calls: [{to: db, connection: {pool: 2}}]}
  db: {work: {io_wait: 200ms}}
load:
  users:
    from: outside
    to: "proxy:80"
    rate: {constant: [[0s, 25/s], [2s, 25/s], [3s, 7/s]]}
    timeout: 1s
"""
CPU_BOUND = {"services.app": "{work: {cpu: 100ms, threads: 1}}"}


@pytest.mark.parametrize(
    ("overrides", "service"),
    [
        ({}, "app"),
        ({"services.app.work.workers": 1000}, "app"),
        (CPU_BOUND, "app"),
        ({"services.app.work.on_disconnect": "skip-queued"}, None),
        ({"services.app.work.on_disconnect": "cancel"}, None),
        ({"services.app.work.queue_timeout": "500ms"}, None),
    ],
    ids=["workers", "pool", "threads", "skipped", "canceled", "bounded"],
)
def test_cause_names_the_service_that_finishes_abandoned_requests(
    overrides: dict[str, object], service: str | None
) -> None:
    cause, *_ = measure_causes([simulate_with_log(loads(BURST_YAML, overrides=overrides))])

    is_named = cause.message.code == "impact.abandoned_work"
    assert (cause.message.params["service"] if is_named else None) == service


def list_settings(code: str, overrides: dict[str, object]) -> dict[str, str]:
    changes = propose_changes(Diagnosis(loads(BURST_YAML, overrides=overrides), code, "app"))
    return {key: value for change in changes for key, value in change.cli_overrides.items()}


@pytest.mark.parametrize(
    ("code", "key", "value"),
    [
        ("workers", "services.app.work.queue_timeout", "500ms"),
        ("client_pool", "services.app.calls[0].connection.pool_timeout", "500ms"),
        ("threads", "services.app.work.on_disconnect", "cancel"),
    ],
)
def test_bound_is_proposed_only_where_abandoned_work_can_outlast_its_trigger(
    code: str, key: str, value: str
) -> None:
    assert list_settings(code, {})[key] == value
    assert key not in list_settings(code, {"load.users.rate": "25/s"})
    assert key not in list_settings(code, {"services.app.work.on_disconnect": "cancel"})
