"""The host names in settings, and the services that they mean."""

from __future__ import annotations

import pytest

from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.several_stacks import combine_stacks
from tests.importers.stack.helpers import parse_services


@pytest.mark.parametrize(
    ("key", "text", "addresses"),
    [
        ("A", "amqp://user:pw@mq:5672/shop", {("mq", 5672)}),
        ("A", "mongodb://one,two/shop", {("one", None), ("two", None)}),
        ("A", "user:pw@tcp(db)/shop", {("db", None)}),
        ("A", "user:pw@db/shop", {("db", None)}),
        ("A", "scott/tiger@db:1521/shop", {("db", 1521)}),
        ("MAIL_FROM", "noreply@web", set()),
        ("A", "Server=db;Database=shop", {("db", None)}),
        ("A", "cache:6379", {("cache", 6379)}),
        ("A", "1:one 2:two", {("one", None), ("two", None)}),
        ("KAFKA_BROKERS", "'one:9092, two'", {("one", 9092), ("two", None)}),
        ("", "until nc -z db 5432; do sleep 1; done", {("db", 5432)}),
        ("", "psql -h db", {("db", None)}),
        ("DB_NAME", "db", set()),
        ("NO_PROXY", "db", set()),
        ("VIRTUAL_HOST", "db", set()),
    ],
)
def test_address_is_found_in_each_notation(key: str, text: str, addresses: set) -> None:
    assert set(find_hosts_and_ports_in_setting(text, key)) == addresses


def test_bare_name_is_an_address_if_its_variable_says_so() -> None:
    keys = (
        "DB_HOST DB_HOSTS DB_HOSTNAME DB_HOST_NAME DB_HOST_2 db.server DB_ADDR DB_ADDRESS DB_URL "
        "DB_URI DB_ENDPOINT BROKER ES_NODES BACKEND UPSTREAM TARGET PEERS SEEDS DB_MASTER "
        "DB_PRIMARY LEADER DSN ZK_CONNECT DISCOVERY BOOTSTRAP GATEWAY PROXY DB_SERVICE dbHost"
    )
    assert [key for key in keys.split() if not any(find_hosts_and_ports_in_setting("x", key))] == []


def test_service_is_found_by_each_of_its_names() -> None:
    stack = parse_services(
        "web: {image: a}",
        "db: {image: a, hostname: sql, container_name: box, networks: {default: {aliases: [pg]}}}",
    )
    hosts = ["db", "DB.", "tasks.db", "shop_db", "sql", "pg", "box", "shopdb"]
    assert [HostResolver(stack).list_services("web", x) for x in hosts] == [["db"]] * 6 + [[]] * 2


def test_short_name_means_the_own_stack_first_and_another_only_on_a_common_network() -> None:
    rest = "networks: {public: {external: true}}"
    services = ("web: {image: a, networks: [public]}", "db: {image: a, networks: [public]}")
    blog = parse_services(*services, "cache: {image: a}", rest=rest)
    resolver = HostResolver(
        combine_stacks({"blog": blog, "shop": parse_services(*services, rest=rest)})
    )
    assert resolver.list_services("shop_web", "db") == ["shop_db", "blog_db"]
    assert resolver.list_services("shop_web", "cache") == []
    assert resolver.list_services("shop_web", "blog_cache") == ["blog_cache"]
    assert resolver.list_services("blog_web", "cache") == ["blog_cache"]
