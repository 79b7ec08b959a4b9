"""A finding has the same effect in every command, wherever its value comes from."""

from __future__ import annotations

import copy
import json
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

import netsim
from netsim.core.data_files import load_data_table
from netsim.network.build import build_model
from netsim.results.findings import collect_findings
from netsim.scenario.findings import Finding, load_finding_kinds
from netsim.scenario.replace import replace_values
from tests.cli.helpers import invoke, invoke_json

SOCKET = ["/var/run/docker.sock:/var/run/docker.sock"]
ROUTE = {
    "traefik.http.routers.web.rule": "Host(`shop.example.com`)",
    "traefik.http.services.web.loadbalancer.server.port": "8000",
}
STACK = {
    "services": {
        "web": {
            "image": "example/shop:1",
            "ports": ["80:8000"],
            "environment": {"DATABASE_URL": "postgres://db/shop"},
            "deploy": {"replicas": 2},
        },
        "db": {"image": "postgres:17", "volumes": ["data:/var/lib/postgresql/data"]},
    },
    "volumes": {"data": {}},
    "networks": {"back": {}},
}
SWARM = "--nodes 2x2 --load 20/s --set duration=2s"
EXIT_CODES = {"fails": 99, "prevents_pass": 98, "none": 0}
NGINX_CONF = "server { listen 80; location / { proxy_pass http://localhost:8000; } }"
NGINX = {
    "image": "nginx:1.27",
    "ports": ["80:80"],
    "volumes": ["./nginx.conf:/etc/nginx/conf.d/default.conf"],
}
SPARE_CONF = """upstream shop { server web:8000; server spare:8000 backup; }
server { listen 80; location / { proxy_pass http://shop; } }"""
WITH_SPARE = {
    "proxy": NGINX | {"volumes": ["./spare.conf:/etc/nginx/conf.d/default.conf"]},
    "web.ports": None,
    "spare.image": "example/shop:1",
}
LISTENS = {"web.command": "uvicorn shop:app --host 0.0.0.0 --port 8000"}


def traefik(*options, role="manager"):
    proxy = {"image": "traefik:v3.1", "ports": ["80:80"], "volumes": SOCKET, "command": [*options]}
    proxy["deploy"] = {"placement": {"constraints": [f"node.role == {role}"]}}
    return {"proxy": proxy, "web.ports": None}


def checks(command, *, disable=False):
    return {"web.healthcheck": {"test": command, "disable": disable}}


class Case(NamedTuple):
    """The edits that give a stack a finding, and the same as `--set` on the stack with `base`."""

    effect: str
    edits: dict
    option: str = ""
    base: dict = {}


CASES = {
    "stack-rejected": Case("fails", {"web.mem_limit": "512m"}),
    "deploy-error": Case("fails", {"web.deploy.mode": "everywhere"}),
    "build-without-image": Case("fails", {"web.image": None, "web.build": "."}),
    "healthcheck-own-name": Case("fails", checks("curl -f http://web:8000/")),
    "healthcheck-cycle": Case(
        "fails", checks("nc -z db 5432") | {"db.healthcheck": {"test": "nc -z web 8000"}}
    ),
    "healthcheck-invalid": Case("fails", checks(["curl", "localhost:8000"])),
    "loopback-only": Case("fails", {"web.command": "uvicorn shop:app"}),
    "loopback-upstream": Case(
        "fails", {"proxy": NGINX, "web.ports": None, "web.network_mode": "service:proxy"}
    ),
    "wrong-port": Case(
        "fails",
        LISTENS | {"web.ports": ["80:9000"]},
        "services.web.ports=['80:9000']",
        LISTENS,
    ),
    "impossible-constraint": Case(
        "fails", {"db.deploy.placement.constraints": ["node.platform.arch == amd64"]}
    ),
    "no-common-network": Case("fails", {"db.networks": ["back"]}),
    "unknown-host": Case(
        "fails", {"db.container_name": "box", "web.environment.DATABASE_URL": "postgres://box/shop"}
    ),
    "no-task-starts": Case("fails", {"web.ports": ["80:8000", {"published": 80800, "target": 81}]}),
    "no-replicas": Case("fails", {"db.deploy.replicas": 0}, "services.db.replicas=0"),
    "traefik-labels": Case("fails", traefik("--providers.swarm") | {"web.labels": ROUTE}),
    "traefik-route": Case(
        "fails",
        traefik("--providers.swarm", "--providers.swarm.exposedByDefault=false")
        | {"web.deploy.labels": ROUTE},
    ),
    "swarm-api-on-worker": Case(
        "fails", traefik("--providers.swarm", role="worker") | {"web.deploy.labels": ROUTE}
    ),
    "unmet-need": Case(
        "fails", WITH_SPARE | {"spare.deploy.replicas": 0}, "services.spare.replicas=0", WITH_SPARE
    ),
    "traefik-local-tasks": Case(
        "fails", traefik("--providers.docker") | {"web.deploy.labels": ROUTE}
    ),
    "proxy-cannot-start": Case(
        "fails", traefik("--providers.docker.swarmMode") | {"web.deploy.labels": ROUTE}
    ),
    "cpu.limit": Case(
        "fails",
        {"web.deploy.resources.limits.cpus": "4"},
        "services.web.resources.limits.cpus=4",
    ),
    "loopback-store": Case(
        "prevents_pass", {"web.environment.DATABASE_URL": "postgres://localhost/shop"}
    ),
    "unreplicated-data": Case("prevents_pass", {"db.deploy.replicas": 3}, "services.db.replicas=3"),
    "dropped-input": Case("prevents_pass", {"web.deploy.resources.limits.cpus": "${UNSET}"}),
}
#: This needs several stacks, and has a test of its own.
TESTED_ELSEWHERE = {"shared-name"}
SOURCES = [(code, "file") for code in CASES]
SOURCES += [(code, "set") for code, case in CASES.items() if case.option]


def write_stack(edits, name="stack.yml"):
    stack = copy.deepcopy(STACK)
    for path, value in edits.items():
        *parents, key = path.split(".")
        owner = stack["services"]
        for parent in parents:
            owner = owner.setdefault(parent, {})
        owner[key] = copy.deepcopy(value)
        if value is None:
            del owner[key]
    Path(name).write_text(yaml.safe_dump(stack))
    Path("nginx.conf").write_text(NGINX_CONF)
    Path("spare.conf").write_text(SPARE_CONF)


def prepare(code, source):
    case = CASES[code]
    write_stack(case.edits if source == "file" else case.base)
    return f"stack.yml {SWARM}" + (f' --set "{case.option}"' if source == "set" else "")


def list_effects(findings):
    return {(each["code"], each["verdict_effect"]) for each in findings}


def check(arguments):
    return list_effects(invoke_json(f"check {arguments}")["findings"])


def test_every_code_declares_its_effect():
    groups = [x for name, x in load_data_table("findings.yaml").items() if name != "defaults"]

    assert {entry["verdict_effect"] for x in groups for entry in x.values()} == set(EXIT_CODES)


def test_every_failing_finding_about_the_input_has_a_case():
    kinds = load_finding_kinds().items()
    failing = {c for c, x in kinds if x.verdict_effect == "fails" and x.group != "limit"}

    assert failing <= CASES.keys() | TESTED_ELSEWHERE


@pytest.mark.slow
@pytest.mark.parametrize(("code", "source"), SOURCES)
def test_check_and_run_agree(code, source):
    arguments = prepare(code, source)
    effect = CASES[code].effect

    result = invoke(f"run {arguments} --effort verdict --runs 1 --jobs 1 --format json")

    assert result.exit_code == EXIT_CODES[effect]
    assert (code, effect) in list_effects(json.loads(result.stdout)["findings"])
    assert (code, effect) in check(arguments)
    if effect == "fails":
        assert invoke(f"check {arguments}").exit_code in (3, 4)


@pytest.mark.full
@pytest.mark.parametrize("command", ["plan", "fix", "sweep", "compare"])
@pytest.mark.parametrize(("code", "source"), SOURCES)
def test_other_commands_agree(code, source, command):
    arguments = prepare(code, source) + " --cpu web=1ms --jobs 1"
    expected = EXIT_CODES[CASES[code].effect]
    if command == "sweep":
        Path("sweep.yaml").write_text("sweep: {scenario: stack.yml, vary: {seed: [1]}, runs: 1}")
        arguments = arguments.replace("stack.yml", "sweep.yaml") + " --fail-on any"
    elif command == "compare":
        write_stack(CASES[code].base, "before.yml")
        arguments = f"before.yml {arguments} --effort verdict --runs 2 --fail-on regression"
        expected = 98 if code == "dropped-input" else 99

    result = invoke(f"{command} {arguments}")

    if command in ("plan", "fix") and result.exit_code == 0:
        # It may pass only with a change that removes the finding.
        data = invoke_json(f"{command} {arguments}")
        changes = data["purchase"]["steps"] if command == "plan" else data["changes"]
        options = (f'--set "{key}={x}"' for each in changes for key, x in each["set"].items())
        assert (code, CASES[code].effect) not in check(" ".join([prepare(code, source), *options]))
    else:
        word = {98: "INCONCLUSIVE", 99: "FAIL"}[expected]
        assert result.exit_code == expected
        assert any(line.startswith(word) for line in result.stdout.splitlines())


@pytest.mark.parametrize(
    "question", ["", "--n-plus 1", "--min-nodes node", "--max-load users", "--growth 5%/month"]
)
@pytest.mark.parametrize("code", ["stack-rejected", "loopback-only"])
def test_plan_fails_without_a_run_if_no_hardware_can_help(code, question):
    plan = invoke_json(f"plan {prepare(code, 'file')} {question}")

    assert (plan["status"], plan["manifest"]["runs"]) == ("fail", 0)


HOST_PORT = {"target": 8000, "published": 80, "mode": "host"}
HEALTHY = {"web.healthcheck": {"test": "curl -f localhost:8000"}}


@pytest.mark.parametrize(
    ("base", "edits", "values"),
    [
        ({}, {"db.deploy.replicas": 3}, {"db.replicas": 3}),
        ({"db.deploy.replicas": 3}, {}, {"db.replicas": 1}),
        ({}, {"web.deploy.replicas": 1}, {"web.replicas": 1}),
        ({}, {"db.deploy.update_config.order": "start-first"},
         {"db.update_config.order": "start-first"}),
        ({}, {"web.deploy.update_config.order": "start-first", "web.ports": [HOST_PORT]},
         {"web.update_config.order": "start-first", "web.ports": [HOST_PORT]}),
        (HEALTHY, {}, {"web.healthcheck": None}),
        ({}, HEALTHY, {"web.healthcheck": {"interval": "30s"}}),
        ({"db.networks": ["back"]}, {"db.networks": ["back", "default"]},
         {"db.networks": ["back", "default"]}),
    ],
)  # fmt: skip
def test_option_gives_the_findings_of_the_same_edit(base, edits, values):
    write_stack(base)
    write_stack(edits, "edited.yml")

    def list_keys(*arguments):
        return {key for each in netsim.load(*arguments).findings for key in each.keys}

    changed = list_keys("stack.yml", {f"services.{path}": x for path, x in values.items()})
    assert changed == list_keys("edited.yml") != list_keys("stack.yml")


@pytest.mark.parametrize(("files", "db"), [("stack.yml", "db"), (["a=stack.yml"], "a_db")])
def test_step_of_a_search_gets_the_findings_of_its_values(files, db):
    write_stack({})
    scenario = replace_values(netsim.load(files), {("services", db, "replicas"): 3})

    findings = collect_findings(build_model(scenario))

    deciding = [(x.code, x.subjects) for x in findings if x.verdict_effect != "none"]
    assert deciding == [("unreplicated-data", (db,))]


@pytest.mark.parametrize(
    "edits",
    [
        {"db.deploy.replicas": 3, "web.environment": None},
        {"db.deploy.replicas": 3, "db.x-netsim": {"ignore": ["unreplicated-data"]}},
        {"db.deploy.replicas": 3, "db.command": "postgres --join leader"},
        {"db.labels": ROUTE},
        {"metrics": {"image": "prom/postgres-exporter", "networks": ["back"],
                     "environment": {"DATA_SOURCE_NAME": "postgres://db/shop"}}},
    ],
)  # fmt: skip
def test_finding_off_the_path_or_ignored_has_no_effect(edits):
    write_stack(edits | {"web.ports": ["80:8000"]})
    scenario = (
        "netsim: 1\nstack: stack.yml\nnodes: {node: {count: 2, role: manager}}\n"
        "services: {db: {}}\nload: {users: {from: outside, to: 'web:80', rate: 1/s}}\n"
    )
    Path("s.yaml").write_text(scenario)

    assert {effect for _, effect in check("s.yaml")} == {"none"}


@pytest.mark.parametrize(("host", "effect"), [("db", "fails"), ("shop_db", None)])
def test_name_that_leads_to_another_stack_fails(host, effect):
    for name, port in (("shop", 80), ("blog", 81)):
        url = f"postgres://{host.replace('shop', name)}/x"
        edits = {"web.ports": [f"{port}:8000"], "web.environment.DATABASE_URL": url}
        write_stack(edits, f"{name}.yml")
        text = Path(f"{name}.yml").read_text()
        Path(f"{name}.yml").write_text(text.replace("back: {}", "default: {name: shared}"))

    assert dict(check("shop=shop.yml blog=blog.yml")).get("shared-name") == effect


@pytest.mark.slow
def test_option_lists_the_findings_that_it_adds():
    write_stack({"web.deploy.update_config.order": "start-first"})

    comparison = invoke_json(
        f"compare stack.yml {SWARM} --try host-mode --effort verdict --runs 2 --jobs 1"
    )

    assert "update-stuck" in comparison["options"][0]["findings"]


@pytest.mark.parametrize(
    ("code", "severity", "effect"),
    [
        ("wrong-port", "error", "fails"),
        ("no-common-network", "warning", "none"),
        ("dropped-input", "warning", "prevents_pass"),
    ],
)
def test_stored_finding_gets_the_effect_that_it_had(code, severity, effect):
    stored = {"code": code, "severity": severity, "file": "", "line": 0, "detail": {"code": "x"}}

    assert Finding.model_validate(stored).verdict_effect == effect


def test_resolver_that_forwards_to_itself_is_reported():
    write_stack({"web.dns": "127.0.0.11"})

    assert ("dns-loop", "none") in check("stack.yml")
