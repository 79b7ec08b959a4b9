"""The external load balancer stops using an entry node that fails its health check."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from tests.helpers import simulate_with_log

pytestmark = pytest.mark.slow

SWARM = """netsim: 1
duration: 8s
warmup: 0s
nodes: {m: {role: manager}, edge: {count: 2}}
outside:
  load_balancer: {nodes: [edge-*], healthcheck: {interval: 1s, timeout: 1s, failures: 2}}
services:
  web: {ports: ["80:80"], placement: {constraints: [node.role == manager]}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 10/s}, connection: new, timeout: 500ms}
faults: [{at: 1s, %s}]
"""


@pytest.mark.parametrize(
    "fault", ["crash: edge-1", "link_down: edge-1", "steal: edge-1, share: 100%"]
)
def test_errors_end_after_the_failed_checks(fault: str) -> None:
    """The first probe starts within an interval, and two of them time out."""
    log = simulate_with_log(loads(SWARM % fault)).workloads["users"].log

    failed_s = log.start_ps[log.outcome != 0] / 1e12
    assert 2 < failed_s.max() <= 1 + 1 + 2 * (1 + 1)
