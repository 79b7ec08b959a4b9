"""The options that netsim writes for a change reproduce that change."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.writing import iter_overrides
from tests.scenario.helpers import write_scenario


@pytest.mark.parametrize(
    "values",
    [
        {"load.users.rate": "2.5/s", "services.web.work.cpu": "1500us"},
        {"load.users.rate": "{lognormal: {rate: [[0s, 3/s], [2.5s, 9/s]], cv: 2}}"},
        {"services.web.work.cpu": "{uniform: {low: 2ms, high: 7ms}}"},
        {"load.users.response_size": "{lognormal: {mean: 3kB, cv: 2}}"},
        {
            "services.web.healthcheck": "{interval: 3s, retries: 5}",
            "nodes.node.price": "0.25 EUR/h",
        },
        {"services.web.calls": "[{to: db}, {to: db, share: 30%, connection: {pool: 4, idle: 9s}}]"},
        {"nodes.node.labels": "{zone: a}", "nodes.node.nic.rate": "2Gbit"},
    ],
)
def test_written_options_give_the_changed_scenario(values: dict[str, str]) -> None:
    text = write_scenario("web: {calls: [{to: db}]}", "db: {}")
    changed = loads(text, overrides=values)

    again = loads(text, overrides=dict(iter_overrides(loads(text), changed)))

    assert dict(again) == dict(changed)
