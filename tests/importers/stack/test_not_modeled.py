"""Tests of the list of settings that the simulation leaves out."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.cli.main import main
from netsim.core.data_files import load_data_table
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.not_modeled import find_unmodeled_settings
from netsim.importers.stack.proxies import list_proxies
from netsim.scenario.findings import load_finding_kinds

LOKI_STACK = """\
services:
  web:
    image: example/web:1
    ports: ["80:8080"]
    logging:
      driver: loki
      options: {loki-url: "http://127.0.0.1:3100/loki/api/v1/push"}
"""
SCENARIO = """\
netsim: 1
stack: stack.yml
duration: 1s
warmup: 100ms
runs: 2
nodes: {box: {role: manager}}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
"""


def list_entries(*texts: str) -> list[tuple[str, str, int]]:
    stack = parse_stack([(f"{index}.yml", text) for index, text in enumerate(texts)], {})
    entries = [*find_unmodeled_settings(stack)]
    entries += [entry for proxy in list_proxies(stack).values() for entry in proxy.findings]
    return [(entry.code, entry.file, entry.line) for entry in entries]


def with_label(label: str) -> str:
    return f"deploy: {{labels: ['{label}']}}"


@pytest.mark.parametrize(
    ("setting", "code"),
    [
        ("logging: {driver: fluentd, options: {fluentd-address: logs}}", "logging-driver"),
        ("volumes: ['/mnt/nfs/media:/media']", "network-volume"),
        (with_label("traefik.http.middlewares.a.ratelimit.average=5"), "proxy-label"),
        (with_label("traefik.http.services.a.loadbalancer.sticky.cookie=true"), "proxy-label"),
        (with_label("traefik.http.routers.a.middlewares=auth,rate-limit@file"), "proxy-label"),
        (with_label("traefik.feature.of.next.year=1"), "proxy-label"),
        (with_label("caddy.reverse_proxy.lb_policy=first"), "proxy-label"),
        (with_label("swarm.autoscaler.maximum=9"), "controller-label"),
        ("ports: ['[::]:80:80']", "ipv6"),
        ("networks: {default: {ipv6_address: '2001:db8::9'}}", "ipv6"),
        ("sysctls: [net.core.somaxconn=4096]", "kernel-setting"),
        ("sysctls: {net.core.somaxconn: 4096}", "kernel-setting"),
        ("ulimits: {nproc: {soft: 10, hard: 20}}", "kernel-setting"),
        ("environment: {DB_POOL_SIZE: 3}", "runtime-setting"),
        ("command: ./serve --workers 3", "other-setting"),
        ("command: redis-server --io-threads 4", "runtime-setting"),
        ("deploy: {resources: {reservations: {devices: [{driver: nvidia}]}}}", "device"),
        ("extends: {file: base.yml, service: web}", "compose-feature"),
        ("profiles: [debug]", "compose-feature"),
        ("deploy: {placement: {constraints: [node.id == abc]}}", "other-setting"),
        ("mem_limit: 1g", "other-setting"),
        ("key_of_next_year: true", "other-setting"),
        ("deploy: {update_config: {key_of_next_year: 1}}", "other-setting"),
    ],
)
def test_service_setting_is_listed_with_its_line(setting: str, code: str) -> None:
    assert list_entries(f"services:\n  web:\n    image: a\n    {setting}\n") == [(code, "0.yml", 4)]


@pytest.mark.parametrize(
    ("section", "code"),
    [
        ("volumes: {a: {driver_opts: {type: nfs, o: addr=nas, device: ':/a'}}}", "network-volume"),
        ("volumes: {a: {driver: rexray/ebs}}", "network-volume"),
        ("networks: {a: {enable_ipv6: true}}", "ipv6"),
        ("networks: {a: {ipam: {config: [{subnet: 'fd00::/64'}]}}}", "ipv6"),
        ("networks: {a: {driver_opts: {secure: 'true'}}}", "other-setting"),
        ("include: [other.yml]", "compose-feature"),
        ("models: {a: {model: b}}", "other-setting"),
    ],
)
def test_top_level_setting_is_listed_with_its_line(section: str, code: str) -> None:
    assert list_entries(f"services: {{web: {{image: a}}}}\n{section}\n") == [(code, "0.yml", 2)]


@pytest.mark.parametrize(
    ("service", "section", "intended"),
    [
        ("deploy: {replcas: 3}", "", "replicas"),
        ("helthcheck: {test: 'true', retries: 2}", "", "healthcheck"),
        ("deploy: {resources: {limiits: {cpus: '1'}}}", "", "limits"),
        ("ports: [{target: 80, publisshed: 80}]", "", "published"),
        ("", "networks: {a: {drivver: overlay}}", "driver"),
        ("", "nettworks: {a: {driver: overlay}}", "networks"),
    ],
)
def test_misspelled_key_is_only_an_error(service: str, section: str, intended: str) -> None:
    text = f"services:\n  web:\n    image: a\n    {service}\n{section}\n"

    (error,) = parse_stack([("0.yml", text)], {}).findings

    assert error.code == "deploy-error"
    assert error.remedy is not None
    assert error.remedy.params == {"name": intended}
    assert list_entries(text) == []


def test_ordinary_stack_lists_nothing() -> None:
    text = """
version: "3.8"
x-logging: &logging {driver: json-file, options: {max-size: 10m}}
services:
  web:
    image: example/web:1
    user: www
    command: gunicorn app --threads 2
    environment: {WEB_CONCURRENCY: 3, DATABASE_URL: "postgres://db/shop"}
    ports: ["80:8080"]
    volumes: ["data:/data", "/etc/localtime:/etc/localtime:ro"]
    secrets: [key]
    logging: *logging
    healthcheck: {test: "true", interval: 5s}
    deploy:
      replicas: 2
      resources: {limits: {cpus: "1", memory: 1G}}
      labels:
        com.example.team: shop
        traefik.http.routers.web.rule: Host(`shop.example`)
        traefik.http.routers.web.tls.certresolver: acme
        traefik.http.middlewares.https.redirectscheme.scheme: https
        traefik.http.services.web.loadbalancer.server.port: 8080
volumes: {data: {driver: local, driver_opts: {type: none, o: bind, device: /srv/data}}}
secrets: {key: {external: true}}
networks: {default: {driver_opts: {encrypted: ""}}}
"""
    assert list_entries(text) == []


def test_override_file_adds_and_removes_entries() -> None:
    override = "services:\n  web:\n    logging: {driver: %s}\n"

    assert list_entries(LOKI_STACK, override % "local") == []
    assert list_entries(LOKI_STACK, override % "gelf") == [("logging-driver", "1.yml", 3)]


def test_every_class_of_the_allow_list_is_a_registered_code() -> None:
    classes = {rule["class"] for rule in load_data_table("modeled_keys.yaml")["rules"]}

    groups = {load_finding_kinds()[code].group for code in classes - {"modeled", "irrelevant"}}
    assert groups == {"not_modeled"}


@pytest.mark.parametrize(("mode", "codes"), [("ingress", ["ipv6"]), ("host", [])])
def test_localhost_can_mean_ipv6_only_for_the_routing_mesh(mode: str, codes: list[str]) -> None:
    scenario = loads(f"""netsim: 1
nodes: {{box: {{role: manager}}}}
services: {{web: {{ports: [{{published: 4001, target: 80, mode: {mode}}}]}}}}
load: {{curl: {{from: box-1, to: "localhost:4001", rate: 2/s}}}}
""")

    assert [entry.code for entry in scenario.not_modeled] == codes


def test_process_limit_is_listed_once_for_a_stack_and_for_a_scenario(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text(
        "services: {web: {image: a, deploy: {resources: {limits: {pids: 9}}}}}\n"
    )
    own = {"services.web.resources.limits.pids": 9}
    text = "netsim: 1\nnodes: {box: {role: manager}}\nservices: {web: {}}\n"

    for scenario in (netsim.load(tmp_path / "stack.yml"), loads(text, overrides=own)):
        assert [entry.code for entry in scenario.not_modeled] == ["kernel-setting"]


@pytest.mark.full
def test_every_output_names_the_logging_driver_of_an_included_stack(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("stack.yml").write_text(LOKI_STACK)
    Path("swarm.yaml").write_text(SCENARIO)
    commands = (
        "check swarm.yaml",
        "import stack.yml -o imported.yaml",
        "run swarm.yaml --effort verdict --jobs 1 -o out --summary summary.md",
    )
    outputs = []
    for command in commands:
        assert main(command.split()) == 0
        outputs.append(capsys.readouterr().out)
    outputs += [
        Path(name).read_text(encoding="utf-8") for name in ("summary.md", "out/report.html")
    ]

    assert ["stack.yml:6" in output for output in outputs] == [True] * 5
    (entry,) = json.loads(Path("out/result.json").read_text())["summary"]["not_modeled"]
    assert (entry["code"], entry["file"], entry["line"]) == ("logging-driver", "stack.yml", 6)
    assert "loki" in entry["text"]
    assert netsim.load_result("out").summary.not_modeled[0].subjects == ("web",)


def test_variable_of_a_pooler_is_listed_only_if_no_call_uses_it() -> None:
    text = """services:
  db: {image: postgres}
  pool:
    image: edoburu/pgbouncer
    environment:
      DB_HOST: db
      DEFAULT_POOL_SIZE: 5
      RESERVE_POOL_SIZE: 2
"""
    assert [line for code, _, line in list_entries(text) if code == "runtime-setting"] == [8]
