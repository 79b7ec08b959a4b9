"""Tests that the data plane can simulate the paths of a third-party driver."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path
from netsim.network.plugins import Bridge, Device, Devices, OverlayDriver, Veth, VxlanTunnel
from netsim.network.stage import StageExecutionContext
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.targets import Target
from netsim.testing import installed
from tests.helpers import simulate_data_plane

pytestmark = pytest.mark.slow


class UserSpaceRouter(Device):
    stages = ("core.wake", "proxy")


class Sleeve(OverlayDriver):
    """A tunnel through a user-space process on each node, like Weave's sleeve mode."""

    name = "sleeve"

    def underlay_devices(self, network: NetworkSpec) -> Devices:
        return (Veth(), Bridge(), UserSpaceRouter(), VxlanTunnel())


SLEEVE = """netsim: 1
duration: 500ms
warmup: 0s
nodes: {m: {role: manager, count: 2}}
networks: {net: {driver: sleeve, attachable: true}}
containers:
  a: {node: m-1, networks: [net]}
  b: {node: m-2, networks: [net], work: {cpu: 100us}}
load: {x: {from: a, to: b, rate: {poisson: 400/s}, response_size: 20KiB}}
"""


def test_wakeup_stage_of_a_driver_is_a_delay_without_cpu_time() -> None:
    with installed(Sleeve()):
        scenario = loads(SLEEVE)
        model = build_model(scenario)
        path = build_request_packet_path(
            model, determine_how_target_is_reached(model, "a", Target.parse("b")), "a", "b", None
        )
        log = simulate_data_plane(scenario, model, 3, 1, keep_requests=True).workloads["x"].log
    wakes = [stage for stage in path.stages if stage.stage == "core.wake"]
    assert [(stage.node, stage.context, stage.resource) for stage in wakes] == [
        ("m-1", StageExecutionContext.DELAY, None),
        ("m-2", StageExecutionContext.DELAY, None),
        ("m-2", StageExecutionContext.DELAY, None),
    ]
    assert len(log.outcome) > 100
    assert not log.outcome.any()
    assert {split["core.wake"] for split in log.split}.isdisjoint({0})
