"""Tests of call inference, validated against 21 stacks whose calls were labeled separately."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.importers.stack.call_graph import infer_calls
from tests.helpers import REPO_ROOT
from tests.importers.stack.helpers import (
    parse_services,
    read_services_with_files,
    read_stack,
    write_services,
)

DATA = REPO_ROOT / "tests" / "data" / "stack"


@pytest.mark.full
def test_inferred_calls_have_high_precision_and_recall() -> None:
    graphs = json.loads((DATA / "graphs.json").read_text())
    readings = json.loads((DATA / "readings.json").read_text())
    output = right = real = seen = 0
    for name, graph in graphs.items():
        stack = read_stack([str(DATA / "files" / name)], readings[name].get("variables", {}))
        actual = {(call.source, call.to) for call in infer_calls(stack)}
        confidence = {(source, to): how for source, to, how, _ in graph["calls"]}
        output += sum(confidence.get(call) != "guess" for call in actual)
        right += sum(confidence.get(call, "guess") != "guess" for call in actual)
        real += sum(how in ("written", "judged") for how in confidence.values())
        seen += sum(
            how in ("written", "judged") and call in actual for call, how in confidence.items()
        )
    assert right / output > 0.95
    assert seen / real > 0.85


def test_members_of_a_cluster_do_not_call_each_other_for_each_request(tmp_path: Path) -> None:
    member = "{image: 'elasticsearch:8.1.0', environment: {discovery.seed_hosts: 'es1,es2'}}"
    web = "{image: shop, environment: {SEARCH_URL: 'http://es1:9200'}}"
    (tmp_path / "stack.yml").write_text(f"services: {{web: {web}, es1: {member}, es2: {member}}}")

    calls = infer_calls(read_stack([str(tmp_path / "stack.yml")], {}))

    assert [(x.source, x.to) for x in calls if x.kind == "request"] == [("web", "es1")]


def test_addresses_in_mounted_config_files_become_calls(tmp_path: Path) -> None:
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf" / "site.conf").write_text(
        "# proxy_pass http://old;\nupstream shop { server shop:8080; }\n"
    )
    (tmp_path / "queue.yml").write_text("broker:\n  url: amqp://guest:secret@mq:5672\n")
    text = (
        "services:\n"
        "  front: {image: nginx, volumes: ['./conf:/etc/nginx/conf.d']}\n"
        "  shop: {image: a, configs: [queue]}\n"
        "  old: {image: b, command: --db.host data.internal --url http://stack_shop/}\n"
        "  mq: {image: 'rabbitmq:3'}\n"
        "  data: {image: c, networks: {default: {aliases: [data.internal]}}}\n"
        "configs: {queue: {file: ./queue.yml}}\n"
    )
    (tmp_path / "stack.yml").write_text(text)
    actual = {
        (c.source, c.to): c for c in infer_calls(read_stack([str(tmp_path / "stack.yml")], {}))
    }
    assert set(actual) == {("front", "shop"), ("shop", "mq"), ("old", "data"), ("old", "shop")}
    assert actual["front", "shop"].file.endswith("site.conf")
    assert actual["front", "shop"].line == 2
    assert actual["shop", "mq"].kind == "queue"
    assert "secret" not in actual["shop", "mq"].evidence


HOST_VARIABLES = "PGHOST PGHOSTADDR MYSQLHOST REDISHOST DBHOST APP_DBHOSTNAME dbserver STOREHOST"
OTHER_VARIABLES = "PGDATABASE PGUSER PGSERVICE RABBITMQ_VHOST GHOST LOCALHOST DBHOSTING"


@pytest.mark.slow
@pytest.mark.parametrize("key", [*HOST_VARIABLES.split(), *OTHER_VARIABLES.split()])
def test_host_variable_needs_no_separator(tmp_path: Path, key: str) -> None:
    path = tmp_path / "stack.yml"
    path.write_text(
        f"services: {{api: {{image: a, environment: [{key}=store]}}, store: {{image: b}}}}"
    )

    calls = [(c.source, c.to, c.confidence) for c in infer_calls(read_stack([str(path)], {}))]

    assert calls == [("api", "store", "explicit")] * (key in HOST_VARIABLES.split())


def test_dependency_that_runs_once_gets_no_calls(tmp_path: Path) -> None:
    file = write_services(
        tmp_path,
        "web: {image: a, ports: ['80:80'], depends_on: [billing, reports]}",
        "billing: {image: b}",
        "reports: {image: c, deploy: {restart_policy: {condition: none}}}",
    )

    calls = infer_calls(read_stack([str(file)], {}))

    assert [(each.source, each.to) for each in calls] == [("web", "billing")]


DB = "db: {image: postgres}"
#: With a second backend, a data store without a client could belong to either.
API = "api: {image: a}"
GRAFANA, PROMETHEUS = "grafana: {image: grafana/grafana}", "prom: {image: prom/prometheus}"
JOBS = "jobs: {image: a, command: celery -A shop worker}"


def list_callees(*services: str) -> str:
    """Return the services that the first one calls, in alphabetical order."""
    stack = parse_services(*services, rest="networks: {back: {}}")
    first = next(iter(stack.services))
    return " ".join(sorted(call.to for call in infer_calls(stack) if call.source == first))


def depend(image: str, names: str, settings: str = "") -> str:
    return f"first: {{image: {image}, depends_on: [{names}], {settings}}}"


@pytest.mark.parametrize(
    ("services", "callees"),
    [
        ([depend("a", "db, absent"), API, DB], "db"),
        (["web: {image: a, links: ['db:sql', absent]}", API, DB], "db"),
        ([depend("a", "api, db"), "api: {image: a, environment: {DB_HOST: db}}", DB], "api"),
        ([depend("a", "db", "environment: [DB_HOST=pg]"), API, DB, "pg: {image: postgres}"], "pg"),
        ([depend("a", "db", "environment: [A_HOST=kv]"), API, DB, "kv: {image: redis}"], "db kv"),
        ([depend("a", "api, db"), API, DB], "api db"),
        ([depend("a", "api"), "api: {image: a, environment: {URL: 'http://first'}}"], ""),
        ([depend("a", "api"), API, "web: {image: a, environment: {URL: 'http://api'}}"], ""),
        ([depend("a", "jobs, trace"), JOBS, "trace: {image: jaegertracing/jaeger}"], "trace"),
        ([depend("redis", "db"), DB], ""),
        ([depend("nginx", "api, db, jobs, prom"), API, DB, JOBS, PROMETHEUS], "api"),
        ([depend("nginx", "api, grafana"), API, GRAFANA], "api grafana"),
        ([depend("dockercloud/haproxy", "db"), DB], "db"),
        ([depend("prom/prometheus", "api, db"), API, DB], "api"),
        ([depend("grafana/grafana", "api, db, jobs"), API, DB, JOBS], "api db"),
        ([depend("adminer", "api"), API], ""),
    ],
)
def test_dependency_is_a_call_only_if_the_roles_fit(services: list[str], callees: str) -> None:
    assert list_callees(*services) == callees


@pytest.mark.parametrize(
    ("services", "callees"),
    [
        ([GRAFANA, PROMETHEUS, API], "prom"),
        ([GRAFANA, PROMETHEUS, "spare: {image: prom/prometheus}"], ""),
        ([GRAFANA, "prom: {image: prom/prometheus, networks: [back]}"], ""),
        ([PROMETHEUS, "a: {image: x/node-exporter}", "b: {image: x/cadvisor}", API], "a b"),
        (["blog: {image: wordpress}", API, DB], "db"),
        (["tunnel: {image: cloudflare/cloudflared}", API, "lb: {image: nginx}"], "lb"),
        (["tunnel: {image: cloudflare/cloudflared}", "lb: {image: nginx, networks: [back]}"], ""),
    ],
)
def test_known_image_calls_what_it_normally_does(services: list[str], callees: str) -> None:
    assert list_callees(*services) == callees


@pytest.mark.parametrize(
    ("stores", "callees"),
    [
        (["blog-bus: {image: kafka}", "shop-bus: {image: kafka}"], "shop-bus"),
        (["bus: {image: kafka, networks: [back]}"], ""),
        (["bus: {image: kafka, deploy: {replicas: 0}}"], ""),
        (["bus: {image: rabbitmq}"], ""),
    ],
)
def test_variable_named_after_a_product_calls_the_nearest_such_store(
    stores: list[str], callees: str
) -> None:
    assert list_callees("shop: {image: a, environment: {KAFKA_TOPIC: x}}", *stores) == callees


@pytest.mark.parametrize(
    ("other", "callees"),
    [
        ("frontend: {image: a}", "db"),
        ("telegram-bot: {image: a}", "db"),
        ("stats: {image: x/postgres-exporter, environment: {DB_HOST: db}}", "db"),
        ("billing: {image: a, networks: [back]}", "db"),
        ("billing: {image: a}", ""),
        ("jobs: {image: a, environment: {DB_HOST: db}}", ""),
    ],
)
def test_store_without_a_client_is_called_by_its_only_backend(other: str, callees: str) -> None:
    assert list_callees(API, DB, other) == callees


@pytest.mark.parametrize(
    ("flags", "callees"), [("", "copy main"), ("--replicaof main 6379", "main")]
)
def test_replica_without_a_client_gets_no_calls(flags: str, callees: str) -> None:
    web = "web: {image: a, environment: {REDIS_URL: 'redis://main'}}"
    copy = f"copy: {{image: valkey/valkey, command: valkey-server {flags}}}"

    assert list_callees(web, "main: {image: redis}", copy) == callees


def test_proxy_without_routes_calls_the_applications_that_nothing_else_exposes() -> None:
    callees = list_callees(
        depend("nginx", "grafana"),
        GRAFANA,
        API,
        "shop: {image: a, environment: {URL: 'http://api'}}",
        "public: {image: a, ports: ['81:80']}",
        "apart: {image: a, networks: [back]}",
        "stopped: {image: a, deploy: {replicas: 0}}",
        "telegram-bot: {image: a}",
        JOBS,
    )
    assert callees == "api grafana shop"


@pytest.mark.parametrize(
    ("script", "callees"),
    [("echo $$PEER > a.conf; serve", ""), ("echo $$PEER; serve $$PEER", "api")],
)
def test_address_that_a_script_only_writes_to_a_file_is_no_call(script: str, callees: str) -> None:
    web = f"web: {{image: a, environment: {{PEER: 'api:80'}}, command: [sh, -c, '{script}']}}"
    assert list_callees(web, API) == callees


def test_no_request_waits_for_a_queue_or_for_monitoring() -> None:
    stack = parse_services(
        "web: {image: a, environment: [DB_HOST=db, MQ_HOST=mq, A_HOST=trace, B_HOST=prom]}",
        "stats: {image: x/postgres-exporter, environment: {DB_HOST: db}}",
        "grafana: {image: grafana/grafana, environment: {DB_HOST: db}}",
        "mq: {image: rabbitmq}",
        "trace: {image: jaegertracing/jaeger}",
        DB,
        PROMETHEUS,
    )
    assert {f"{x.source} {x.to}": (x.kind, x.confidence) for x in infer_calls(stack)} == {
        "web db": ("request", "explicit"),
        "web mq": ("queue", "explicit"),
        "web trace": ("background", "explicit"),
        "web prom": ("background", "explicit"),
        "stats db": ("background", "explicit"),
        "grafana db": ("request", "explicit"),
        "grafana prom": ("background", "assumed"),
        "prom stats": ("background", "assumed"),
    }


def test_call_keeps_a_name_that_several_services_share() -> None:
    alias = "{image: a, networks: {default: {aliases: [api]}}}"
    stack = parse_services(
        "web: {image: a, command: --url=http://api}", f"a: {alias}", f"b: {alias}"
    )
    assert [(x.source, x.shared_name) for x in infer_calls(stack)] == [("web", "api")]


TO_A, TO_B = "A_URL=http://a\n", "# The other one\nexport B_URL=http://b\n"


@pytest.mark.parametrize(
    ("settings", "files", "callees"),
    [
        ("env_file: web.env", {"web.env.sample": TO_A, ".env.example": TO_B}, ["a"]),
        ("env_file: web.env", {"web.env": "", "web.env.sample": TO_A}, []),
        ("env_file: .env", {"env.dist": TO_A, ".env.prod.example": TO_B}, ["b"]),
        ("env_file: .env", {".env.example": "VITE_" + TO_A + TO_B}, ["b"]),
        ("env_file: .env, environment: [A_URL=none]", {".env.example": TO_A + TO_B}, ["b"]),
        ("environment: [A_URL]", {".env.example": TO_A + TO_B}, ["a"]),
        ("init: true", {"web/.env.example": TO_B}, ["b"]),
        ("env_file: .env, networks: [back]", {".env.example": TO_A}, []),
    ],
)
def test_template_stands_in_for_the_variables_that_are_missing(
    settings: str, files: dict[str, str], callees: list[str], tmp_path: Path
) -> None:
    services = (f"web: {{image: x, {settings}}}", "a: {image: x}", "b: {image: x}")
    calls = infer_calls(read_services_with_files(tmp_path, files, *services))
    assert [call.to for call in calls if call.source == "web"] == callees


@pytest.mark.parametrize(
    ("services", "callees"),
    [
        (["api: {image: a, environment: [A_HOST=pg]}", "pg: {image: postgres}", DB], "pg"),
        ([API, "db: {image: postgres, deploy: {replicas: 0}}"], ""),
        ([API, DB, "old: {image: a, environment: [DB_HOST=db], deploy: {replicas: 0}}"], "db"),
        ([API, DB, "migrate: {image: a, environment: [DB_HOST=db]}"], "db"),
        (["shop: {image: a, environment: [A_HOST=bus, KAFKA_TOPIC=x]}", "bus: {image: kafka}",
          "shop-bus: {image: kafka}"], "bus"),
        (["grafana: {image: grafana/grafana, environment: [A_HOST=db]}", DB, PROMETHEUS],
         "db prom"),
        (["tunnel: {image: cloudflare/cloudflared, command: --url http://api}", API,
          "lb: {image: nginx}"], "api"),
    ],
)  # fmt: skip
def test_call_is_inferred_only_where_no_lasting_client_names_one(
    services: list[str], callees: str
) -> None:
    assert list_callees(*services) == callees


def test_store_asks_other_stores_for_each_request_but_not_its_coordinator() -> None:
    stack = parse_services(
        "db: {image: mongo, environment: [A_HOST=etcd, B_HOST=kv]}",
        "etcd: {image: etcd}",
        "kv: {image: redis}",
    )
    assert {x.to: x.kind for x in infer_calls(stack)} == {"etcd": "background", "kv": "request"}


def test_first_address_of_a_service_gives_the_port_and_outranks_a_dependency() -> None:
    web = "web: {image: a, depends_on: [api], environment: [A_URL=api:81, B_URL=api:82]}"
    (call,) = infer_calls(parse_services(web, API))
    assert (call.confidence, call.evidence) == ("explicit", "A_URL: api:81")


def test_template_adds_no_call_to_a_proxy_or_back_to_a_caller(tmp_path: Path) -> None:
    files = {".env.example": "A_URL=http://a\nB_URL=http://b\nC_URL=http://lb\n"}
    stack = read_services_with_files(
        tmp_path,
        files,
        "web: {image: x, env_file: .env, ports: ['81:80']}",
        "console: {image: x, env_file: .env}",
        "a: {image: x, environment: [A_HOST=web]}",
        "b: {image: x}",
        "lb: {image: nginx}",
    )
    calls = [(x.source, x.to) for x in infer_calls(stack) if x.source in ("web", "console")]
    assert calls == [("web", "b")]
