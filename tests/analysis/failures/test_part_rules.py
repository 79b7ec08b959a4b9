"""Each rule for the part of a long update, on a made-up pilot of the swarm that needs it."""

from __future__ import annotations

from functools import cache
from types import SimpleNamespace
from typing import Any

import pytest

from netsim.analysis.experiment.part import Batches, _count_batches_per_beat, plan_batches
from netsim.analysis.failures.cases import list_cases
from netsim.analysis.failures.extent import choose_part
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.zero_failure import count_lossless_runs
from netsim.network.demand import compute_demand
from tests.results import made_up
from tests.results.made_up import S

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


def test_part_of_an_update_covers_the_same_tasks_with_smaller_batches() -> None:
    part = choose_part(screen(api=f"replicas: 100, update_config: {{parallelism: 5}}, {SAFE}"))

    batches = plan_batches(screen().screener.model, "api", part)

    assert 15 <= batches.size * batches.simulated <= 20


def test_screening_counts_the_requests_that_a_polling_proxy_sends_to_old_tasks() -> None:
    series = screen(api=f"replicas: 100, {SAFE}", call="to: tasks.api, discovery: 30s")
    assert series.prediction.screening.requests_at_risk == pytest.approx(200 * 15, rel=0.05)


@pytest.mark.parametrize(("batch_s", "batches"), [(5, 3), (12, 8), (19, 5), (31, 15)])
def test_batches_meet_a_list_that_is_polled_every_15_s_at_every_age(
    batch_s: float, batches: int
) -> None:
    """An update of 100 tasks in batches of 31 s fails 268 requests in a plain run.

    Three parts give 232 to 316. With only four batches, two of them give 0.
    """
    assert _count_batches_per_beat(batch_s, 15) == batches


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


def test_update_is_cut_off_when_the_batch_after_its_part_begins() -> None:
    def find_end_s(batches: Batches) -> int | None:
        run: Any = SimpleNamespace()
        for time_s in range(1, 40):  # Two tasks start every 5 s.
            channel = SimpleNamespace(runtime_tasks=range(2 * (1 + time_s // 5)))
            run.env = SimpleNamespace(now_ps=time_s * S)
            run.swarm = SimpleNamespace(channel=channel)
            if batches.has_enough(run):
                return time_s
        return None

    assert [find_end_s(Batches(2, total, 4)) for total in (50, 4)] == [20, None]
