"""Equivalent spellings give the same clients, and settings that cannot apply are errors."""

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.problems import ScenarioError

HEAD = "netsim: 1\nnodes: {node: {role: manager}}\nservices:\n  db: {}\n"


@pytest.mark.parametrize(
    ("second", "pools"),
    [
        ("to: db", 1),
        ("to: 'db:5432', connection: {max_idle: 64}", 1),
        ("to: 'db:5432', connection: {on_timeout: close}", 1),
        ("to: 'db:5432', connection: {max_idle: 1}", 2),
        ("to: 'db:5433'", 2),
    ],
)
def test_only_effective_settings_separate_pools(second: str, pools: int) -> None:
    scenario = loads(f"{HEAD}  web: {{calls: [{{to: 'db:5432'}}, {{{second}}}]}}")

    assert len(set(get_call_graph(scenario).pools.values())) == pools


@pytest.mark.parametrize(
    "line",
    [
        "  web: {software: nginx, calls: [{to: db, connection: {idle: 60s}}]}",
        "faults: [{at: 1s, registry_down: false}]",
    ],
)
def test_setting_that_cannot_apply_is_reported(line: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(HEAD + line)

    assert [(each.code, each.line) for each in caught.value.problems] == [("BAD_VALUE", 5)]
