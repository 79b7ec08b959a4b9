"""`netsim check` says what a stack file shows, and makes the rest a condition."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

import netsim
from netsim.analysis.failures.by_service import list_rows_by_service
from netsim.core.harm_levels import HarmLevel
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.entry_points import describe_request_path
from netsim.importers.stack.lint import collect_findings
from netsim.network.build import build_model
from netsim.scenario.findings import Finding
from netsim.scenario.safety import can_leave_data_behind
from netsim.scenario.unknowns import list_missing_options, list_unknowns
from tests.helpers import REPO_ROOT
from tests.importers.stack.helpers import read_stack

CASES = REPO_ROOT / "tests/data/first_screen"
WEB = {"image": "example/web:1", "ports": ["80:8000"]}
START_FIRST = {"update_config": {"order": "start-first"}}


def lint(file: Path) -> dict[str, Finding]:
    """Return the findings that need no scenario, which takes much longer to build."""
    stack = read_stack([str(file)], {})
    return {each.code: each for each in collect_findings(stack, infer_calls(stack), stack.findings)}


def check_scenario(scenario: netsim.Scenario) -> dict[str, Finding]:
    return {each.code: each for each in netsim.check(scenario).findings}


def check(file: Path, **options: object) -> dict[str, Finding]:
    return {each.code: each for each in netsim.check(file, netsim.Overrides(**options)).findings}


def write(folder: Path, **services: object) -> Path:
    file = folder / "stack.yml"
    file.write_text(yaml.safe_dump({"services": services, "volumes": {"files": {}}}))
    return file


@pytest.mark.slow
def test_lost_data_comes_before_every_outage() -> None:
    findings = list(check(CASES / "moved-database.yml").values())

    assert (findings[0].code, findings[0].harm) == ("local-data", HarmLevel.DATA_LOSS)
    assert [x.harm.rank for x in findings] == sorted(x.harm.rank for x in findings)


def test_label_of_one_replica_means_one_node() -> None:
    scenario = netsim.load(CASES / "named-nodes.yml")

    findings = check_scenario(scenario)
    labels = [node.labels.get("machine") for node in build_model(scenario).nodes.values()]

    assert findings["pinned-service"].subjects == ("portal", "files")
    assert findings["pinned-data"].subjects == ("db",)
    assert not {"single-replica", "local-data", "single-point.placement"} & findings.keys()
    assert [labels.count(value) for value in ("m1", "m2", "m3")] == [1, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "worker"), [("one-copy", "closing-worker"), ("idle-worker", "jobs")]
)
def test_service_without_requests_gets_no_finding_about_them(case: str, worker: str) -> None:
    assert not [x for x in check(CASES / f"{case}.yml").values() if worker in x.subjects]


def test_cache_volume_is_no_obstacle_to_a_second_copy() -> None:
    findings = lint(CASES / "cache-volume.yml")

    assert not any(each.harm is HarmLevel.DATA_LOSS for each in findings.values())
    assert findings["single-replica"].remedy.params["stateless"] == ("web",)
    assert findings["update-downtime"].remedy.params["stateless"] == ("web",)


@pytest.mark.parametrize(
    ("image", "code", "harm"),
    [
        ("postgres:17", "local-data", HarmLevel.DATA_LOSS),
        ("example/files:1", "local-volume", HarmLevel.DATA_LOSS),
        ("redis:8", "local-volume", HarmLevel.BRIEF_OUTAGE),
    ],
)
def test_only_a_known_data_store_has_data(
    image: str, code: str, harm: HarmLevel, tmp_path: Path
) -> None:
    web = WEB | {"environment": {"STORE_URL": "tcp://store:1234"}}
    target = "/data" if "redis" in image else "/var/lib/postgresql/data"
    file = write(tmp_path, web=web, store={"image": image, "volumes": [f"files:{target}"]})

    scenario = netsim.load(file)
    rows = list_rows_by_service(scenario)

    assert check_scenario(scenario)[code].harm is harm
    assert [row.lost_data for row in rows if row.lost_data] == [("store",)] * (code == "local-data")
    assert can_leave_data_behind(scenario) == (code == "local-data")


def test_port_that_docker_cannot_publish_is_one_warning() -> None:
    report = netsim.check(CASES / "console-port.yml")

    assert report.valid
    assert [x.subjects for x in report.findings if x.code == "unreachable-port"] == [("ca",)]


def test_what_a_fresh_checkout_lacks_is_not_checked() -> None:
    report = netsim.check(CASES / "fresh-checkout.yml")

    (note,) = (each for each in report.findings if each.code == "not-checked")
    assert report.valid
    assert note.detail.params["variables"] == ("TAG",)
    assert note.detail.params["files"] == ("production.env",)


@pytest.mark.parametrize(("replicas", "is_valid"), [("${COUNT}", True), ("many", False)])
def test_docker_rejects_only_what_no_variable_can_resolve(
    replicas: str, tmp_path: Path, *, is_valid: bool
) -> None:
    file = write(tmp_path, web=WEB | {"deploy": {"replicas": replicas}})

    assert netsim.check(file).valid == is_valid


def test_proxy_that_netsim_added_is_in_no_finding() -> None:
    scenario = netsim.load(CASES / "managed-database.yml")

    assert not [
        x
        for x in check_scenario(scenario).values()
        if x.is_risk and "outer-proxy" in str(x.detail.params)
    ]
    assert [row.services for row in list_rows_by_service(scenario)] == [("api",)]


@pytest.mark.parametrize(
    ("nodes", "expected"),
    [(None, {"update-needs-node"}), ("1x4", {"update-stuck"}), ("2x4", set())],
)
def test_known_nodes_decide_whether_an_update_finishes(
    nodes: str | None, expected: set[str], tmp_path: Path
) -> None:
    port = {"target": 80, "published": 80, "mode": "host"}
    file = write(tmp_path, web=WEB | {"ports": [port], "deploy": START_FIRST})

    assert check(file, nodes=nodes).keys() & {"update-needs-node", "update-stuck"} == expected


@pytest.mark.slow
def test_cpu_limit_is_not_compared_with_assumed_nodes(tmp_path: Path) -> None:
    file = write(tmp_path, web=WEB | {"deploy": {"resources": {"limits": {"cpus": "8"}}}})

    assert "cpu.limit" not in check(file)
    assert "cpu.limit" in check(file, nodes="3x4")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "unknowns", "missing"),
    [
        ({}, ("nodes", "load", "cpu"), ("--nodes", "--load", "--cpu")),
        ({"nodes": "1x4"}, ("load", "cpu"), ("--load", "--cpu")),
        ({"load_rps": 5.0}, ("nodes", "cpu"), ("--nodes", "--cpu")),
        ({"load": 2.0}, ("nodes", "load", "cpu"), ("--nodes", "--load", "--cpu")),
        ({"set": {"services.db.work.cpu": "1ms"}}, ("nodes", "load"), ("--nodes", "--load")),
    ],
)
def test_each_option_removes_one_unknown(options: dict, unknowns: tuple, missing: tuple) -> None:
    scenario = netsim.load(CASES / "moved-database.yml", netsim.Overrides(**options))

    assert list_unknowns(scenario) == unknowns
    assert list_missing_options(scenario)[::2] == missing


@pytest.mark.parametrize(
    ("deploy", "result", "code"),
    [
        ({}, "not_simulated", "rescheduled"),
        ({"replicas": 2}, "not_simulated", "has_copies"),
        ({"mode": "global"}, "not_simulated", "has_copies"),
        (
            {"replicas": 2, "placement": {"constraints": ["node.hostname == a"]}},
            "no_recovery",
            "pinned",
        ),
        ({"placement": {"constraints": ["node.labels.tier == a"]}}, "no_recovery", "labeled"),
        (
            {"placement": {"constraints": ["node.labels.tier != a"]}},
            "not_simulated",
            "rescheduled",
        ),
        ({"restart_policy": {"condition": "none"}}, "no_recovery", "not_replaced"),
    ],
)
def test_settings_decide_what_the_loss_of_its_node_does_to_a_service(
    deploy: dict, result: str, code: str, tmp_path: Path
) -> None:
    (row,) = list_rows_by_service(netsim.load(write(tmp_path, web=WEB | {"deploy": deploy})))

    assert (row.services, row.result, row.cause.message.code) == (
        ("web",),
        result,
        f"node_loss.{code}",
    )


@pytest.mark.parametrize(
    ("image", "target", "settings", "code"),
    [
        ("postgres:17", "/var/lib/postgresql/data/", {}, "local-data"),
        ("postgres:17", "/var/lib/postgresql", {}, "wrong-data-mount"),
        ("postgres:18-alpine", "/var/lib/postgresql/data", {}, "wrong-data-mount"),
        ("postgres", "/var/lib/postgresql/data", {}, "wrong-data-mount local-data"),
        ("postgres:18", "/var/lib/postgresql", {}, "local-data"),
        ("postgres:18", "/var/lib/postgresql/18/docker", {}, "local-data"),
        ("postgres:18", "/pg", {"environment": {"PGDATA": "/pg/data"}}, "local-data"),
        ("postgres:${TAG:-18}", "/var/lib/postgresql/data", {}, "local-data"),
        ("bitnami/postgresql:17", "/bitnami/postgresql", {}, "local-data"),
        ("mongo:7", "/data", {}, "wrong-data-mount"),
        ("mongo:7", "/data", {"command": "mongod --dbpath /data"}, "local-data"),
    ],
)
def test_volume_must_be_where_the_image_keeps_its_data(
    image: str, target: str, settings: dict, code: str, tmp_path: Path
) -> None:
    file = write(tmp_path, db={"image": image, "volumes": [f"files:{target}"]} | settings)

    assert lint(file).keys() & {"local-data", "wrong-data-mount"} == set(code.split())


@pytest.mark.sample("shop:1-True", "acme/shop-False")
@pytest.mark.parametrize(
    ("image", "is_local"),
    [
        ("shop:1", True),
        ("acme/shop:local", True),
        ("nginx", False),
        ("acme/shop", False),
        ("localhost:5000/shop", False),
        ("${R}shop", False),
    ],
)
def test_built_image_without_a_registry_is_a_condition_of_the_recovery(
    image: str, tmp_path: Path, *, is_local: bool
) -> None:
    (tmp_path / "Dockerfile").write_text("FROM python:3.12\n")
    file = write(tmp_path, web=WEB | {"image": image, "build": "."})

    (row,) = list_rows_by_service(netsim.load(file))

    assert ("local-image" in lint(file)) == row.cause.message.params["has_local_image"] == is_local


@pytest.mark.parametrize(
    ("constraint", "host"),
    [("node.role == manager", "manager"), ("node.role != manager", "worker"), (None, "node")],
)
def test_service_moves_only_to_a_node_of_its_role(
    constraint: str | None, host: str, tmp_path: Path
) -> None:
    deploy = {"placement": {"constraints": [constraint] if constraint else []}}

    (row,) = list_rows_by_service(netsim.load(write(tmp_path, web=WEB | {"deploy": deploy})))

    assert row.cause.message.params["host"] == host


def test_service_without_replicas_has_no_failing_task(tmp_path: Path) -> None:
    idle = {"image": "node:22", "volumes": ["./:/app"], "deploy": {"replicas": 0}}

    assert "relative-bind-mount" not in lint(write(tmp_path, web=WEB, node=idle))


@pytest.mark.parametrize(
    ("is_on_service", "harm"), [(True, HarmLevel.CANNOT_SERVE), (False, HarmLevel.LASTING_OUTAGE)]
)
def test_docker_provider_gives_no_route_from_deploy_labels(
    harm: HarmLevel, tmp_path: Path, *, is_on_service: bool
) -> None:
    proxy = {"image": "traefik:v3.3", "command": ["--providers.docker"], "ports": ["80:80"]}
    labels = {"labels": ["traefik.http.routers.web.rule=Host(`a.example`)"]}
    web = {"image": "example/web:1"} | ({"deploy": labels} if is_on_service else labels)

    assert lint(write(tmp_path, proxy=proxy, web=web))["traefik-local-tasks"].harm is harm


def test_public_image_does_not_share_the_dockerfile_of_a_synonym(tmp_path: Path) -> None:
    (tmp_path / "frontend").mkdir()
    (tmp_path / "frontend/Dockerfile").write_text("FROM nginx:1.27\n")
    file = write(tmp_path, web={"image": "speech-web"}, docs={"image": "swaggerapi/swagger-ui"})

    services = read_stack([str(file)], {}).services

    assert [name for name, each in services.items() if each.build] == ["web"]


def test_nothing_follows_from_what_an_override_file_lacks(tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    (tmp_path / "deploy").mkdir()
    base = yaml.safe_dump({"services": {"web": WEB}})
    for name in ("docker-compose.yml", "deploy/dev.yml"):
        (tmp_path / name).write_text(base)
    file = write(tmp_path / "deploy", web={"ports": ["80:8000"]})

    scenario = netsim.load(file)
    findings = check_scenario(scenario)

    assert findings["override-file"].detail.params["base"] == "docker-compose.yml"
    assert {code for code, x in findings.items() if x.is_risk} == {"stack-rejected", "deploy-error"}
    assert list_rows_by_service(scenario) == []


def test_service_behind_the_docker_provider_does_not_survive_on_another_node(
    tmp_path: Path,
) -> None:
    proxy = {"image": "traefik:v3.3", "command": ["--providers.docker"], "ports": ["80:80"]}
    labels = ["traefik.http.routers.web.rule=Host(`a.example`)"]
    web = {"image": "example/web:1", "labels": labels, "deploy": {"replicas": 3}}

    rows = list_rows_by_service(netsim.load(write(tmp_path, proxy=proxy, web=web)))

    assert {row.target: row.result for row in rows}["web"] == "no_recovery"


def test_pinned_worker_is_a_risk_without_requests(tmp_path: Path) -> None:
    deploy = {"placement": {"constraints": ["node.hostname == a"]}}
    file = write(tmp_path, web=WEB, worker={"image": "example/worker:1", "deploy": deploy})

    assert lint(file)["pinned-service"].subjects == ("worker",)
    assert list_rows_by_service(netsim.load(file))[0].target == "worker"


def test_worker_with_the_only_web_port_gets_the_requests(tmp_path: Path) -> None:
    file = write(tmp_path, worker={"image": "example/queue-worker:1", "ports": ["8000:8000"]})

    assert check(file)["request-path"].detail.params["chains"] == ((("worker",),),)


def test_key_of_deploy_is_not_taken_for_a_misspelling(tmp_path: Path) -> None:
    file = write(tmp_path, web=WEB | {"restart_policy": {"condition": "any"}})

    assert lint(file)["stack-rejected"].remedy.code == "stack_fix.move_under_deploy"


def test_lost_jobs_are_not_counted_from_the_cpus_of_assumed_nodes(tmp_path: Path) -> None:
    worker = {"image": "example/web:1", "command": "celery -A shop worker"}
    worker["environment"] = {"CELERY_BROKER_URL": "redis://redis"}
    file = write(tmp_path, web=WEB, worker=worker, redis={"image": "redis:8"})

    known, unknown = (check(file, nodes=each)["job-loss"] for each in ("3x8", None))

    assert (known.detail.params["slots"], unknown.detail.params["slots"]) == (8, None)


@pytest.mark.parametrize(
    ("source", "params"),
    [
        ("/mnt/gluster/db", None),
        ("/srv/db", {"source": "/srv/db", "may_be_shared": True}),
        ("${DATA}", {"source": None, "may_be_shared": True}),
        ("./db", {"source": "./db", "may_be_shared": False}),
    ],
)
def test_host_path_is_local_only_on_condition(
    source: str, params: dict | None, tmp_path: Path
) -> None:
    file = write(tmp_path, db={"image": "mysql:8", "volumes": [f"{source}:/var/lib/mysql"]})

    finding = lint(file).get("local-data")

    assert (finding and {key: finding.detail.params[key] for key in params}) == params


@pytest.mark.parametrize(
    ("policy", "gives_up"),
    [
        ({"max_attempts": 3, "window": "120s"}, True),
        ({"max_attempts": 3, "window": "120s", "delay": "1m"}, False),
        ({"max_attempts": 3, "window": "120s", "condition": "none"}, False),
        ({"window": "120s"}, False),
    ],
)
def test_crash_loop_uses_up_the_attempts_of_a_window(
    policy: dict, tmp_path: Path, *, gives_up: bool
) -> None:
    file = write(tmp_path, web=WEB | {"deploy": {"restart_policy": policy}})

    assert ("restart-window" in lint(file)) == gives_up


def test_script_without_a_push_says_nothing_about_an_image_with_an_owner(tmp_path: Path) -> None:
    (tmp_path / "Dockerfile").write_text("FROM python:3.12\n")
    script = "docker build -t acme/shop .\ndocker stack deploy -c stack.yml shop\n"
    (tmp_path / "deploy.sh").write_text(script)

    assert "local-image" not in lint(write(tmp_path, web=WEB | {"image": "acme/shop"}))


def test_stock_include_of_nginx_does_not_hide_a_wrong_port(tmp_path: Path) -> None:
    (tmp_path / "site.conf").write_text("server { listen 80; include fastcgi_params; }")
    mount = "./site.conf:/etc/nginx/conf.d/default.conf"
    file = write(tmp_path, web={"image": "nginx:1.27", "ports": ["80:8080"], "volumes": [mount]})

    assert "wrong-port" in lint(file)


@pytest.mark.parametrize(
    "deploy",
    [
        {"restart_policy": {"condition": "unless-stopped"}},
        {"update_config": {"failure_action": "stop"}},
        {"rollback_config": {"order": "start_first"}},
        {"mode": "Global"},
    ],
)
def test_invalid_choice_is_one_finding_among_the_others(deploy: dict, tmp_path: Path) -> None:
    file = write(tmp_path, web=WEB | {"deploy": deploy}, db={"image": "postgres:17"})
    imported = netsim.import_stack(file)

    assert {"stack-rejected", "no-data-volume"} <= {each.code for each in imported.findings}
    assert not any(map(imported.services["web"].get, deploy))


@pytest.mark.parametrize(("constraints", "is_split"), [([], True), (["node.labels.a == b"], False)])
def test_global_store_splits_its_data(constraints: list, tmp_path: Path, *, is_split: bool) -> None:
    deploy = {"mode": "global", "placement": {"constraints": constraints}}
    web = WEB | {"environment": {"REDIS_HOST": "redis"}}

    findings = lint(write(tmp_path, web=web, redis={"image": "redis:8", "deploy": deploy}))

    assert ("unreplicated-data" in findings) == is_split


@pytest.mark.parametrize(
    ("image", "has_data"),
    [("postgrest/postgrest", False), ("bitnami/postgresql", True), ("acme/shop-postgres16", True)],
)
def test_image_that_only_starts_like_a_database_has_no_data(
    image: str, tmp_path: Path, *, has_data: bool
) -> None:
    assert ("no-data-volume" in lint(write(tmp_path, other={"image": image}))) == has_data


def test_default_of_a_variable_for_replicas_is_named(tmp_path: Path) -> None:
    web = WEB | {"deploy": {"replicas": "${COUNT:-2}"}, "environment": {"A": "${MODE:-a}"}}

    assert lint(write(tmp_path, web=web))["not-checked"].detail.params["defaults"] == ("COUNT",)


def test_build_without_an_image_cannot_be_deployed(tmp_path: Path) -> None:
    findings = lint(
        write(tmp_path, web={"build": ".", "ports": ["80:80"]}, other=WEB | {"ports": []})
    )

    assert findings["build-without-image"].subjects == ("web",)


@pytest.mark.parametrize("settings", [{}, {"hostname": "broker"}])
def test_rabbitmq_needs_a_hostname_to_find_its_data(settings: dict, tmp_path: Path) -> None:
    finding = lint(write(tmp_path, queue={"image": "rabbitmq:4"} | settings))["no-data-volume"]

    assert (finding.remedy is None) == bool(settings)


@pytest.mark.parametrize(
    ("name", "text", "is_reported"),
    [
        ("settings.json", '{"url": "http://shop:8000"}', False),
        ("settings.yml", "url: http://shop:8000", False),
        ("settings.json", '{"url": "postgres://db:5432/shop"}', True),
    ],
)
def test_website_in_a_file_may_be_for_browsers(
    name: str, text: str, tmp_path: Path, *, is_reported: bool
) -> None:
    (tmp_path / name).write_text(text)
    services = {
        "web": WEB | {"volumes": [f"./{name}:/etc/{name}"], "networks": ["front"]},
        "shop": {"image": "example/shop:1"},
        "db": {"image": "postgres:17"},
    }
    file = tmp_path / "stack.yml"
    file.write_text(yaml.safe_dump({"services": services, "networks": {"front": {}}}))

    assert ("no-common-network" in lint(file)) == is_reported


@pytest.mark.parametrize("mode", ["global", "replicated"])
def test_docker_rejects_replicas_of_a_global_service(mode: str, tmp_path: Path) -> None:
    imported = netsim.import_stack(
        write(tmp_path, web=WEB | {"deploy": {"mode": mode, "replicas": 1}})
    )

    assert ("stack-rejected" in {x.code for x in imported.findings}) == (mode == "global")


def test_global_store_gets_no_fix_to_add_replicas(tmp_path: Path) -> None:
    file = write(tmp_path, web=WEB, redis={"image": "redis:8", "deploy": {"mode": "global"}})

    assert lint(file)["unreplicated-data"].remedy.code == "stack_fix.not_global"


@pytest.mark.parametrize(("seed", "storage"), [("one", "replicated"), ("two", None)])
def test_stores_with_a_common_seed_form_a_cluster(
    seed: str, storage: str | None, tmp_path: Path
) -> None:
    one = {"image": "cassandra:5"}
    two = one | {"environment": {"CASSANDRA_SEEDS": seed}}

    services = netsim.import_stack(write(tmp_path, web=WEB, one=one, two=two)).services

    assert services["one"].get("storage") == services["two"].get("storage") == storage


def test_equal_split_of_a_proxy_is_named(tmp_path: Path) -> None:
    proxy = {"image": "nginx:1.27", "ports": ["80:80"], "depends_on": ["site", "api"]}
    file = write(tmp_path, proxy=proxy, site={"image": "a/site:1"}, api={"image": "a/api:1"})

    stack = read_stack([str(file)], {})
    note = describe_request_path(stack, infer_calls(stack))
    assert list(note.detail.params["splitters"]) == ["proxy"]
