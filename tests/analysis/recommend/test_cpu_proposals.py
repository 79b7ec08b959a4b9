"""The sizes of the changes that add CPUs, for made-up diagnoses."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import propose_larger_machine
from netsim.analysis.recommend.proposals.services import propose_more_processes
from tests.results import made_up


@pytest.mark.parametrize("generation", ["v5", "v6"])
def test_larger_machine_has_the_same_generation(generation: str) -> None:
    model = made_up.make_model(
        nodes=f"{{node: {{role: manager, machine: azure/D4s_{generation}}}}}"
    )

    [change] = propose_larger_machine(model.scenario, "node", 8)

    assert change.cli_overrides == {"nodes.node.machine": f"azure/D8s_{generation}"}


def test_memory_grows_with_the_whole_number_of_processes() -> None:
    web = "ports: ['80:80'], work: {threads: 1}, resources: {limits: {memory: 1GiB}}"
    scenario = made_up.make_model(services=f"{{web: {{{web}}}}}").scenario

    [change] = propose_more_processes(Diagnosis(scenario, "threads", "web", scale=2.1))

    values = change.values_by_key_path
    assert values["services", "web", "work", "threads"] == 3
    assert values["services", "web", "resources", "limits", "memory"] == 3 << 30
