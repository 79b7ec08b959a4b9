"""A guess that can decide the verdict is named, or prevents a pass."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.answer.defaults.signs import find_calls_to_lost_caches
from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.results.findings import collect_findings
from netsim.scenario.overrides import Overrides
from netsim.scenario.unknowns import list_missing_options
from tests.importers.stack.helpers import (
    constrain,
    list_edges,
    list_entry_points,
    write_services,
)

WEB = "web: {image: example/shop, ports: ['80:8000'], %s}"
STORES = "db: {image: postgres}", "cache: {image: redis}"
SHOP = WEB % "environment: {DATABASE_URL: 'postgres://db', REDIS_URL: 'redis://cache'}"
GUNICORN = 'FROM python:3.12\nCMD ["gunicorn", "shop:app", "-b", ":8000"]\n'


def list_obstacles(file, values=None):
    """Return the messages of the findings that keep a file from passing at a given load."""
    scenario = load(file, Overrides(values or {}, load_rps=10))
    findings = collect_findings(build_model(scenario, audit=True))
    return [each.detail.code for each in findings if each.verdict_effect != "none"]


@pytest.mark.parametrize(
    ("variable", "values", "obstacles"),
    [
        ('WEB_CONCURRENCY="1"', {}, ["imported.unknown_workers"]),
        ('WEB_CONCURRENCY="1"', {"services.web.software_options.workers": 1}, []),
        ('WEB_CONCURRENCY="1"', {"services.web.work.workers": 1}, []),
        ("WEB_CONCURRENCY=1", {}, []),
        ("GUNICORN_CMD_ARGS=--max-requests=many", {}, []),
    ],
)
def test_unreadable_worker_count_prevents_a_pass(variable, values, obstacles, tmp_path):
    (tmp_path / "web.env").write_text(variable)
    file = write_services(tmp_path, WEB % "command: gunicorn app -b :8000, env_file: web.env")

    assert list_obstacles(file, values) == obstacles


@pytest.mark.parametrize(
    ("folders", "dockerfile", "obstacles"),
    [
        ([".git", "admin", "backend"], GUNICORN, ["imported.unread_workers"]),
        (["backend"], GUNICORN, ["imported.unread_workers"]),
        ([".git", "backend"], GUNICORN, []),
        ([".git", "admin", "backend"], 'FROM debian\nCMD ["/server"]\n', []),
    ],
)
def test_unconfirmed_dockerfile_counts_if_it_limits_workers(
    folders, dockerfile, obstacles, tmp_path
):
    for name in folders:
        (tmp_path / name).mkdir()
        (tmp_path / name / ("HEAD" if name == ".git" else "Dockerfile")).write_text(dockerfile)

    assert list_obstacles(write_services(tmp_path, WEB % "")) == obstacles


@pytest.mark.parametrize(
    ("name", "obstacles"), [("batch", ["imported.idle_cpu_time"]), ("web", [])]
)
def test_cpu_time_without_requests_prevents_a_pass(name, obstacles, tmp_path):
    file = write_services(tmp_path, WEB % "", "batch: {image: example/batch}")

    assert list_obstacles(file, {f"services.{name}.work.cpu": "5ms"}) == obstacles


@pytest.mark.parametrize(
    ("variable", "is_new"),
    [
        ("RECS_ADDR: 'dns:///recs:50051'", True),
        ("RECS_ADDR: 'dns:tasks.recs:50051'", True),
        ("FRAUD_URL: 'https://api.fraud.example/score'", True),
        ("LOG_LEVEL: debug", False),
    ],
)
def test_new_call_makes_an_import_stale(variable, is_new, tmp_path):
    def write(more):
        web = WEB % f"environment: {{PAY_URL: 'https://api.pay.example', {more}}}"
        return write_services(tmp_path, web, "recs: {image: example/recs}")

    file = tmp_path / "swarm.yaml"
    file.write_text(netsim.import_stack(write("")).to_yaml(str(tmp_path))[0])
    write(variable)

    assert list_obstacles(file) == ["scenario.missing_call"] * is_new


@pytest.mark.parametrize(
    ("name", "variable", "needs"),
    [
        ("config-server", "SPRING_CONFIG_IMPORT: 'configserver:http://%s:8888'", "exit"),
        ("settings", "SPRING_CLOUD_CONFIG_URI: 'http://%s:8888'", "exit"),
        ("config", "SPRING_CONFIG_IMPORT: 'optional:configserver:http://%s:8888'", None),
        ("names", "EUREKA_CLIENT_SERVICEURL_DEFAULTZONE: 'http://%s:8888/eureka'", "wait"),
    ],
)
def test_configuration_server_is_needed_only_at_the_start(name, variable, needs, tmp_path):
    server = f"{name}: {{image: example/server, ports: ['8888:8888']}}"
    scenario = load(write_services(tmp_path, WEB % f"environment: {{{variable % name}}}", server))

    image = scenario.services["web"].image
    assert (list_edges(scenario), list_entry_points(scenario)) == (set(), {"web"})
    assert (image.needs and image.if_unavailable) == (needs or ())


def test_site_without_a_name_keeps_its_routes(tmp_path):
    (tmp_path / "Caddyfile").write_text("{$SITE} {\n reverse_proxy /api/* orders:8000\n}\n")
    front = "front: {image: caddy, ports: ['80:80'], environment: {SITE: ''}, volumes: [%s]}"
    mount = "'./Caddyfile:/etc/caddy/Caddyfile'"

    scenario = load(write_services(tmp_path, front % mount, "orders: {image: example/orders}"))

    assert list_edges(scenario) == {("front", "orders")}


def test_pgpool_calls_its_backends(tmp_path):
    pool = "pool: {image: bitnami/pgpool, environment: {PGPOOL_BACKEND_NODES: '0:db:5432'}}"
    web = WEB % "environment: {DB_HOST: pool}"

    assert ("pool", "db") in list_edges(load(write_services(tmp_path, web, pool, STORES[0])))


def test_stack_fits_on_the_suggested_nodes(tmp_path):
    rule = constrain("node.role == worker", deploy="replicas: 3")
    file = write_services(tmp_path, WEB % rule.replace("{con", "{max_replicas_per_node: 1, con"))
    _, nodes, *_ = list_missing_options(load(file))

    assert len(build_model(load(file, Overrides(nodes=nodes))).services["web"]) == 3


@pytest.mark.parametrize(
    ("values", "bounds"),
    [
        ({}, [("1", "1")]),
        ({"services.db.work.cpu": "3ms"}, [("1", "30")]),
        ({"services.db.work.cpu": "3ms", "services.web.calls[0].count": 1}, []),
    ],
)
def test_number_of_calls_varies_once_their_cpu_time_is_given(values, bounds, tmp_path):
    scenario = load(write_services(tmp_path, SHOP, *STORES), values)

    path = ("services", "web", "calls", 0, "count")
    assert [(each.low, each.high) for each in scenario.assumptions if each.path == path] == bounds


@pytest.mark.slow
def test_pass_names_the_rate_at_which_the_database_is_full(tmp_path):
    values = {"services.web.work.cpu": "2ms", "services.db.work.cpu": "10ms", "duration": "5s"}
    file = write_services(tmp_path, SHOP, *STORES)

    result = netsim.run(load(file, Overrides(values, load_rps=20, nodes="3x4")), effort="verdict")

    (condition,) = result.summary.conditions
    # Four CPUs serve 400 calls of 10 ms, less the network's share and a task of web.
    assert condition.params["service"] == "db"
    assert 380 < condition.params["limit"] < 400


@pytest.mark.parametrize(
    ("lost", "values", "subjects"),
    [
        ("cache", {}, ["cache"]),
        ("db", {}, []),
        ("cache", {"services.web.calls[1].optional": False}, []),
    ],
)
def test_loss_of_a_cache_names_the_guess_that_requests_fail(lost, values, subjects, tmp_path):
    model = build_model(load(write_services(tmp_path, SHOP, *STORES), values))

    assert [each.subject for each in find_calls_to_lost_caches(model, [lost])] == subjects
