"""The scenario keys that the flow engine supports."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.simulation.flow.supported_keys import find_unsupported_scenario_setting

BULK_ONLY = """netsim: 1
duration: 2s
nodes: {node: {role: manager, count: 2, nic: {rate: 1Gbit}}}
networks: {net: {}}
services: {web: {networks: [net], ports: ["8080:80"]}}
load:
  copy: {from: outside, to: "web:8080", bulk: 1GiB, flows: 2}
"""


def test_bulk_only_scenario_is_supported() -> None:
    assert find_unsupported_scenario_setting(loads(BULK_ONLY)) is None


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("text", "key"),
    [
        (BULK_ONLY + '  shop: {from: outside, to: "web:8080", users: 5}', "load.shop.users"),
        (BULK_ONLY + "faults: [{at: 1s, crash: node-2}]", "faults"),
        (BULK_ONLY + "operations: [{at: 1s, scale: {web: 2}}]", "operations"),
        (BULK_ONLY + "outside: {loss: 1%}", "outside.loss"),
        (BULK_ONLY + "outside: {rate: 10Mbit}", "outside.rate"),
        (
            BULK_ONLY.replace("[net],", "[net], work: {background_threads: 1},"),
            "services.web.work.background_threads",
        ),
    ],
    ids=["requests", "faults", "operations", "loss", "client-rate", "busy-threads"],
)
def test_unsupported_key_is_named(text: str, key: str) -> None:
    scenario = loads(text)
    assert find_unsupported_scenario_setting(scenario) == key
    with pytest.raises(netsim.EngineError, match=f'"{key}"'):
        netsim.run(scenario, engine="flow")


@pytest.mark.parametrize(
    "line",
    ["assumed: {load.copy.bulk: {value: 1GiB}}", "availability: {node: {mtbf: 30d, mttr: 1h}}"],
)
def test_key_that_no_run_reads_is_accepted(line: str) -> None:
    assert find_unsupported_scenario_setting(loads(BULK_ONLY + line)) is None
