"""The load at which the closed connections of containers use up a table of their node."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

import netsim
from netsim.core.messages import message
from netsim.network.limits.base import make_limit
from netsim.network.limits.nat_ports import NatClient, find_max_load_factor
from tests.importers.stack.helpers import write_services

#: The server closes first, so the client's own ports are free again at once.
PASSIVE_CLOSER = NatClient(per_s=1, port_count=1000, port_hold_s=0, nat_hold_s=100)


@pytest.mark.parametrize("size", [1500, 2000, 2999])
def test_clients_that_need_only_even_ports_never_fill_a_larger_table(size: int) -> None:
    assert find_max_load_factor({PASSIVE_CLOSER: 3}, size) == math.inf


def test_clients_that_need_only_even_ports_fill_a_smaller_table() -> None:
    # n random draws from 500 ports hit 500 (1 - exp(-n / 500)) different ones.
    draws = -500 * math.log(1 - 400 / 500)

    assert find_max_load_factor({PASSIVE_CLOSER: 3}, 3 * 400) == pytest.approx(draws / 100, 1e-5)


def test_clients_that_close_first_also_take_odd_ports() -> None:
    client = PASSIVE_CLOSER._replace(port_hold_s=60)

    assert find_max_load_factor({client: 3}, 2000) < math.inf


@pytest.mark.slow
def test_traefik_before_four_synchronous_servers_is_within_the_limits(tmp_path: Path) -> None:
    label = "traefik.http.services.web.loadbalancer.server.port=8000"
    file = write_services(
        tmp_path,
        "traefik: {image: 'traefik:v3.5', command: --providers.swarm, ports: ['80:80']}",
        f"web: {{image: shop, command: gunicorn shop, deploy: {{replicas: 4, labels: [{label}]}}}}",
    )

    report = netsim.check(file)

    assert (report.valid, report.exceeded) == (True, [])


def test_table_that_no_load_fills_has_no_usage() -> None:
    """Callers divide the load by the usage to bound the max load."""
    table = make_limit("conntrack", "node", 1000, 4000, (), message("limit.fix_conntrack"), None)

    assert table.usage == 0.25
    assert table.model_copy(update={"load_share": 0.0}).usage == 0
