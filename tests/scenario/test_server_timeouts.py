"""A server that ends its slow requests acts as a timeout of its callers."""

from __future__ import annotations

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.scenario.server_timeouts import find_ending_server
from tests.scenario.helpers import load_services


@pytest.mark.parametrize(
    ("wait_s", "given_s", "timeout_s", "is_ended"),
    [(40, 50, 30, True), (40, 7, 7, False), (29, 50, 50, False)],
)
def test_gunicorn_ends_a_request_after_30_s_unless_its_client_gives_up_first(
    wait_s: int, given_s: int, timeout_s: int, *, is_ended: bool
) -> None:
    scenario = load_services(
        f"web: {{software: gunicorn, work: {{cpu: 0s, io_wait: {wait_s}s}}}}",
        load=f"rate: 2/s, timeout: {given_s}s",
    )
    users = scenario.load["users"]

    found = [each.detail.params for each in scenario.findings if each.code == "server-timeout"]

    assert users.timeout / PS_PER_S == timeout_s
    assert bool(find_ending_server(scenario, ("load", "users"))) == is_ended
    assert [(x["timeout_s"], x["request_s"]) for x in found] == [(30, 40)] * (wait_s > 30)
