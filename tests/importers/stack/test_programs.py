"""Tests of recognizing a service's program and reading its options."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.importers.live.service_specs import parse_services_response
from netsim.importers.stack.container_facts import iter_container_guesses, list_container_facts
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.programs import identify_service, read_service_options
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS as MANY
from tests.importers.stack.helpers import parse_services, read_services_with_files

#: A service's settings, then the requests in progress and the CPUs that they imply on 4-core nodes.
CONCURRENCY_CASES = [
    ("command: gunicorn app:wsgi", 1, None),
    ("command: gunicorn app:wsgi --bind 0.0.0.0:8000 --workers 3", 3, None),
    ("command: [python3, -m, gunicorn, --workers=3, 'app:wsgi']", 3, None),
    ("entrypoint: /venv/bin/gunicorn, command: -w3 app:wsgi", 3, None),
    ("command: gunicorn app:wsgi, environment: {WEB_CONCURRENCY: 3}", 3, None),
    ("command: gunicorn -w 2 app:wsgi, environment: {WEB_CONCURRENCY: 3}", 2, None),
    ("environment: {GUNICORN_CMD_ARGS: '--workers=3 --threads 4'}", 12, 3),
    (
        "command: sh -c 'npm run build && exec gunicorn -w $$N app 2>&1', environment: {N: 3}",
        3,
        None,
    ),
    ("command: gunicorn -w 3 -k uvicorn.workers.UvicornWorker app", MANY, 3),
    ("command: gunicorn -w 2 --worker-class=gevent --worker-connections 50 app", 100, 2),
    ("command: uvicorn app:asgi", MANY, 1),
    ("command: uvicorn app:asgi --workers 3", MANY, 3),
    ("command: uvicorn app:asgi, environment: {WEB_CONCURRENCY: 3}", MANY, 3),
    ("image: 'python:3.13', environment: {UVICORN_WORKERS: 3}", MANY, 3),
    ("command: hypercorn app --workers 3", MANY, 3),
    ("command: hypercorn app --workers=3", MANY, 3),
    ("command: hypercorn -w 3 app, environment: {WEB_CONCURRENCY: 2}", MANY, 3),
    ("command: waitress-serve --threads=8 app:wsgi", 8, 1),
    ("image: 'node:22'", MANY, 1),
    ("command: node server.js", MANY, 1),
    ("command: npm start", MANY, 1),
    ("command: pm2-runtime start app.js --instances 3", MANY, 3),
    ("image: 'node:22', command: npx pm2-runtime -i 3 app.js", MANY, 3),
    ("command: pm2-runtime -i max app.js", MANY, 4),
    ("image: 'wordpress:6-fpm'", 5, None),
    ("image: 'wordpress:6'", 150, None),
    ("image: 'php:8.4-fpm', environment: {PHP_FPM_PM_MAX_CHILDREN: 3}", 3, None),
    ("command: php-fpm8.4 -F, environment: {PHP_MAX_CHILDREN: 3}", 3, None),
    ("command: bundle exec puma --workers 3 --threads 2:4", 12, 3),
    ("command: bundle exec puma -w 3 -t 4", 12, 3),
    ("command: bin/rails server, environment: {WEB_CONCURRENCY: 3, RAILS_MAX_THREADS: 4}", 12, 3),
    ("command: puma", 5, 1),
    ("command: java -jar app.jar --server.tomcat.threads.max=3", 3, None),
    ("environment: {JAVA_TOOL_OPTIONS: '-Xmx1g -Dserver.tomcat.threads.max=3'}", 3, None),
    ("command: java -jar app.jar, environment: {SERVER_TOMCAT_THREADS_MAX: 3}", 3, None),
    ("image: 'tomcat:10', environment: {JAVA_OPTS: -Xmx1g}", 200, None),
    ("environment: {GOMAXPROCS: 3}", MANY, 3),
    ("image: traefik, environment: {GOMAXPROCS: 2}", 100_000, 2),
    ("image: nginx, command: [nginx, -g, 'daemon off; worker_processes 2;']", MANY, 2),
    ("image: 'redis:8'", MANY, 1),
    ("image: postgres, environment: {WEB_CONCURRENCY: 3, GOMAXPROCS: 1}", MANY, None),
    ("environment: {WEB_CONCURRENCY: 3}", MANY, 3),
    ("command: celery -A app worker --concurrency=3", 3, None),
    ("command: celery -A app worker -c 30 -P gevent", 30, 1),
    ("command: celery -A app worker, environment: {CELERY_WORKER_CONCURRENCY: 3}", 3, None),
    ("command: celery -A app worker", 4, None),
    ("command: bundle exec sidekiq -c 20", 20, 1),
    ("x-netsim: {software: gunicorn, software_options: {workers: 3}}", 3, None),
    ("command: sh -c 'node migrate.js && ./server'", MANY, None),
]
TRAEFIK_STACK = """\
services:
  traefik:
    image: traefik:v3.1
    ports: ["80:80"]
    networks: [public]
    command: [COMMAND]
    deploy: {labels: [traefik.http.middlewares.again.retry.attempts=3]}
  web:
    image: example/app:1
    networks: [public, backend]
    deploy:
      replicas: 3
      labels: [traefik.http.routers.web.rule=Path(`/`), LABELS]
networks: {public: {name: public}, backend: {}}
"""


def write_service(folder: Path, settings: str) -> Path:
    image = "" if "image:" in settings else "image: example/app, "
    (folder / "stack.yml").write_text(
        f"services:\n  web: {{{image}ports: ['80:80'], {settings}}}\n"
    )
    return folder / "stack.yml"


def load_traefik(folder: Path, command: str = "--ping", labels: str = "a=b") -> Scenario:
    text = TRAEFIK_STACK.replace("COMMAND", command).replace("LABELS", labels)
    (folder / "stack.yml").write_text(text)
    return netsim.load(folder / "stack.yml")


@pytest.mark.full
@pytest.mark.parametrize(("settings", "workers", "threads"), CONCURRENCY_CASES)
def test_concurrency_follows_command_and_environment(
    settings: str, workers: int, threads: int | None, tmp_path: Path
) -> None:
    work = netsim.load(write_service(tmp_path, settings)).services["web"].work

    assert (work.workers, work.threads) == (workers, threads)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "connections"),
    [
        ("image: postgres", 100),
        ("image: postgres, command: postgres -c max_connections=500", 500),
        ("image: postgres, command: [--max-connections=500]", 500),
        ("image: postgres, command: postgres -N 500", 500),
        ("image: bitnami/postgresql, environment: {POSTGRESQL_MAX_CONNECTIONS: 500}", 500),
        ("image: mariadb, command: --max-connections=500", 500),
        ("image: mysql, command: mysqld --max_connections 500", 500),
        ("image: bitnami/mariadb, environment: {MARIADB_EXTRA_FLAGS: --max-connections=500}", 500),
        ("image: redis, command: redis-server --maxclients 500", 500),
        ("image: redis/redis-stack, environment: {REDIS_ARGS: --maxclients 500}", 500),
    ],
)
def test_connection_limit_follows_command_and_environment(
    settings: str, connections: int, tmp_path: Path
) -> None:
    scenario = netsim.load(write_service(tmp_path, settings))

    assert scenario.services["web"].work.connections == connections


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("settings", "name", "text", "key", "value"),
    [
        ("image: 'php:fpm'", "www.conf", ";pm.max_children = 9\npm.max_children = 3", "workers", 3),
        ("command: gunicorn -c g.py app", "gunicorn.py", "workers = 3 #workers=9", "workers", 3),
        ("command: pm2-runtime pm2.json", "pm2.json", '{"instances": 3, "a": 1}', "threads", 3),
        ("image: postgres", "postgresql.conf", "max_connections = 30", "connections", 30),
        ("image: redis", "redis.conf", "maxclients 30", "connections", 30),
        ("image: tomcat", "server.xml", '<Connector maxThreads="3" />', "workers", 3),
        ("image: nginx", "a.conf", "worker_processes 2;\nevents { worker_connections 64; }",
         "connections", 64),
    ],
)  # fmt: skip
def test_option_is_read_from_mounted_file(
    settings: str, name: str, text: str, key: str, value: int, tmp_path: Path
) -> None:
    (tmp_path / name).write_text(text)
    scenario = netsim.load(write_service(tmp_path, f"{settings}, volumes: ['./{name}:/{name}']"))

    assert getattr(scenario.services["web"].work, key) == value


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    ["gunicorn -c gunicorn.conf.py app", "sh -c 'gunicorn -w $$((2*N+1)) app'", "pm2 start a.json"],
)
def test_unreadable_option_sets_no_limit_and_is_listed(command: str, tmp_path: Path) -> None:
    scenario = netsim.load(write_service(tmp_path, f"command: {command}"))

    work = scenario.services["web"].work
    assert (work.workers, work.threads) == (MANY, None)
    assert [entry.code for entry in scenario.not_modeled] == ["runtime-setting"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "workers"),
    [
        ({"software": "gunicorn"}, 3),
        ({"software_options.workers": 5}, 5),
        ({"software": "go"}, MANY),
    ],
)
def test_scenario_overrides_recognized_program(
    overrides: dict[str, object], workers: int, tmp_path: Path
) -> None:
    stack = write_service(tmp_path, "command: gunicorn app --workers 3")

    scenario = netsim.load(stack, {f"services.web.{key}": v for key, v in overrides.items()})

    assert scenario.services["web"].work.workers == workers


@pytest.mark.parametrize(
    ("option", "code"), [("children: 3", "UNKNOWN_KEY"), ("workers: 0", "BAD_VALUE")]
)
def test_wrong_option_is_rejected(option: str, code: str, tmp_path: Path) -> None:
    stack = write_service(tmp_path, "command: gunicorn app")

    with pytest.raises(ScenarioError) as raised:
        netsim.load(stack, {"services.web.software_options": f"{{{option}}}"})

    assert [problem.code for problem in raised.value.problems] == [code]


@pytest.mark.parametrize(
    ("name", "settings", "role", "is_singleton"),
    [
        ("a", "command: celery -A config beat", "worker", True),
        ("a", "command: celery -A config worker -B", "worker", True),
        ("a", "command: php artisan schedule:work", "worker", True),
        ("redis-jobs", "command: celery -A config worker", "worker", False),
        ("a", "command: python manage.py rqworker", "worker", False),
        ("mail_worker", "command: node mail.js", "worker", False),
        ("job-api", "command: gunicorn app", "app", False),
        ("cache-api", "command: gunicorn app", "app", False),
        ("a", "command: redis-server", "cache", False),
        ("a", "command: ./wait-for postgres ./serve", "app", False),
    ],
)
def test_command_and_name_give_role(
    name: str, settings: str, role: str, *, is_singleton: bool
) -> None:
    stack = parse_stack([("a.yml", f"services: {{{name}: {{image: x/y, {settings}}}}}")], {})

    program = identify_service(stack.services[name])

    assert (program.role, program.is_singleton) == (role, is_singleton)


def test_live_service_is_recorded_with_its_options_but_no_secret() -> None:
    container = {
        "Image": "example/app:1",
        "Args": ["gunicorn", "--threads", "4", "--env", "KEY=hunter2", "app"],
        "Env": ["WEB_CONCURRENCY=3", "PASSWORD=hunter2"],
    }
    spec = {"Name": "web", "Mode": {"Replicated": {}}, "TaskTemplate": {"ContainerSpec": container}}

    services = parse_services_response([{"ID": "1", "Spec": spec}], {})

    options = {"workers": 3, "threads": 4}
    assert services["web"]["x-netsim"] == {"software": "gunicorn", "software_options": options}
    assert "hunter2" not in json.dumps(services)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "is_reported"), [("--ping", True), ("--providers.swarm.network=public", False)]
)
def test_default_network_of_traefik_resolves_ambiguity(
    command: str, tmp_path: Path, *, is_reported: bool
) -> None:
    codes = {finding.code for finding in load_traefik(tmp_path, command).findings}

    assert ("traefik-network" in codes) == is_reported


@pytest.mark.slow
@pytest.mark.parametrize(("middleware", "retries"), [("again@swarm", 2), ("other", 0)])
def test_retry_middleware_applies_to_routers_that_use_it(
    middleware: str, retries: int, tmp_path: Path
) -> None:
    scenario = load_traefik(tmp_path, labels=f"traefik.http.routers.web.middlewares={middleware}")

    assert scenario.services["traefik"].calls[0].retries.max == retries
    assert scenario.not_modeled == ()


def test_traefik_refresh_interval_is_read(tmp_path: Path) -> None:
    scenario = load_traefik(tmp_path, "--providers.swarm.refreshSeconds=5")

    assert scenario.services["traefik"].calls[0].discovery == 5 * 10**12


@pytest.mark.parametrize("label", ["swarm.lbswarm", "backend.loadbalancer.swarm"])
def test_lbswarm_label_sends_traefik_to_the_vip(label: str, tmp_path: Path) -> None:
    (call,) = load_traefik(tmp_path, labels=f"traefik.{label}=true").services["traefik"].calls

    assert (str(call.to), call.discovery) == ("web", None)


def count_failures_after_crash(folder: Path, labels: str) -> float:
    """Crash one of three backends at 60 req/s, before Swarm can notice it."""
    load_traefik(folder, labels=labels)
    scenario = folder / "swarm.yaml"
    scenario.write_text("""netsim: 1
stack: stack.yml
duration: 10s
nodes: {edge: {role: manager}, worker: {count: 3}}
services:
  traefik: {placement: {constraints: [node.role == manager]}, calls: [{to: web}]}
  web: {placement: {constraints: [node.role == worker]}}
load: {users: {from: outside, to: "traefik:80", rate: {constant: 60/s}, timeout: 1s}}
faults: [{at: 1s, crash: worker-1}]
outside: {load_balancer: {nodes: [edge-1]}}
""")
    result = netsim.run(scenario, runs=1, effort="verdict").to_dict()
    return float(result["workloads"]["users"]["failed"])


@pytest.mark.slow
def test_health_check_labels_shorten_the_outage_after_a_crash(tmp_path: Path) -> None:
    check = "traefik.http.services.web.loadbalancer.healthcheck"
    labels = f"{check}.path=/healthz, {check}.interval=1s, {check}.timeout=500ms"

    # The dead task gets 20 req/s: for 0.5 to 1.5 s with the check, and until the end without it.
    assert 9 <= count_failures_after_crash(tmp_path, labels) <= 31
    assert count_failures_after_crash(tmp_path, "a=b") > 150


@pytest.mark.full
@pytest.mark.parametrize(
    ("settings", "cpus"),
    [
        ("command: gunicorn app:wsgi --workers 1", 1),
        ("command: gunicorn app:wsgi -w 3", 3),
        ("image: 'php:fpm', environment: {PHP_FPM_PM_MAX_CHILDREN: 2}", 2),
        ("command: java -jar app.jar --server.tomcat.threads.max=2", 2),
        ("image: 'node:22', command: node server.js", 1),
        ("command: uvicorn app --host 0 --port 80, environment: {WEB_CONCURRENCY: 2}", 2),
        ("command: puma -w 2 -t 4", 2),
        ("image: redis", 1),
    ],
)
@pytest.mark.usefixtures("only_max_load")
def test_capacity_matches_arithmetic(settings: str, cpus: int, tmp_path: Path) -> None:
    values = {"services.web.work.cpu": "{exponential: {mean: 10ms}}"}
    scenario = netsim.load(write_service(tmp_path, settings), netsim.Overrides(values, nodes="1x8"))

    capacity = netsim.run(scenario, runs=2, effort="quick", failure_matrix=False).summary.capacity

    assert capacity is not None
    assert capacity.rps is not None
    assert capacity.rps.value == pytest.approx(cpus / 0.010, rel=0.1)


@pytest.mark.parametrize(
    ("settings", "files", "workers"),
    [
        ("command: gunicorn -w 2 a -w 5", {}, 5),
        ("command: gunicorn -w 2 a", {"gunicorn.conf.py": "workers = 5"}, 2),
        ("command: gunicorn a", {"gunicorn.conf.py": "workers = 2\nworkers = 5"}, 5),
        ("command: gunicorn -c python:own.g a", {"own/g.py": "workers = 5"}, 5),
        ("command: gunicorn a", {}, 3),
        ("command: [sh, -c, 'gunicorn -w $${N:-5} a']", {}, 5),
        ("command: sh -c 'gunicorn -w $$(nproc) a'", {}, "auto"),
        ("command: gunicorn -w 2 a, x-netsim: {software_options: {workers: 5}}", {}, "5"),
    ],
)
def test_flag_overrides_a_file_which_overrides_a_variable(
    settings: str, files: dict[str, str], workers: object, tmp_path: Path
) -> None:
    common = "working_dir: /app, volumes: ['.:/app'], environment: [WEB_CONCURRENCY=3]"
    stack = read_services_with_files(tmp_path, files, f"web: {{image: a, {common}, {settings}}}")
    assert read_service_options(stack.services["web"]).values == {"workers": workers}


def test_variables_identify_only_an_unknown_program_or_a_store_of_the_same_kind() -> None:
    variables = "environment: [GUNICORN_WORKERS=3, PATRONI_NAME=a]"
    stack = parse_services(
        "web: {image: a, environment: [GUNICORN_WORKERS=3]}",
        *(f"{image}: {{image: {image}, {variables}}}" for image in ("tomcat", "postgres", "redis")),
    )
    names = [identify_service(each).name for each in stack.services.values()]
    assert names == ["gunicorn", "tomcat", "patroni", "redis"]


@pytest.mark.parametrize(("directive", "name"), [("root /a", "static"), ("proxy_pass a", "nginx")])
def test_nginx_is_a_proxy_only_if_it_forwards(directive: str, name: str, tmp_path: Path) -> None:
    dockerfile = "FROM nginx\nCOPY a.conf /etc/nginx/conf.d/\nCOPY dist /usr/share/nginx/html"
    files = {"Dockerfile": dockerfile, "a.conf": f"{directive};", "dist/index.html": ""}
    stack = read_services_with_files(tmp_path, files, "web: {image: a, build: .}")
    assert identify_service(stack.services["web"]).name == name


def test_facts_of_a_built_image_have_their_lines(tmp_path: Path) -> None:
    lines = ["FROM python", "ENV WEB_CONCURRENCY=3", 'CMD ["gunicorn", "a"]', "HEALTHCHECK NONE"]
    web = "web: {image: a, build: ., init: true, stop_signal: SIGINT}"
    stack = read_services_with_files(tmp_path, {"Dockerfile": "\n".join(lines)}, web)
    assert list_container_facts(stack.services["web"]) == [
        ("dockerfile", "Dockerfile", "stack.yml", 2),
        ("program", "gunicorn", "Dockerfile", 3),
        ("workers", 3, "Dockerfile", 2),
        ("pid_1", "tini", "stack.yml", 2),
        ("stop_signal", "SIGINT", "stack.yml", 2),
        ("healthcheck", "off", "Dockerfile", 4),
    ]


def test_only_an_unreadable_health_check_of_an_application_is_a_guess() -> None:
    stack = parse_services(
        "web: {image: a, healthcheck: {test: ./check.sh}}",
        "api: {image: a, healthcheck: {test: curl localhost}}",
        "db: {image: postgres, healthcheck: {test: ./check.sh}}",
    )
    guesses = [x for n, each in stack.services.items() for x in iter_container_guesses(each, n)]
    assert [(each.kind, each.subject) for each in guesses] == [("check", "web")]
