"""Which choices of a deployment last, and how bad the worst samples are."""

from __future__ import annotations

import pytest

from netsim.network.demand.draws import (
    SharedTask,
    find_exposed_placement,
    find_pending_tasks,
    find_shared_task,
    sample_placements,
)
from tests.network.limits.edges import build, managers

#: Two callers send 100 req/s to four tasks, each of which can serve 50.
CALLERS = """nodes: {m: {role: manager, cores: 8}}
services:
  web: {replicas: 2, ports: ['80:80'], calls: [{to: tasks.api, %s}]}
  api: {replicas: 4, work: {io_wait: 20ms, workers: 1}}
load:
  users: {from: outside, to: 'web:80', rate: 100/s}
"""
#: If a and b are scheduled first, they take different nodes, and neither has room for big.
TIGHT = """services:
  a: {ports: ['80:80'], resources: {reservations: {cpus: 1}}}
  b: {resources: {reservations: {cpus: 1}}}
  big: {ports: ['81:80'], resources: {reservations: {cpus: 2}}}
load: {users: {from: outside, to: '%s', rate: 5/s}}
"""


@pytest.mark.parametrize(
    ("call", "expected"),
    [
        # Of four connections, three meet in 20% of the deployments, and all in 1.6%.
        ("connection: {pool: 2}", (3, 4)),
        ("connection: new, dns: {cache: 10s}", (2, 2)),
        ("connection: new, dns: {cache: 9s}", None),
        ("connection: {pool: 2, max_age: 9s}", None),
        ("connection: {pool: 2}, discovery: 5s", None),
        ("connection: {pool: 2, streams: 9, balance: round_robin}", None),
        ("connection: {pool: 2}, dns: {address_selection: nearest}", None),
    ],
)
def test_kept_connections_and_cached_answers_can_meet_on_one_task(
    call: str, expected: tuple[int, int] | None
) -> None:
    shared = find_shared_task(build(CALLERS % call))

    assert (shared and (shared.meeting, shared.choices)) == expected


def test_other_callers_add_their_even_share_to_the_busiest_task() -> None:
    """The pools make 80% of the requests. The task gets 3/4 of those and 1/4 of the others."""
    others = "  direct: {from: web, to: tasks.api, rate: 25/s, connection: new}"

    shared = find_shared_task(build(CALLERS % "connection: {pool: 2}" + others))

    assert shared == SharedTask(
        chance=pytest.approx(1 - (243 / 256) ** 4),
        caller="web",
        service="api",
        meeting=3,
        choices=4,
        min_share=pytest.approx(0.8 * 2.5 / 4 + 0.2 / 4),
        rps=125,
        utilization=pytest.approx(125 * (0.8 * 3 / 4 + 0.2 / 4) / 50, rel=0.01),
    )


def test_service_that_needs_a_whole_node_stays_pending_if_it_is_scheduled_last() -> None:
    model = build(managers(2, "cores: 2") + TIGHT % "big:81")

    pending = find_pending_tasks(model)

    assert pending == (pytest.approx(1 / 3, abs=0.1), "big", True)  # Two standard errors.
    assert all(placement["big"] for placement in sample_placements(model).values())


@pytest.mark.parametrize(
    "text",
    [TIGHT % "a:80", TIGHT % "big:81" + "swarm: {tasks: {m-1: [a.1, b.1], m-2: [big.1]}}"],
    ids=["no request needs it", "listed"],
)
def test_pending_tasks_matter_only_if_they_are_needed_and_placed_freely(text: str) -> None:
    assert find_pending_tasks(build(managers(2, "cores: 2") + text)) is None


def test_zone_with_most_tasks_of_a_service_is_exposed_without_an_outage() -> None:
    """Five tasks on twelve nodes fill one of three zones in 3 x 36 of 792 placements."""
    text = (
        "services: {web: {replicas: 5, ports: ['80:80']}}\n"
        "load: {users: {from: outside, to: 'web:80', rate: 5/s}}\n"
    )
    model = build(managers(12) + text)
    taken = sorted(model.placement["web"])
    free = sorted(model.nodes.keys() - set(taken))
    zones = {"a": [taken[0], *free[:2]], "b": [taken[1], *free[2:4]], "c": [taken[2], *free[4:6]]}

    exposed = find_exposed_placement(model, zones, only_outages=False)

    assert (exposed.service, exposed.lost, exposed.tasks) == ("web", 3, 5)
    assert find_exposed_placement(model, zones, only_outages=True) is None


def test_busiest_task_adds_its_extra_cpu_time_to_that_of_its_node() -> None:
    """Each of four nodes has a quarter of 4 CPUs of work. The busiest task gets three quarters."""
    text = (CALLERS % "connection: {pool: 2}").replace("io_wait: 20ms, workers: 1", "cpu: 40ms")

    shared = find_shared_task(build(text.replace("cores: 8", "count: 4, cores: 5")))

    assert shared.utilization == pytest.approx(3 / 5, rel=0.02)


@pytest.mark.parametrize(
    ("scheduler", "connection", "choices"),
    [
        ("mh", "{pool: 2, streams: 9}", 4),
        ("rr", "{pool: 2, streams: 9}", None),
        ("mh", "{pool: 2}", None),
    ],
)
def test_behind_a_vip_only_channels_with_a_hashing_scheduler_can_meet(
    scheduler: str, connection: str, choices: int | None
) -> None:
    text = (CALLERS % f"connection: {connection}").replace("tasks.api", "api")

    shared = find_shared_task(
        build(text.replace("api: {", f"api: {{ipvs: {{scheduler: {scheduler}}}, "))
    )

    assert (shared and shared.choices) == choices
