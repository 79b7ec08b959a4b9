"""Tests of a fabric whose MTU is smaller than that of the NICs."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.model.problems import ModelError

SCENARIO = """netsim: 1
duration: 2s
warmup: 0s
runs: 1
nodes: {{m: {{role: manager, count: 2, cores: 2}}}}
fabric: {{mtu: {mtu}}}
outside: {{load_balancer: {{nodes: [m-1]}}}}
networks: {{shop: {{{network}}}, mesh: {{driver: overlay, ingress: true, {ingress}}}}}
services:
  web:
    networks: [shop]
    ports: ["80:80"]
    placement: {{constraints: [node.hostname == m-2]}}
    calls: [{{to: db, request_size: 20KiB}}]
  db: {{networks: [shop], placement: {{constraints: [node.hostname == m-1]}}}}
load: {{users: {{from: outside, to: "web:80", rate: 20/s, response_size: 500B, timeout: 1s}}}}
"""


def test_overlay_packets_above_the_fabric_mtu_are_an_error() -> None:
    with pytest.raises(ModelError) as error:
        build_model(loads(SCENARIO.format(mtu=1450, network="", ingress="mtu: 1400")))

    (problem,) = error.value.problems
    assert (problem.code, problem.path) == ("PACKET_TOO_LARGE", "networks.shop")
    assert "1400" in problem.help


def test_oversize_packets_are_lost_if_the_scenario_tolerates_them() -> None:
    scenario = loads(SCENARIO.format(mtu=1450, network="", ingress="mtu: 1400"))
    scenario.ignore_limits()

    users = netsim.run(scenario).workload_metrics["users"]

    assert users.completed == 0
    assert users.failed > 0


@pytest.mark.slow
@pytest.mark.parametrize(("mtu", "setting"), [(1450, "mtu: 1400"), (1500, ""), (9000, "")])
def test_no_request_fails_if_overlay_packets_fit(mtu: int, setting: str) -> None:
    scenario = loads(SCENARIO.format(mtu=mtu, network=setting, ingress=setting))

    limits = check_limits(build_model(scenario, audit=True))

    (limit,) = (limit for limit in limits if (limit.id, limit.path) == ("mtu", "networks.shop"))
    assert (limit.used, limit.status) == (min(mtu, 1500), "ok")
    assert netsim.run(scenario).workload_metrics["users"].failed == 0
