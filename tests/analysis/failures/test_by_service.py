"""What the loss of its node does to a service, by its settings alone."""

from __future__ import annotations

from functools import cache

import pytest

from netsim.analysis.failures.by_service import list_rows_by_service
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from tests.results.made_up import add_finding, make_model

LABELED = "placement: {constraints: [node.labels.disk == ssd]}"
NO_RESTART = "restart_policy: {condition: none}"
SERVICES = {
    "single": ("restart_policy: {delay: 7s}", Outcome.NOT_SIMULATED, "single_replica"),
    "pair": ("replicas: 2", Outcome.NOT_SIMULATED, "undetected_node"),
    "agent": ("mode: global, storage: local", Outcome.NOT_SIMULATED, "undetected_node"),
    "store": ("storage: local", Outcome.DATA_LOST, "no_backend"),
    "cluster": ("storage: replicated", Outcome.NOT_SIMULATED, "failover"),
    "member": ("storage: local", Outcome.NOT_SIMULATED, "failover"),
    "pinned": (
        "replicas: 2, placement: {constraints: [node.hostname == node-1]}",
        Outcome.NO_RECOVERY,
        "no_suitable_node",
    ),
    "labeled": (LABELED, Outcome.NO_RECOVERY, "no_suitable_node"),
    "labeled-pair": (f"{LABELED}, replicas: 2", Outcome.NOT_SIMULATED, "undetected_node"),
    "labeled-stores": (
        f"{LABELED}, replicas: 2, storage: local",
        Outcome.NO_RECOVERY,
        "no_suitable_node",
    ),
    "avoiding": (
        "placement: {constraints: [node.labels.disk != hdd]}",
        Outcome.NOT_SIMULATED,
        "single_replica",
    ),
    "once": (NO_RESTART, Outcome.NO_RECOVERY, "restart_policy"),
    "once-pair": (f"{NO_RESTART}, replicas: 2", Outcome.NOT_SIMULATED, "undetected_node"),
    "files": ("storage: host-files", Outcome.NOT_SIMULATED, "single_replica"),
    "certs": ("storage: certificates", Outcome.NOT_SIMULATED, "single_replica"),
}


@cache
def list_rows() -> dict[str, FailureImpact]:
    services = ", ".join(f"{x}: {{networks: [net], {keys}}}" for x, (keys, *_) in SERVICES.items())
    calls = ", ".join(f"{{to: {name}}}" for name in (*SERVICES, "stopped", "pay"))
    text = f"""
    netsim: 1
    nodes: {{node: {{role: manager, count: 2, labels: {{disk: ssd}}}}}}
    networks: {{net: {{}}}}
    external: {{pay: {{}}}}
    services: {{
      web: {{networks: [net], ports: [{{published: 80, target: 80, mode: host}}],
            calls: [{calls}]}},
      stopped: {{networks: [net], replicas: 0}}, unused: {{}}, peer: {{networks: [net]}}, {services}
    }}
    replica_sets: {{set: {{members: [member, peer], failover: 6s}}}}
    load: {{users: {{from: outside, to: "web:80", rate: 1/s}}}}
    """
    return {row.target: row for row in list_rows_by_service(loads(text))}


@pytest.mark.parametrize("name", SERVICES)
def test_outcome_follows_from_the_settings(name: str) -> None:
    _, result, code = SERVICES[name]

    row = list_rows()[name]

    assert (row.result, row.cause.code) == (result, code)
    assert row.is_ongoing == (result is Outcome.NO_RECOVERY)
    assert row.lost_data == ((name,) if result is Outcome.DATA_LOST else ())


def test_used_services_with_tasks_get_a_row_and_lost_data_comes_first() -> None:
    rows = list_rows()

    assert rows.keys() == {"web", *SERVICES}
    assert next(iter(rows)) == "store"


def test_only_task_is_down_for_the_detection_and_its_restart_delay() -> None:
    time_s = list_rows()["single"].errors_for_s

    assert (time_s.low, time_s.high) == pytest.approx((2 * 4.5 + 7, 20 + 6 * 5.5 + 7))


@pytest.mark.parametrize(
    ("name", "conditions"),
    [
        ("single", []),
        ("files", ["has_bind_mounts"]),
        ("certs", ["has_local_files"]),
        ("web", ["has_host_port"]),
    ],
)
def test_rescheduled_task_names_what_it_leaves_behind(name: str, conditions: list[str]) -> None:
    params = list_rows()[name].cause.message.params

    assert [key for key, value in params.items() if value is True] == conditions


@pytest.mark.parametrize(
    ("code", "condition"),
    [("relative-bind-mount", "has_bind_mounts"), ("local-image", "has_local_image")],
)
def test_findings_of_the_stack_file_say_what_stays_on_the_node(code: str, condition: str) -> None:
    model = add_finding(make_model(services="{web: {ports: ['80:80']}}"), code, "web")

    (row,) = list_rows_by_service(model.scenario)

    assert [key for key, value in row.cause.message.params.items() if value is True] == [condition]
