"""Tests that each option of a program is simulated, harmless, or named in a note."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.answer.verdict_summary import list_unmodeled_options
from netsim.analysis.capacity.assumption_ranges import list_assumed_inputs
from netsim.core.time_units import PS_PER_S
from netsim.report.presentation.verdict import describe_verdict
from netsim.scenario.schema.root import Scenario
from netsim.scenario.server_timeouts import find_ending_server
from tests.importers.stack.helpers import write_services

SCENARIO = """\
netsim: 1
stack: stack.yml
duration: 20s
runs: 2
nodes: {node: {role: manager, cores: 4}}
services: {web: {work: {cpu: 1ms, io_wait: WAIT}}}
load: {users: {from: outside, to: "web:80", rate: 10/s, timeout: 60s}}
thresholds: [users.errors < 1%]
"""
UPSTREAM = "upstream pool { server api:80; %s } server { location / { proxy_pass http://pool; } }"


def load_service(folder: Path, settings: str, *others: str, wait: str = "10ms") -> Scenario:
    image = "" if "image:" in settings else "image: example/shop, "
    write_services(folder, f"web: {{{image}ports: ['80:8000'], {settings}}}", *others)
    (folder / "scenario.yaml").write_text(SCENARIO.replace("WAIT", wait))
    return netsim.load(folder / "scenario.yaml")


def list_names(scenario: Scenario) -> list[str]:
    return [each.name for each in list_unmodeled_options(scenario)]


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("settings", "names"),
    [
        ("command: uvicorn app --timeout-lame-duck 5 --log-level info", ["--timeout-lame-duck"]),
        ("command: uvicorn app --limit-concurrency 9", []),
        ("command: uvicorn app --limit-concurrency 9 --workers 2", ["--limit-concurrency"]),
        ("command: uvicorn app, environment: {UVICORN_X: 1, UVICORN_LOOP: auto}", ["UVICORN_X"]),
        ("command: granian app --backpressure 8", ["--backpressure"]),
        ("command: gunicorn app -w4 -b:80 --max-requests 0", []),
        ("environment: {GUNICORN_CMD_ARGS: --limit-request-line=9}", ["--limit-request-line"]),
        ("command: gunicorn app --env SCRIPT_NAME=/shop -e A=b", ["--env"]),
        ("command: gunicorn app, environment: {SCRIPT_NAME: /shop}", ["SCRIPT_NAME"]),
        ("command: ./wrapper --retries 3 gunicorn app", []),
        ("command: java -Xmx1g -Dserver.tomcat.accept-count=1 -jar a",
         ["-Dserver.tomcat.accept-count"]),
        ("image: postgres, command: -c work_mem=8MB -c statement_timeout=1", ["statement_timeout"]),
        ("image: mariadb, command: mariadbd -Zhunter2", ["-Z"]),
        ("image: nginx, command: [nginx, -g, 'daemon off;']", []),
        ("image: traefik, command: --entrypoints.a.address=:80 --entrypoints.a.new=1",
         ["entrypoints.a.new"]),
        ("command: ./serve --tenant a", []),
        ("image: minio/minio, command: server --console-address :9001", []),
    ],
)  # fmt: skip
def test_option_is_named_unless_modeled_or_harmless(
    settings: str, names: list[str], tmp_path: Path
) -> None:
    assert list_names(load_service(tmp_path, settings)) == names


@pytest.mark.parametrize(
    ("command", "name", "text", "setting"),
    [
        (
            "gunicorn -c a.py app",
            "a.py",
            "workers = 2\nlimit_request_line = 9",
            "limit_request_line",
        ),
        ("uwsgi a.ini", "a.ini", "[uwsgi]\nreload-on-rss = 9\n;cheaper = 1", "reload-on-rss"),
        ("php-fpm", "www.conf", "[www]\npm.max_spawn_rate = 9\npm = static", "pm.max_spawn_rate"),
    ],
)
def test_setting_in_a_file_is_noted_with_its_line(
    command: str, name: str, text: str, setting: str, tmp_path: Path
) -> None:
    (tmp_path / name).write_text(text)

    scenario = load_service(tmp_path, f"command: {command}, volumes: ['./{name}:/{name}']")

    (note,) = scenario.not_modeled
    assert (Path(note.file).name, note.line, note.detail.params["setting"]) == (name, 2, setting)


def test_arguments_of_a_call_in_python_are_options(tmp_path: Path) -> None:
    (tmp_path / "a.py").write_text("uvicorn.run(app, limit_concurrency=9, ws_max_queue=5)")

    scenario = load_service(tmp_path, "command: python a.py, volumes: ['./a.py:/a.py']")

    assert scenario.services["web"].work.connections == 8
    assert list_names(scenario) == ["--ws-max-queue"]


def test_concurrency_limit_holds_for_a_caller_whose_pool_is_unknown(tmp_path: Path) -> None:
    api = "api: {image: example/api, command: uvicorn app --limit-concurrency 10}"
    write_services(
        tmp_path, "web: {image: a, ports: [80], environment: {API_URL: 'http://api'}}", api
    )

    assert netsim.load(tmp_path / "stack.yml").services["api"].work.connections == 9


def test_only_options_on_the_request_path_qualify_the_verdict(tmp_path: Path) -> None:
    other = "admin: {image: example/admin, command: gunicorn app --limit-request-line 9}"

    scenario = load_service(tmp_path, "command: gunicorn app, logging: {driver: gelf}", other)

    assert {each.code for each in scenario.not_modeled} == {"logging-driver", "runtime-setting"}
    assert list_names(scenario) == []


@pytest.mark.slow
def test_verdict_names_the_option(tmp_path: Path) -> None:
    scenario = load_service(tmp_path, "command: uvicorn app --host 0.0.0.0 --ws-max-queue 9")

    verdict = describe_verdict(netsim.run(scenario, effort="verdict"))

    word, sentence, tone, _ = verdict
    assert (word, tone) == ("PASS", "warning")
    assert "--ws-max-queue" in sentence


@pytest.mark.parametrize(
    ("settings", "wait", "timeout_s"),
    [
        ("command: bun a.ts", "15s", 10),
        ("command: bun a.ts", "9s", 60),
        ("command: bun a.ts", "{exponential: {mean: 2s}}", 10),
        ("command: bun a.ts, x-netsim: {software_options: {idle_timeout: 0}}", "15s", 60),
        ("command: gunicorn app --timeout 2", "3s", 2),
        ("command: gunicorn app --graceful-timeout 2", "3s", 60),
    ],
)
def test_server_timeout_applies_if_a_request_can_reach_it(
    settings: str, wait: str, timeout_s: int, tmp_path: Path
) -> None:
    scenario = load_service(tmp_path, settings, wait=wait)

    assert scenario.load["users"].timeout == timeout_s * PS_PER_S
    assert bool(find_ending_server(scenario, ("load", "users"))) == (timeout_s < 60)
    assert ("server-timeout" in {each.code for each in scenario.findings}) == (timeout_s < 60)


@pytest.mark.parametrize(
    ("image", "keepalive", "is_assumed"),
    [
        ("nginx:alpine", "", True),
        ("nginx:1.29", "", True),
        ("nginx:1.28", "", False),
        ("nginx:1.29.7", "", False),
        ("nginx", "keepalive 0;", False),
    ],
)
def test_release_of_nginx_is_assumed_if_it_decides_about_kept_connections(
    image: str, keepalive: str, tmp_path: Path, *, is_assumed: bool
) -> None:
    (tmp_path / "a.conf").write_text(UPSTREAM % keepalive)
    settings = f"image: '{image}', volumes: ['./a.conf:/etc/nginx/conf.d/a.conf']"

    scenario = load_service(tmp_path, settings, "api: {image: example/api}")

    releases = [each.name for each in list_assumed_inputs(scenario, {}) if each.kind == "release"]
    assert releases == (["web"] if is_assumed else [])


@pytest.mark.parametrize(
    ("settings", "key", "is_assumed"),
    [
        ("command: hypercorn app, image: 'example/shop:3.11'", "image.drain_timeout", True),
        ("command: hypercorn app, image: 'python:3.11'", "image.drain_timeout", False),
        ("command: puma", "work.keepalive_timeout", True),
        ("image: edoburu/pgbouncer", "image", True),
        ("image: 'edoburu/pgbouncer:1.24'", "image", False),
    ],
)
def test_value_that_depends_on_an_unknown_release_is_an_assumption(
    settings: str, key: str, tmp_path: Path, *, is_assumed: bool
) -> None:
    paths = [each.path for each in list_assumed_inputs(load_service(tmp_path, settings), {})]

    assert (f"services.web.{key}" in paths) == is_assumed


def test_keepalive_timeout_of_an_upstream_is_not_that_of_nginx(tmp_path: Path) -> None:
    (tmp_path / "a.conf").write_text("keepalive_timeout 65;\n" + UPSTREAM % "keepalive_timeout 3;")

    scenario = load_service(tmp_path, "image: nginx, volumes: ['./a.conf:/etc/nginx/a.conf']")

    assert scenario.services["web"].work.keepalive_timeout == 65 * PS_PER_S


@pytest.mark.parametrize(
    ("settings", "failed"), [("restart_policy: {}", ["deploys"]), ("env_file: absent.env", [])]
)
def test_run_fails_if_docker_rejects_the_file(
    settings: str, failed: list[str], tmp_path: Path
) -> None:
    load_service(tmp_path, settings)
    scenario = netsim.load(tmp_path / "scenario.yaml", {"duration": "2s", "runs": 1})
    result = netsim.run(scenario, effort="verdict")

    assert [each.text for each in result.thresholds if each.status == "fail"] == failed
    assert (describe_verdict(result).word == "FAIL") == bool(failed)


@pytest.mark.parametrize(("mode", "names"), [("host", ["network_mode"]), ("bridge", [])])
def test_stack_that_relies_on_localhost_gets_no_silent_pass(
    tmp_path: Path, mode: str, names: list[str]
) -> None:
    assert list_names(load_service(tmp_path, f"network_mode: {mode}")) == names
