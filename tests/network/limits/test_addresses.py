"""Tests of the IP address limits. The expected counts follow from Docker's allocation rules."""

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.problems import ModelError
from tests.network.limits.helpers import SHOP, find_limit, find_limits, model_of, usage

#: A /24 has 254 addresses. The gateway, one VIP and 126 load balancers leave 126 for tasks.
FULL_SUBNET = """nodes: {m: {role: manager, count: 126}}
networks: {shop: {}}
services: {web: {replicas: %d, networks: [shop]}}
"""


def test_overlay_counts_gateway_vips_load_balancers_and_containers() -> None:
    limit = find_limit(SHOP % 1, "addresses", "shop")

    # The dnsrr service has no VIP, and all eight nodes have an endpoint.
    assert usage(limit) == (1 + 2 + 8 + 10, 30, "ok")
    assert limit.line == 6
    assert find_limit(SHOP % 1, "addresses", "ingress").used == 1 + 1 + 8 + 6


@pytest.mark.parametrize(
    ("parallelism", "used", "status"), [(1, 22, "ok"), (4, 25, "near"), (0, 27, "near")]
)
def test_start_first_update_needs_addresses_for_one_batch(
    parallelism: int, used: int, status: str
) -> None:
    assert usage(find_limit(SHOP % parallelism, "addresses.update", "shop")) == (used, 30, status)


def test_scale_and_update_operations_add_addresses() -> None:
    text = (
        SHOP % 1
        + """operations:
- {at: 1s, scale: {web: 10, db: 1}}
- {at: 2s, update: {rr: {replicas: 6}}}
"""
    )

    limit = find_limit(text, "addresses.scale", "shop")

    # web grows by 4 tasks and rr by 5. Every node already has a load balancer.
    assert usage(limit) == (21 + 4 + 5, 30, "near")
    assert limit.path == "operations[0].scale.web"
    assert find_limit(text, "addresses.scale", "ingress").used == 16 + 4


@pytest.mark.parametrize(
    ("max_replicas", "load_balancers", "status"), [(4, 4, "ok"), (6, 6, "near"), (7, 6, "risk")]
)
def test_autoscaling_adds_load_balancers_until_every_node_has_one(
    max_replicas: int, load_balancers: int, status: str
) -> None:
    text = """nodes: {m: {role: manager}, w: {count: 5}}
networks: {shop: {subnet: 10.9.0.0/28}}
services:
  web:
    replicas: 2
    networks: [shop]
    ports: ["80:80"]
    autoscale: {target: {requests: 50/s}, max: %d}
load: {users: {from: outside, to: "web:80", rate: {poisson: 10/s}}}
"""

    limit = find_limit(text % max_replicas, "addresses.scale", "shop")

    assert usage(limit) == (1 + 1 + load_balancers + max_replicas, 14, status)
    assert (limit.fix and limit.fix.params["prefix_length"]) == (27 if status == "risk" else None)


@pytest.mark.parametrize(
    ("operations", "extra_tasks", "status"),
    [
        ("{at: 1s, scale: {web: 9}}", 7, "exceeded"),
        ("{at: 1s, scale: {web: 8}}", 6, "near"),
        (
            "{at: 1s, scale: {web: 8}}, {at: 2s, scale: {web: 2}}, {at: 3s, scale: {db: 7}}",
            6,
            "near",
        ),
        ("{at: 1s, scale: {web: 8}}, {at: 3s, update: {db: {replicas: 2}}}", 7, "exceeded"),
    ],
)
def test_operations_count_the_peak_number_of_tasks(
    operations: str, extra_tasks: int, status: str
) -> None:
    # At first, a gateway, two VIPs, two load balancers and three tasks use 8 addresses.
    text = """nodes: {m: {role: manager, count: 2}}
networks: {shop: {subnet: 10.9.0.0/28}}
services: {web: {replicas: 2, networks: [shop]}, db: {networks: [shop]}}
operations: [%s]
"""

    limit = find_limit(text % operations, "addresses.scale", "shop")

    assert usage(limit) == (8 + extra_tasks, 14, status)
    assert not limit.blocks_simulation


@pytest.mark.parametrize(
    ("fault", "status"),
    [
        ("crash: w-1", "exceeded"),
        ("crash: rack=a", "exceeded"),
        ("crash: w-1, for: 60s", "risk"),  # The replacements wait until the node returns.
        ("crash: w-1, for: 5s", None),  # The node returns before it is marked as down.
        ("crash: m-1", None),  # Without a manager, no task is replaced.
    ],
)
def test_tasks_of_a_failed_node_keep_their_addresses(fault: str, status: str | None) -> None:
    # A gateway, a VIP, two load balancers and 8 tasks use 12 addresses, and 4 tasks are replaced.
    text = """nodes: {m: {role: manager}, w: {labels: {rack: a}}}
networks: {shop: {subnet: 10.9.0.0/28}}
services: {web: {replicas: 8, networks: [shop]}}
faults: [{at: 1s, %s}]
"""

    limits = find_limits(text % fault, "addresses.lost")

    assert list(map(usage, limits)) == ([(16, 14, status)] if status else [])
    assert all(limit.fix.params["prefix_length"] == 27 for limit in limits)


def test_last_address_of_a_subnet_is_usable() -> None:
    assert usage(find_limit(FULL_SUBNET % 126, "addresses", "shop")) == (254, 254, "near")
    assert model_of(FULL_SUBNET % 126).tasks_without_address == ()


def test_one_address_too_many_exceeds_the_limit() -> None:
    limit = find_limit(FULL_SUBNET % 127, "addresses", "shop")

    assert usage(limit) == (255, 254, "exceeded")
    assert limit.blocks_simulation
    assert limit.fix.params == {"network": "shop", "prefix_length": 23}
    assert len(model_of(FULL_SUBNET % 127).tasks_without_address) == 1


def test_full_subnet_is_an_error_unless_the_scenario_tolerates_it() -> None:
    scenario = loads("netsim: 1\n" + FULL_SUBNET % 127)

    with pytest.raises(ModelError, match="SUBNET_FULL"):
        build_model(scenario)
    scenario.ignore_limits()
    assert len(build_model(scenario).tasks) == 126


def test_load_balancers_without_an_address_are_not_counted_as_containers() -> None:
    text = FULL_SUBNET.replace("role: manager, count: 126", "count: 299}, n: {role: manager")

    params = find_limit(text % 300, "addresses", "shop").detail.params

    assert (params["used"], params["vips"], params["load_balancers"]) == (602, 1, 300)
