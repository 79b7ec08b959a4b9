"""What is calculated about a rolling update, on a made-up pilot."""

from __future__ import annotations

from functools import cache
from types import SimpleNamespace
from typing import Any

import pytest

from netsim.analysis.failures.cases import list_cases
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.zero_failure import count_lossless_runs
from netsim.network.demand import compute_demand
from tests.results import made_up

SAFE = "image: {startup_time: 0s, shutdown_time: 1s}"
SLOW_START = "image: {startup_time: 4s, shutdown_time: 1s}"


@cache
def screen(
    label: str = "update api",
    api: str = f"replicas: 100, {SLOW_START}",
    call: str = "to: api",
    users: str = "rate: 200/s, connection: new",
    events_per_s: float = 1e7,
) -> Any:
    """Return a case of a swarm in which `web` calls `api`."""
    web = f"replicas: 3, networks: [shop], ports: ['80:80'], calls: [{{{call}, timeout: 1s}}]"
    model = made_up.make_model(
        nodes="{node: {role: manager, count: 3}}",
        networks="{shop: {}}",
        services=f"{{web: {{{web}}}, api: {{networks: [shop], {api}}}}}",
        load=f"{{users: {{from: outside, to: 'web:80', timeout: 2s, {users}}}}}",
    )
    pilot = made_up.make_busy_run(events=100 * events_per_s)
    case = next(each for each in list_cases(model, pilot) if each.label.startswith(label))
    screener = Screener(model, compute_demand(model))
    peak = SimpleNamespace(pilot=pilot)
    return SimpleNamespace(
        case=case, screener=screener, prediction=screener.predict(case), peak=peak
    )


@pytest.mark.parametrize(
    ("api", "call", "chance"),
    [
        pytest.param(SLOW_START, "to: api", 2 / 3, id="a request meets a starting task"),
        pytest.param(SAFE, "to: api, active_check: {}", 1 / 3, id="a probe is late"),
        pytest.param(SLOW_START, "to: api, active_check: {}", 0.1, id="a probe is early"),
        pytest.param(SAFE, "to: tasks.api", 0.12, id="a caller bypasses the VIP"),
    ],
)
def test_clean_runs_miss_a_loss_in_at_most_5_percent(api: str, call: str, chance: float) -> None:
    series = screen(api=api, call=call)
    runs = count_lossless_runs(series.screener.model, series.case, 1, 1000)
    assert (1 - chance) ** runs <= 0.05 < (1 - chance) ** (runs - 1)
