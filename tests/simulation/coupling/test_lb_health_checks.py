"""When the external load balancer's checks take a node out of rotation, and put it back."""

from __future__ import annotations

import pytest

from netsim.simulation.coupling.lb_health_checks import LoadBalancerHealthChecks
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import LOAD, ON_WORKER_1, ExactSwarm, faults, web

pytestmark = pytest.mark.usefixtures("fixed_timer_phases")

RACKS = """nodes:
  manager: {role: manager, labels: {rack: a}}
  worker: {count: 2, labels: {rack: [a, b]}}
fabric: {leaf_spine: {spines: 1}}"""


def list_changes_s(fault: str, *, through_mesh: bool) -> list[float]:
    """Return when worker-2 leaves and joins the rotation. It is checked at 0 s, 2 s and so on."""
    check = f"{{interval: 2s, failures: 2, timeout: 1s, through_mesh: {through_mesh}}}"
    lab = ExactSwarm(
        RACKS,
        f"outside: {{rtt: 50ms, load_balancer: {{nodes: [worker-2], healthcheck: {check}}}}}",
        web(ON_WORKER_1, "ports: ['80:80']"),
        LOAD,
        faults(f"at: 1s, {fault}"),
    )
    LoadBalancerHealthChecks(lab.swarm)
    lab.run(9)
    return lab.sent_s(CommandKind.EXTERNAL_LB_REMOVE) + lab.sent_s(CommandKind.EXTERNAL_LB_ADD)


@pytest.mark.parametrize(
    ("fault", "through_mesh", "expected_s"),
    [
        ("block: worker-2, traffic: vxlan, for: 6s", False, []),
        ("block: worker-2, traffic: vxlan, for: 6s", True, [4.05, 8.05]),
        ("block: worker-2, traffic: vxlan, one_way: true, for: 6s", True, [4.05, 8.05]),
        ("block: worker-2, traffic: vxlan, for: 2s", True, []),
        ("crash: worker-1", True, [4.05]),
        ("kill_task: web.1", True, [4.05, 8.05]),
    ],
)
def test_only_a_check_through_the_mesh_notices_that_a_node_reaches_no_task(
    fault: str, expected_s: list[float], *, through_mesh: bool
) -> None:
    assert list_changes_s(fault, through_mesh=through_mesh) == expected_s


def test_checks_of_a_rack_that_is_cut_off_time_out() -> None:
    assert list_changes_s("link_down: b/spine-1, for: 6s", through_mesh=False) == [4 + 1, 8.05]


def test_node_refuses_checks_while_its_daemon_is_stopped_but_not_if_that_was_killed() -> None:
    assert list_changes_s("restart_daemon: worker-2, for: 5s", through_mesh=False) == [4.05, 8.05]
    assert list_changes_s("kill_daemon: worker-2", through_mesh=False) == []
