"""A proxy forwards as many bytes as its clients get."""

from __future__ import annotations

from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.proxy_sizes import list_original_sizes
from tests.scenario.helpers import load_services


def test_forwarded_size_is_the_mean_of_the_requests_that_reach_a_backend() -> None:
    """Of the 20 req/s of 1 kB, 20 * 50% * 40% = 4 req/s reach `app`, and so do 2 req/s of 4 kB."""
    scenario = load_services(
        "edge: {software: nginx, routes: {/a: {share: 50%, calls: [{to: auth}, {to: inner}]}, "
        "/b: {calls: [{to: app, wait: false}]}, /c: {calls: []}}}",
        "inner: {software: nginx, ports: ['81:80'], routes: {/a: {share: 40%, calls: [{to: app}]}, "
        "/b: {calls: []}}}",
        "auth: {}",
        "app: {}",
        load="rate: 20/s, response_size: 1kB",
        rest="  direct: {from: outside, to: 'inner:81/a', rate: 2/s, response_size: 4kB}",
    )

    calls = iter_endpoint_calls(scenario)
    sizes = {path: x.response_size.mean for path, _, x in calls if x.response_size.is_forwarded}

    outer = ("services", "edge", "routes", "/a", "calls", 1)
    inner = ("services", "inner", "routes", "/a", "calls", 0)
    assert sizes == {outer: 1000, inner: 2000}
    assert [x.mean for x in list_original_sizes(scenario, outer, "response_size")] == [1000]
    assert [x.mean for x in list_original_sizes(scenario, inner, "response_size")] == [1000, 4000]


def test_share_of_a_call_weighs_the_size_that_it_forwards() -> None:
    """Of the 20 req/s of 1 kB, 4 req/s reach `app`, and so do 2 req/s of 4 kB."""
    scenario = load_services(
        "edge: {software: nginx, calls: [{to: inner, share: 20%}, {to: site, share: 80%}]}",
        "inner: {software: nginx, ports: ['81:80'], calls: [{to: app}]}",
        "site: {}",
        "app: {}",
        load="rate: 20/s, response_size: 1kB",
        rest="  direct: {from: outside, to: 'inner:81', rate: 2/s, response_size: 4kB}",
    )

    assert scenario.services["inner"].calls[0].response_size.mean == 2000
