"""Connections while their source or target joins and leaves networks.

What is expected is what was seen on Docker 20.10.24 with a real client and server (``docker network connect`` and ``disconnect``
between requests): established connections stay on the network on which they were opened; new ones go where the name is found
or the default route is; a published port moves with the default route of its container, and what was open by it is reset.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from netsim.network.build import build_model
from netsim.network.path.network_choices import list_networks_reaching_target
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

MOVING = """netsim: 1
duration: 3s
warmup: 200ms
nodes: {m: {role: manager, count: 2, cores: 4}}
outside: {rtt: 1ms}
networks: {mm: {driver: bridge}, kk: {driver: bridge}, ov: {attachable: true}, ow: {attachable: true}}
containers:
  far: {node: m-2, networks: [ov, ow], work: {cpu: 50us}}
  near: {node: m-1, networks: [mm, kk], work: {cpu: 50us}}
  box: {node: m-1, networks: [mm, ow], ports: ['8080:80'], work: {cpu: 50us}}
load:
  port_kept: {from: outside, to: 'box:8080', rate: {constant: 50/s}, connection: {pool: 5}, timeout: 200ms}
  port_new: {from: outside, to: 'box:8080', rate: {constant: 50/s}, connection: new, timeout: 200ms}
  out_kept: {from: box, to: outside, rate: {constant: 50/s}, connection: {pool: 4}, timeout: 200ms}
  out_new: {from: box, to: outside, rate: {constant: 50/s}, connection: new, timeout: 200ms}
  far_kept: {from: box, to: far, rate: {constant: 50/s}, connection: {pool: 4}, timeout: 200ms}
  far_new: {from: box, to: far, rate: {constant: 50/s}, connection: new, timeout: 200ms}
  near_new: {from: box, to: near, rate: {constant: 50/s}, connection: new, timeout: 200ms}
operations:
  - {at: 500ms, connect: {box: kk}}
  - {at: 1s, connect: {box: ov}}
  - {at: 1500ms, disconnect: {box: kk}}
  - {at: 2s, disconnect: {box: mm}}
  - {at: 2500ms, disconnect: {box: ow}}
"""
CONNECT_KK, CONNECT_OV, LEAVE_KK, LEAVE_MM, LEAVE_OW = 0.5, 1.0, 1.5, 2.0, 2.5


@cache
def ran(text: str = MOVING) -> RunRecord:
    with TemporaryDirectory() as folder:
        scenario = load_scenario_text(text, Path(folder))
        return simulate_with_control_plane(
            DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
        )


def log(name: str) -> RequestLog:
    return ran().workloads[name].log


def wrong(name: str) -> dict[float, set[str]]:
    """What failed, by the last half second before it."""
    found = log(name)
    bad = found.outcome != 0
    halves = np.floor(found.start_ps[bad] / SECOND_PS * 2) / 2
    return {
        float(half): {REQUEST_OUTCOMES[fate] for fate in found.outcome[bad][halves == half]}
        for half in np.unique(halves)
    }


def test_a_published_port_moves_with_the_default_route_and_resets_what_is_open() -> None:
    """kk comes before mm and takes the port; it goes back, and then to docker_gwbridge. ov moves nothing."""
    assert wrong("port_kept") == {at: {"reset"} for at in (CONNECT_KK, LEAVE_KK, LEAVE_MM)}
    assert sum(log("port_kept").outcome != 0) == 3 * 5  # each of the pool's connections each time
    assert wrong("port_new") == {}


def test_connections_to_the_outside_outlive_a_new_default_route_but_not_their_own_network() -> None:
    assert wrong("out_kept") == {LEAVE_MM: {"timeout"}}
    assert sum(log("out_kept").outcome != 0) == 4
    assert wrong("out_new") == {}


def test_names_are_found_on_another_network_while_connections_stay_on_theirs() -> None:
    """ov comes before ow: new connections go by it. Those that are kept stay on ow and hang when the container leaves it."""
    assert wrong("far_kept") == {LEAVE_OW: {"timeout"}}
    assert sum(log("far_kept").outcome != 0) == 4
    assert wrong("far_new") == {}


def test_a_name_is_unknown_when_its_last_network_is_gone() -> None:
    assert wrong("near_new") == {LEAVE_MM: {"dns"}, LEAVE_OW: {"dns"}}


def test_the_ways_of_a_pair_are_all_networks_that_it_ever_uses() -> None:
    with TemporaryDirectory() as folder:
        model = build_model(load_scenario_text(MOVING, Path(folder)))
    assert list_networks_reaching_target(model, "box", "far") == ("ov", "ow")
    assert list_networks_reaching_target(model, "box", "near") == ("kk", "mm")
    assert list_networks_reaching_target(model, "box", "outside") == ("mm", "kk", "docker_gwbridge")
    assert list_networks_reaching_target(model, "outside", "box:8080") == (
        "mm",
        "kk",
        "docker_gwbridge",
    )


def test_a_network_that_is_joined_with_a_lower_gateway_priority_takes_no_default_route() -> None:
    """``docker network connect --gw-priority -1`` (Docker 28): kk does not come before mm any more, so the port stays."""
    prior = MOVING.replace(" connect: {box: kk}", " connect: {box: {kk: {gw_priority: -1}}}")
    found = ran(prior).workloads["port_kept"].log
    failed = found.start_ps[found.outcome != 0] / SECOND_PS
    assert len(failed) == 5 and (failed >= LEAVE_MM).all(), (
        "the five connections of the pool, when mm goes"
    )
    with TemporaryDirectory() as folder:
        model = build_model(load_scenario_text(prior, Path(folder)))
    assert list_networks_reaching_target(model, "outside", "box:8080") == ("mm", "docker_gwbridge")


LAST = (
    MOVING[: MOVING.index("load:")]
    + """load:
  port_kept: {from: outside, to: 'alone:8081', rate: {constant: 50/s}, connection: {pool: 5}, timeout: 200ms}
  port_new: {from: outside, to: 'alone:8081', rate: {constant: 50/s}, connection: new, timeout: 200ms}
operations: [{at: 1s, disconnect: {alone: mm}}, {at: 2s, connect: {alone: kk}}]
"""
)
LAST = LAST.replace("  box:", "  alone: {node: m-1, networks: [mm], ports: ['8081:80']}\n  box:")


def test_a_port_without_a_network_is_refused_until_there_is_one_again() -> None:
    found = ran(LAST).workloads
    new, kept = found["port_new"].log, found["port_kept"].log
    at = new.start_ps / SECOND_PS
    assert {REQUEST_OUTCOMES[f] for f in new.outcome[(at > 1) & (at < 2)]} == {"refused"}
    assert not new.outcome[(at < 0.99) | (at > 2)].any()
    names = [REQUEST_OUTCOMES[f] for f in kept.outcome]
    open_, rest = (
        names[50:55],
        names[55:100],
    )  # 50/s: five connections are open when the network goes at 1 s
    assert names[:50] == ["completed"] * 50
    assert open_ == ["reset"] * 5
    assert rest == ["refused"] * 45


UPDATED = """netsim: 1
duration: 14s
warmup: 200ms
nodes: {m: {role: manager, count: 3, cores: 4}}
outside: {rtt: 1ms, load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}, more: {}}
services:
  web: {replicas: 3, networks: [shop, more], ports: ['8080:80'], work: {cpu: 50us}, calls: [{to: db, connection: new, timeout: 300ms}]}
  db: {replicas: 3, networks: [shop], work: {cpu: 50us}, image: {shutdown_time: 1s}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 50/s}, connection: new, timeout: 900ms}}
operations: [{at: 1s, update: {db: {networks: [more], update_config: {order: start-first, parallelism: 3}}}}]
"""


def test_a_service_moves_to_another_network_under_load_without_a_failed_request() -> None:
    """Each node asks the new network from the moment on at which it knows the first task there: the balancers' lists are apart."""
    found = ran(UPDATED)
    fates = found.workloads["users"].log.outcome
    assert not fates.any()
    assert ("update completed", "db") in {(row["what"], row["who"]) for row in found.timeline}
    old = [found.resources[f"db.{k}/workers"].served for k in (1, 2, 3)]
    assert 0 < sum(old) < 0.7 * len(fates)  # the new tasks have served the rest
