"""A guess decides no threshold on the failure matrix or on the redundancy."""

from __future__ import annotations

import pytest

from netsim.analysis.answer import failure_guesses
from netsim.analysis.experiment.needs import OutOfBudget
from tests.analysis.answer.test_doubts import LABEL, PINNED, name_keys, run_stack

pytestmark = pytest.mark.full

CHECKED = (
    "web: {image: example/web, ports: ['80:80'], "
    "healthcheck: {test: curl -f localhost, interval: 1s, start_period: 30s}, "
    "deploy: {replicas: 2, update_config: {order: start-first}}}"
)
#: Each task always has requests in progress, which it loses if it exits at once.
SLOW_REQUESTS = {
    "services.web.work": "{cpu: 1ms, io_wait: 3s, workers: 100}",
    "load.users.timeout": "10s",
    "load.users.connection": "new",
    "thresholds": ["failure_matrix.update.web.failed_requests < 3"],
}
PROXY = "services.outer-proxy.software"
STOP = "services.web.image.shutdown_time"


def update_web(tmp_path, values):
    return run_stack(tmp_path, [CHECKED], SLOW_REQUESTS | values, load_rps=10)


@pytest.mark.parametrize(
    ("values", "status", "keys"),
    [({}, "inconclusive", {STOP}), ({STOP: "drain"}, "pass", set()), ({STOP: "0s"}, "fail", set())],
)
def test_guessed_stop_passes_no_update(tmp_path, values, status, keys):
    result = update_web(tmp_path, values)

    assert (result.status, name_keys(result)) == (status, keys)


@pytest.mark.parametrize(
    ("values", "status", "keys"),
    [({}, "inconclusive", {PROXY}), ({PROXY: "traefik"}, "fail", set())],
)
def test_guessed_proxy_fails_no_update(tmp_path, values, status, keys):
    """Traefik polls the tasks, and so calls stopped ones. A proxy that calls the VIP does not."""
    labels = "labels: [traefik.enable=true, traefik.http.services.web.loadbalancer.server.port=80]"
    web = CHECKED.replace("ports: ['80:80'], ", "").replace("replicas: 2", f"replicas: 2, {labels}")

    result = run_stack(tmp_path, [web], SLOW_REQUESTS | {STOP: "drain"} | values, load_rps=10)

    assert (result.status, name_keys(result)) == (status, keys)
    assert any(row.fails_threshold for row in result.summary.failure_matrix) == (status == "fail")


def test_guess_that_cannot_be_tried_withholds_a_threshold_on_failures(tmp_path, monkeypatch):
    def refuse(*_, **__):
        raise OutOfBudget

    monkeypatch.setattr(failure_guesses, "_decide_with", refuse)

    result = crash_nodes(tmp_path, "failure_matrix.node.errors_for < 60s", {})

    assert (result.status, name_keys(result)) == ("inconclusive", {LABEL})


def crash_nodes(tmp_path, threshold, values):
    stated = {"services.web.work.cpu": "1ms", "load.users.connection": "new"}
    return run_stack(tmp_path, [PINNED], stated | values | {"thresholds": [threshold]}, load_rps=5)


@pytest.mark.parametrize(
    "threshold", ["failure_matrix.node.errors_for < 60s", "redundancy.nodes >= 1"]
)
@pytest.mark.parametrize(
    ("values", "status", "keys"),
    [({}, "inconclusive", {LABEL}), ({LABEL: "[front, back, back]"}, "fail", set())],
)
def test_guessed_label_fails_no_crash(tmp_path, threshold, values, status, keys):
    """If only one node has the label, its tasks have nowhere to go."""
    result = crash_nodes(tmp_path, threshold, values)

    assert (result.status, name_keys(result)) == (status, keys)


def test_crash_that_fails_with_any_value_of_a_guess_fails(tmp_path):
    assert crash_nodes(tmp_path, "failure_matrix.node.errors_for < 100ms", {}).status == "fail"
