"""Software presets are selected by name or image and fill in only omitted keys."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load, loads
from netsim.core.time_units import PS_PER_S
from netsim.scenario import Scenario
from netsim.scenario.programs import identify_program, merge_program_files
from netsim.scenario.schema.events import apply_service_update
from netsim.scenario.schema.software import list_presets
from netsim.scenario.software_presets import (
    UNLIMITED_DRAIN_TIMEOUT,
    apply_connection_limits,
    compute_preset_values,
)
from tests.scenario.helpers import (
    collect_problems,
    load_services,
)

TEXT = """
netsim: 1
nodes: {node: {role: manager, count: 2}}
networks: {net: {}}
services:
  proxy: {networks: [net], PROXY, calls: [{to: web}]}
  web: {networks: [net], work: {io_wait: 300ms}, WEB}
"""


def load_with(proxy: str = "mode: replicated", web: str = "mode: replicated") -> Scenario:
    """Load the scenario with additional keys in its two services."""
    return loads(TEXT.replace("PROXY", proxy).replace("WEB", web))


@pytest.mark.parametrize(
    "keys", ["software: nginx", "image: 'registry.example.org:5000/library/nginx:1.27-alpine'"]
)
def test_preset_is_selected_by_name_or_image(keys: str) -> None:
    proxy = load_with(keys).services["proxy"]

    (call,) = proxy.calls
    assert (call.connection.kind, call.timeout, proxy.work.backlog) == ("new", 60 * PS_PER_S, 511)


@pytest.mark.parametrize(
    ("keys", "timeout_s"),
    [
        ("software: nginx", 86_400),
        ("software: gunicorn, software_options: {graceful_timeout: 90}", 90),
        ("software: gunicorn, image: {shutdown_time: 2s}", 0),
    ],
)
def test_graceful_shutdown_waits_for_requests_up_to_its_limit(keys: str, timeout_s: int) -> None:
    assert load_with(keys).services["proxy"].image.drain_timeout == timeout_s * PS_PER_S


@pytest.mark.parametrize(
    ("image", "preset"),
    [
        ("mysql:8.4", "mariadb"),
        ("percona/percona-server:8.0", "mariadb"),
        ("bitnami/postgresql:16", "postgres"),
        ("timescale/timescaledb:latest-pg16", "postgres"),
        ("confluentinc/cp-kafka:7.7.0", "kafka"),
        ("httpd:2.4", "apache"),
        ("php:8.3-fpm-alpine", "php-fpm"),
        ("wordpress:6-php8.2-fpm", "php-fpm"),
        ("php:8.3-apache", "mod-php"),
        ("wordpress:6", "mod-php"),
        ("php:8.3-cli", ""),
        ("prom/node-exporter", "go"),
        ("python:3.13-slim", "python"),
        ("nginxinc/nginx-unprivileged", "nginx"),
        ("mysql@sha256:0123", "mariadb"),
    ],
)
def test_image_reference_selects_preset(image: str, preset: str) -> None:
    assert identify_program(image).name == preset


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name in list_presets() if "." in "".join(merge_program_files(name))]
)
def test_every_value_of_a_preset_is_valid_and_applied(name: str) -> None:
    scenario = load_with(f"software: {name}", "endpoint_mode: dnsrr")

    applied = {value.key for preset in scenario.applied_presets for value in preset.values}
    values = compute_preset_values(scenario, "proxy")
    if values.get("image.drain_timeout") == UNLIMITED_DRAIN_TIMEOUT:
        del values["image.drain_timeout"]  # It is shown as part of the shutdown time.
        applied.discard("image.drain_timeout")
    # The keys under `callers` apply to other services.
    assert applied == {key for key in values if not key.startswith("callers.")}


@pytest.mark.parametrize(
    ("keys", "workers", "threads"),
    [
        ("software: gunicorn, software_options: {workers: 4, threads: 2}", 8, 4),
        ("software: elasticsearch", 7, None),
        ("software: redis", 10_000, 1),
        ("image: 'node:26'", 10_000, 1),
    ],
)
def test_formula_gives_concurrency(keys: str, workers: int, threads: int | None) -> None:
    work = load_with(keys).services["proxy"].work

    assert (work.workers, work.threads) == (workers, threads)


def test_php_fpm_has_the_measured_backlog() -> None:
    assert load_with("software: php-fpm").services["proxy"].work.backlog == 4096


def test_explicit_keys_override_preset() -> None:
    services = load_with(
        "software: nginx, work: {backlog: 9}", "software: gunicorn, image: {shutdown_time: 1s}"
    ).services

    assert services["proxy"].work.backlog == 9
    assert services["web"].work.workers == 1
    assert services["web"].image.shutdown_time == PS_PER_S


@pytest.mark.parametrize(
    "keys", ["software: unknown, image: nginx", "image: my-nginx-fork", "mode: replicated"]
)
def test_no_preset_applies_without_known_name(keys: str) -> None:
    assert load_with(keys).applied_presets == ()


def test_traefik_discovers_tasks_and_has_no_response_timeout() -> None:
    (call,) = load_with("image: 'traefik:v3.7'").services["proxy"].calls

    assert (str(call.to), call.discovery) == ("tasks.web", 15 * PS_PER_S)
    assert (call.connect_timeout, call.timeout) == (30 * PS_PER_S, None)


@pytest.mark.parametrize(("mode", "target"), [("vip", "web"), ("dnsrr", "tasks.web")])
def test_backend_list_settings_apply_only_without_vip(mode: str, target: str) -> None:
    (call,) = load_with("software: nginx", f"endpoint_mode: {mode}").services["proxy"].calls

    assert str(call.to) == target
    assert (call.discovery is None) == (mode == "vip")
    assert (call.passive_check is None) == (mode == "vip")


@pytest.mark.parametrize(
    ("image", "network", "selection"),
    [
        ("node:20", "{}", "any"),
        ("node:20", "{ipv6: true}", "nearest"),
        ("node:20-alpine", "{ipv6: true}", "any"),
    ],
)
def test_only_glibc_with_ipv6_prefers_nearest(image: str, network: str, selection: str) -> None:
    text = TEXT.replace("PROXY", f"image: '{image}'").replace("WEB", "endpoint_mode: dnsrr")

    (call,) = loads(text, overrides={"networks.net": network}).services["proxy"].calls

    assert call.dns.address_selection == selection


def test_unknown_preset_suggests_closest() -> None:
    (problem,) = collect_problems(TEXT.replace("PROXY", "software: ngnix").replace(", WEB", ""))

    assert "nginx" in str(problem.help)


@pytest.mark.parametrize("software", ["unknown", "gunicorn"])
def test_update_to_a_new_tag_keeps_the_size_and_times_of_the_image(software: str) -> None:
    old = "{name: one, size: 5MB, startup_time: 6s, shutdown_time: 2s, fails_after: 1s}"
    text = TEXT.replace("PROXY, ", "").replace("WEB", f"software: {software}, image: {old}")
    scenario = loads(text + "operations: [{at: 1s, update: {web: {image: two}}}]")

    update = scenario.operations[0].update or {}
    image = apply_service_update(scenario.services["web"], update["web"]).image

    assert (image.name, image.size, image.fails_after) == ("two", 5_000_000, None)
    assert (image.startup_time, image.shutdown_time) == (6 * PS_PER_S, 2 * PS_PER_S)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threads", "overrides", "is_reused"),
    [(1, {}, False), (4, {}, True), (1, {"services.edge.calls[0].connection": "{pool: 5}"}, True)],
)
def test_proxy_keepalive_cannot_keep_connections_that_the_server_closes(
    tmp_path: Path, threads: int, overrides: dict[str, str], *, is_reused: bool
) -> None:
    (tmp_path / "site.conf").write_text("""
upstream app { server app:8000; keepalive 16; }
server { location / {
  proxy_pass http://app; proxy_http_version 1.1; proxy_set_header Connection "";
} }
""")
    (tmp_path / "stack.yml").write_text(f"""
services:
  edge:
    image: nginx:1.27
    ports: ["80:80"]
    configs: [{{source: site, target: /etc/nginx/conf.d/default.conf}}]
  app: {{image: shop, command: "gunicorn --threads {threads} -b :8000 shop.wsgi"}}
configs: {{site: {{file: ./site.conf}}}}
""")

    (call,) = load(tmp_path / "stack.yml", overrides).services["edge"].calls

    assert (call.connection.kind != "new") == is_reused


def test_worker_count_can_follow_the_cores() -> None:
    scenario = load_services("web: {software: gunicorn, software_options: {workers: 2*auto+3}}")

    assert scenario.services["web"].work.workers == 2 * 4 + 3


@pytest.mark.parametrize(
    ("keys", "timeout_s"), [(", timeout: 90s", 30), (", timeout: 20s", 20), ("", 30)]
)
def test_server_that_ends_slow_requests_caps_the_timeout_of_its_clients(
    keys: str, timeout_s: int
) -> None:
    """Gunicorn replaces a worker after 30 s."""
    web = "web: {software: gunicorn, work: {io_wait: 40s}}"

    assert load_services(web, load=f"rate: 1/m{keys}").load["users"].timeout == timeout_s * PS_PER_S


@pytest.mark.parametrize(
    ("old", "expected"),
    [
        ("{shutdown_time: never}", {"shutdown_time": None}),
        ("{shutdown_time: 0s, stop_exit_code: 143}", {"shutdown_time": 0, "stop_exit_code": 143}),
        ("{shutdown_time: 2s, drain_timeout: 7s}", {"drain_timeout": 7 * PS_PER_S}),
        ("{}", {"drain_timeout": 30 * PS_PER_S}),
    ],
)
def test_image_of_an_update_stops_like_the_old_one(old: str, expected: dict[str, object]) -> None:
    scenario = load_services(
        f"web: {{software: gunicorn, image: {old}}}",
        rest="operations: [{at: 1s, update: {web: {image: {name: 'a:2'}}}}]",
    )

    image = apply_service_update(
        scenario.services["web"], scenario.operations[0].update["web"]
    ).image

    assert {key: getattr(image, key) for key in expected} == expected


def test_update_keeps_the_work_and_resources_that_it_does_not_name() -> None:
    old = "web: {work: {workers: 3, backlog: 5}, resources: {limits: {cpus: 2, memory: 1GiB}}}"
    update = {"work": {"workers": 7}, "resources": {"limits": {"cpus": 3}}, "force": True}

    web = apply_service_update(load_services(old).services["web"], update)

    limits = web.resources.limits
    assert (web.work.workers, web.work.backlog, limits.cpus, limits.memory) == (7, 5, 3, 2**30)


def test_connection_limit_of_a_database_applies_once_the_pools_are_given() -> None:
    db = "db: {software: postgres}"
    assumed = load_services("web: {calls: [{to: db}]}", db)
    given = load_services("web: {calls: [{to: db, connection: {pool: 5}}]}", db)
    changed = assumed.model_copy(
        update={"services": assumed.services | {"web": given.services["web"]}}
    )

    limit = given.services["db"].work.connections
    assert limit != assumed.services["db"].work.connections
    assert apply_connection_limits(changed).services["db"].work.connections == limit


def test_presets_report_only_the_values_that_the_scenario_leaves_to_them() -> None:
    scenario = load_services(
        "web: {}",
        "a: {}",
        "b: {}",
        "worker: {software: celery, consume: jobs}",
        rest="queues: {jobs: {at: a, prefetch: 3}}\n"
        "replica_sets: {db: {members: [a, b], software: mongodb, failover: 3s}}",
    )

    shown = {x.endpoint: {each.key for each in x.values} for x in scenario.applied_presets}

    assert shown["worker"] & {"queue.ack", "queue.prefetch"} == {"queue.ack"}
    assert shown["db"] & {"failover", "switchover"} == {"switchover"}
