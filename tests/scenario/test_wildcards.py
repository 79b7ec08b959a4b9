"""A `*` in the path of an override stands for each entry or item that exists."""

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.problems import ScenarioError

TEXT = """netsim: 1
nodes: {manager: {role: manager}, app: {count: 2, nic: {rate: 1Gbit}}}
services:
  shop_web: {calls: [{to: shop_db, retries: 2}, {to: cache}]}
  shop_db: {}
  cache: {}
"""


def test_star_sets_the_key_of_every_entry_and_keeps_the_others():
    nodes = loads(TEXT, overrides={"nodes.*.nic.mtu": 9000}).nodes

    assert [each.nic.mtu for each in nodes.values()] == [9000, 9000]
    assert nodes["app"].nic.rate == 10**9


def test_star_matches_a_part_of_a_name_and_a_later_option_wins():
    overrides = {"services.shop_*.replicas": 3, "services.shop_db.replicas": 2}

    services = loads(TEXT, overrides=overrides).services

    assert [each.replicas for each in services.values()] == [3, 2, 1]


@pytest.mark.parametrize("items", ["[*]", ".*"])
def test_entries_without_the_list_are_left_out(items):
    services = loads(TEXT, overrides={f"services.*.calls{items}.timeout": "1s"}).services

    assert [each.timeout for each in services["shop_web"].calls] == [10**12] * 2
    assert not services["cache"].calls


def test_null_removes_every_item():
    assert not loads(TEXT, overrides={"services.*.calls[*]": None}).services["shop_web"].calls


@pytest.mark.parametrize(
    ("path", "code"),
    [
        ("services.blog_*.replicas", "BAD_PATH"),
        ("containers.*.node", "BAD_PATH"),
        ("services.*.ports[*].mode", "BAD_PATH"),
        ("nodes.*.nic.mut", "UNKNOWN_KEY"),
        ("services.*.calls[*].retries.count", "BAD_PATH"),  # One call has the short form.
    ],
)
def test_it_is_an_error_if_nothing_matches_or_a_match_cannot_be_set(path, code):
    with pytest.raises(ScenarioError) as error:
        loads(TEXT, overrides={path: 1})

    assert [(each.code, each.path) for each in error.value.problems] == [(code, path)]
