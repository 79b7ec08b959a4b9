"""Each check of a stack reports the services that have its problem, and no others."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.harm_levels import HarmLevel
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.lint import collect_findings, lint_stack
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.several_stacks import combine_stacks
from netsim.scenario.findings import Finding
from tests.importers.stack.helpers import constrain, parse_services, read_services_with_files

SOCKET = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']"
PINNED = constrain("node.hostname == ant")
START_FIRST = "update_config: {order: start-first}"
HOST_PORT = "ports: [{target: 80, published: 80, mode: host}]"
RULE = "'traefik.http.routers.a.rule=Host(`a`)'"
#: With this, users call a service.
PUBLIC = "x-netsim: {role: app}"


def lint(stack: Stack, code: str) -> list[Finding]:
    return [each for each in lint_stack(stack, infer_calls(stack)) if each.code == code]


def find(code: str, *services: str, rest: str = "") -> dict[str, Finding]:
    """Return the findings with a code by their subjects."""
    return {" ".join(x.subjects): x for x in lint(parse_services(*services, rest=rest), code)}


def test_constraints_that_contradict_each_other_or_name_amd64_are_impossible() -> None:
    found = find(
        "impossible-constraint",
        f"both: {{image: a, {constrain('node.labels.a == x', 'node.labels.a == y')}}}",
        f"amd: {{image: a, {constrain('node.platform.arch == amd64')}}}",
        f"same: {{image: a, {constrain('node.labels.a == x', 'node.labels.a == X')}}}",
        f"fine: {{image: a, {constrain('node.labels.a == amd64', 'node.labels.a != y')}}}",
    )
    assert list(found) == ["both", "amd"]


def test_required_label_is_named_once_with_its_services() -> None:
    found = find(
        "missing-node-label",
        f"a: {{image: a, {constrain('node.labels.tier == web')}}}",
        f"b: {{image: a, {constrain('node.labels.tier == web', 'node.role == worker')}}}",
        f"c: {{image: a, {constrain('engine.labels.os == alpine')}}}",
    )
    fixes = {key: each.remedy and each.remedy.params for key, each in found.items()}
    assert fixes == {"a b": {"label": "tier", "value": "web"}, "c": None}


def test_published_port_of_a_store_is_worse_than_that_of_a_tool() -> None:
    images = ["postgres", "redis", "rabbitmq", "solr", "socket-proxy", "adminer", "prometheus"]
    found = find(
        "exposed-port",
        *(f"{x}: {{image: {x}, ports: ['{n}:80']}}" for n, x in enumerate([*images, "a"], 81)),
        "picked: {image: postgres, ports: [5432]}",
    )
    assert list(found) == images
    assert [name for name, each in found.items() if each.detail.params["is_docker"]] == [images[4]]
    harms = [found[name].harm for name in ("postgres", "adminer", "prometheus")]
    assert harms == [HarmLevel.LASTING_OUTAGE, HarmLevel.LOST_RESERVE, HarmLevel.LOST_RESERVE]


def test_client_of_the_swarm_api_must_run_on_a_manager() -> None:
    found = find(
        "swarm-api-on-worker",
        f"free: {{image: traefik, {SOCKET}}}",
        f"ui: {{image: portainer/portainer-ce, {SOCKET}, {constrain('node.role != manager')}}}",
        f"cron: {{image: x/swarm-cronjob, {SOCKET}, {constrain('node.labels.a == manager')}}}",
        f"managed: {{image: traefik, {SOCKET}, {constrain('node.role == manager')}}}",
        f"pinned: {{image: traefik, {SOCKET}, {PINNED}}}",
        f"local: {{image: traefik, {SOCKET}, command: --providers.docker}}",
        f"agent: {{image: portainer/agent, {SOCKET}}}",
        f"other: {{image: a, {SOCKET}}}",
        "blind: {image: traefik}",
    )
    assert list(found) == ["free", "ui", "cron"]


def test_each_kind_of_external_resource_must_be_created() -> None:
    rest = (
        "configs: {a: {external: true}, b: {external: false}}\nsecrets: {c: {external: {name: d}}}"
    )
    (finding,) = lint(parse_services("web: {image: a}", rest=rest), "external-resource")
    assert [each.params for each in finding.detail.params["groups"]] == [
        {"kind": "config", "names": ("a",)},
        {"kind": "secret", "names": ("d",)},
    ]


def test_address_needs_a_common_network_but_a_dependency_does_not() -> None:
    (finding,) = find(
        "no-common-network",
        "web: {image: a, environment: [A_HOST=api, B_HOST=near], depends_on: [db]}",
        "api: {image: a, networks: [back]}",
        "near: {image: a, networks: [back, default]}",
        "db: {image: postgres, networks: [back]}",
    ).values()
    assert finding.remedy.params == {"service": "web", "networks": ("back",)}


def test_obstacle_to_a_second_task_decides_the_fix() -> None:
    (finding,) = find(
        "single-replica",
        f"plain: {{image: a, {PUBLIC}}}",
        f"limited: {{image: a, {PUBLIC}, deploy: {{placement: {{max_replicas_per_node: 1}}}}}}",
        f"bound: {{image: a, {PUBLIC}, {HOST_PORT}}}",
        "lb: {image: caddy, ports: ['443:443'], volumes: ['certs:/data']}",
        f"telegram-bot: {{image: a, {PUBLIC}}}",
        f"pair: {{image: a, {PUBLIC}, deploy: {{replicas: 2}}}}",
        f"everywhere: {{image: a, {PUBLIC}, deploy: {{mode: global}}}}",
        "accepted: {image: a, x-netsim: {role: app, ignore: [single-replica]}}",
    ).values()
    assert finding.remedy.params == {
        "stateless": ("plain",),
        "one_per_node": ("limited", "bound"),
        "certificates": ("lb",),
        "local_files": (),
        "stateful": (),
    }


def test_update_needs_an_old_task_that_serves_and_a_check_of_the_new_one() -> None:
    services = (
        f"single: {{image: a, {PUBLIC}}}",
        f"batch: {{{PUBLIC}, deploy: {{replicas: 2, update_config: {{parallelism: 2}}}}}}",
        f"pair: {{image: a, {PUBLIC}, deploy: {{replicas: 2}}}}",
        f"off: {{image: a, {PUBLIC}, deploy: {{{START_FIRST}}}, healthcheck: {{disable: true}}}}",
        f"safe: {{image: a, {PUBLIC}, deploy: {{{START_FIRST}}}, healthcheck: {{test: x}}}}",
        f"telegram-bot: {{image: a, {PUBLIC}}}",
    )
    (downtime,) = find("update-downtime", *services).values()
    assert downtime.detail.params == {"services": ("single", "batch"), "batched": ("batch",)}
    assert list(find("missing-healthcheck", *services)) == ["pair off"]


def test_new_task_is_certain_to_wait_if_no_other_node_may_take_it() -> None:
    limit = "placement: {max_replicas_per_node: %d}"
    found = find(
        "update-needs-node",
        f"a: {{image: a, deploy: {{{START_FIRST}, {limit % 1}}}}}",
        f"b: {{image: a, {HOST_PORT}, deploy: {{{START_FIRST}, mode: global}}}}",
        f"c: {{image: a, {HOST_PORT}, {constrain('node.hostname == ant', deploy=START_FIRST)}}}",
        f"d: {{image: a, deploy: {{{START_FIRST}, {limit % 2}}}}}",
        f"e: {{image: a, {HOST_PORT}, deploy: {{update_config: {{order: stop-first}}}}}}",
    )
    assert {
        k: (x.detail.params["is_port"], x.detail.params["is_certain"]) for k, x in found.items()
    } == {
        "a": (False, False),
        "b": (True, True),
        "c": (True, True),
    }


def test_scheduler_must_not_overlap_with_its_replacement() -> None:
    found = find(
        "update-overlap",
        f"beat: {{image: a, command: celery -A shop beat, deploy: {{{START_FIRST}}}}}",
        f"web: {{image: a, deploy: {{{START_FIRST}}}}}",
    )
    assert {name: x.detail.params["is_data_store"] for name, x in found.items()} == {"beat": False}


def test_only_a_slow_start_with_a_check_needs_a_start_period() -> None:
    found = find(
        "missing-start-period",
        "a: {image: a, command: sh -c 'npm install && npm start', healthcheck: {test: x}}",
        "b: {image: a, command: sh -c 'npm install && npm start', healthcheck: {disable: true}}",
        "c: {image: a, command: npm start, healthcheck: {test: x}}",
    )
    assert list(found) == ["a"]


def test_window_is_a_risk_if_all_restarts_fit_into_it() -> None:
    # The default delay is 5 s.
    policies = {"a": (3, "16s"), "b": (3, "15s"), "c": (1, "60s")}
    template = "{}: {{image: a, deploy: {{restart_policy: {{max_attempts: {}, window: {}}}}}}}"
    services = (template.format(name, *policy) for name, policy in policies.items())
    assert list(find("restart-window", *services)) == ["a"]


def test_local_files_are_a_risk_only_for_a_lasting_service_that_can_move() -> None:
    volume = "volumes: ['files:/data']"
    found = find(
        "local-volume",
        f"web: {{image: a, {volume}}}",
        "lb: {image: traefik, volumes: ['files:/acme']}",
        f"prom: {{image: prom/prometheus, {volume}}}",
        f"grafana: {{image: grafana/grafana, {volume}}}",
        f"pinned: {{image: a, {volume}, {PINNED}}}",
        f"everywhere: {{image: a, {volume}, deploy: {{mode: global}}}}",
        f"pair: {{image: a, {volume}, deploy: {{replicas: 2}}}}",
        f"stopped: {{image: a, {volume}, deploy: {{replicas: 0}}}}",
        f"migrate: {{image: a, {volume}}}",
    )
    assert {name: each.harm for name, each in found.items()} == {
        "web": HarmLevel.DATA_LOSS,
        "lb": HarmLevel.BRIEF_OUTAGE,
        "prom": HarmLevel.LOST_RESERVE,
    }
    assert found["lb"].remedy.code == "stack_fix.share_certificates"


def test_only_a_running_database_needs_a_volume() -> None:
    found = find(
        "no-data-volume",
        "bare: {image: postgres}",
        "anonymous: {image: mysql, volumes: [/var/lib/mysql]}",
        "kept: {image: mysql, volumes: ['data:/var/lib/mysql']}",
        "stopped: {image: postgres, deploy: {replicas: 0}}",
        "once: {image: postgres, deploy: {mode: replicated-job}}",
        "kv: {image: redis}",
    )
    assert list(found) == ["bare", "anonymous"]


def test_misplaced_volume_is_reported_unless_a_setting_can_move_the_data() -> None:
    volume = "volumes: ['data:/data']"
    found = find(
        "wrong-data-mount",
        f"a: {{image: 'postgres:17', {volume}}}",
        f"b: {{image: 'docker.io/library/mariadb:11', {volume}}}",
        f"c: {{image: 'postgres:17', {volume}, env_file: absent.env}}",
        f"d: {{image: 'postgres:17@sha256:00', {volume}}}",
        f"e: {{image: 'mysql:8', {volume}, configs: [settings]}}",
        "f: {image: 'mysql:8', volumes: ['data:/data', './my.cnf:/etc/my.cnf']}",
    )
    assert {name: each.detail.params["directory"] for name, each in found.items()} == {
        "a": "/var/lib/postgresql/data",
        "b": "/var/lib/mysql",
    }


@pytest.mark.parametrize(("host", "is_split"), [("ant", False), ("bee", True)])
def test_volume_is_shared_only_on_one_node(host: str, *, is_split: bool) -> None:
    found = find(
        "shared-local-volume",
        f"a: {{image: a, volumes: ['files:/data'], {PINNED}}}",
        f"b: {{image: a, volumes: ['files:/data'], {constrain(f'node.hostname == {host}')}}}",
    )
    assert list(found) == ["a b"] * is_split


def test_replicas_that_diverge_lose_data_only_in_a_database() -> None:
    pair = "deploy: {replicas: 2}"
    found = find(
        "unreplicated-data",
        f"db: {{image: postgres, {pair}}}",
        f"kv: {{image: redis, {pair}}}",
        f"lb: {{image: traefik, volumes: ['files:/acme'], {pair}}}",
        f"copy: {{image: redis, command: redis-server --replicaof kv 6379, {pair}}}",
        f"ring: {{image: cockroachdb/cockroach, command: 'start --join ring:26257', {pair}}}",
        f"grafana: {{image: grafana/grafana, volumes: ['files:/data'], {pair}}}",
    )
    assert {name: (each.harm, each.remedy.code) for name, each in found.items()} == {
        "db": (HarmLevel.DATA_LOSS, "stack_fix.one_replica"),
        "kv": (HarmLevel.LASTING_OUTAGE, "stack_fix.one_replica"),
        "lb": (HarmLevel.LASTING_OUTAGE, "stack_fix.share_certificates"),
    }


def test_relative_path_exists_only_where_a_service_is_pinned() -> None:
    found = find(
        "relative-bind-mount",
        "a: {image: a, volumes: ['./conf:/conf']}",
        f"b: {{image: a, volumes: ['./conf:/conf'], {PINNED}}}",
        "c: {image: a, volumes: ['/srv/conf:/conf']}",
    )
    assert list(found) == ["a"]


def test_traefik_does_not_see_the_labels_of_a_container() -> None:
    stack = parse_services(
        "lb: {image: traefik, command: --providers.swarm}",
        f"lost: {{image: a, labels: [{RULE}]}}",
        f"extra: {{image: a, labels: [traefik.enable=true], deploy: {{labels: [{RULE}]}}}}",
        f"both: {{image: a, labels: [{RULE}, team=a], deploy: {{labels: [{RULE}]}}}}",
    )
    findings = [x for x in lint_stack(stack, []) if x.detail.code == "stack.ignored_labels"]
    assert [(*x.subjects, x.code) for x in findings] == [
        ("lost", "traefik-labels"),
        ("extra", "ignored-setting"),
    ]


@pytest.mark.parametrize(
    ("settings", "is_local"),
    [
        ("environment: [TRAEFIK_PROVIDERS_DOCKER=true]", True),
        ("command: --providers.docker --providers.docker.swarmMode=false", True),
        ("command: --providers.docker --providers.docker.swarmMode=true", False),
        ("command: --providers.docker --providers.swarm", False),
        ("command: --providers.docker=false", False),
    ],
)
def test_docker_provider_alone_sees_only_local_tasks(settings: str, *, is_local: bool) -> None:
    assert bool(find("traefik-local-tasks", f"lb: {{image: traefik, {settings}}}")) == is_local


@pytest.mark.parametrize(
    ("flag", "networks"), [("--ping", ["edge"]), ("--providers.swarm.network=edge", [])]
)
def test_traefik_must_be_told_which_network_to_use(flag: str, networks: list[str]) -> None:
    found = find(
        "traefik-network",
        f"lb: {{image: traefik, command: {flag}}}",
        f"two: {{image: a, networks: [default, public], deploy: {{labels: [{RULE}]}}}}",
        f"one: {{image: a, deploy: {{labels: [{RULE}]}}}}",
        rest="networks: {public: {external: true, name: edge}}",
    )
    assert [each.remedy.params["network"] for each in found.values()] == networks


def test_ignore_rule_applies_only_to_its_own_stack() -> None:
    web = "web: {image: a, ports: ['80:80'], %s}"
    stack = combine_stacks(
        {
            "blog": parse_services(web % "x-netsim: {ignore: [single-replica]}"),
            "shop": parse_services(web % ""),
        }
    )
    findings = collect_findings(stack, [], [])
    assert [x.subjects for x in findings if x.code == "single-replica"] == [("shop_web",)]


def test_missing_files_and_variables_are_one_note_that_knows_dotenv(tmp_path: Path) -> None:
    stack = read_services_with_files(
        tmp_path,
        {"present": "", ".env": "TAG=1"},
        "web: {image: 'a:${TAG}', environment: {A: '${KEY:?}'}}",
        rest="configs: {a: {file: present}, b: {file: lost.conf}, c: {external: true, file: x}}\n"
        "secrets: {d: {file: lost.key}}",
    )
    found = {each.code: each for each in collect_findings(stack, [], stack.findings)}
    assert found["not-checked"].detail.params == {
        "variables": ("KEY", "TAG"),
        "files": ("lost.conf", "lost.key"),
        "defaults": (),
    }
    assert found["not-checked"].remedy.params == {"from_dotenv": True, "variables": ("KEY",)}
    assert "stack-rejected" not in found


def test_excluding_the_workers_keeps_a_service_on_the_managers() -> None:
    rule = constrain("node.role != worker")
    assert find("swarm-api-on-worker", f"lb: {{image: traefik, {SOCKET}, {rule}}}") == {}


def test_data_that_can_move_names_its_kind_of_mount_and_node() -> None:
    found = find(
        "local-data",
        "free: {image: mongo, volumes: ['/srv/a:/data/db']}",
        f"kept: {{image: mongo, volumes: ['one:/data/db'], {constrain('node.role == manager')}}}",
        f"work: {{image: mongo, volumes: ['two:/data/db'], {constrain('node.role == worker')}}}",
    )
    assert {
        k: (x.detail.params["is_volume"], x.remedy.params["host"]) for k, x in found.items()
    } == {
        "free": (False, "node"),
        "kept": (True, "manager"),
        "work": (True, "node"),
    }


def test_only_a_running_database_on_a_fixed_node_has_pinned_data() -> None:
    labeled = constrain("node.labels.db == yes")
    services = (
        f"named: {{image: mongo, volumes: ['one:/data/db'], {PINNED}}}",
        f"labeled: {{image: mongo, volumes: ['two:/data/db'], {labeled}}}",
        f"web: {{image: a, volumes: ['three:/files'], {PUBLIC}, {PINNED}}}",
        f"migrate: {{image: a, {PINNED}}}",
        f"grafana: {{image: grafana/grafana, {PINNED}}}",
        f"stopped: {{image: a, {constrain('node.hostname == ant', deploy='replicas: 0')}}}",
    )
    has_label = {
        k: bool(x.detail.params["label"]) for k, x in find("pinned-data", *services).items()
    }
    assert has_label == {"named": False, "labeled": True}
    assert list(find("pinned-service", *services[2:])) == ["web"]


def test_postgres_18_refuses_the_data_directory_of_older_releases() -> None:
    found = find(
        "wrong-data-mount",
        "old: {image: 'postgres:18', volumes: ['one:/var/lib/postgresql/data']}",
        "off: {image: 'postgres:18', volumes: ['two:/data']}",
        "new: {image: 'postgres:18', volumes: ['three:/var/lib/postgresql']}",
    )
    assert {k: x.detail.params["may_refuse"] for k, x in found.items()} == {
        "old": True,
        "off": False,
    }


def test_store_may_not_take_longer_to_stop_than_swarm_waits() -> None:
    found = find(
        "slow-stop",
        "db: {image: postgres, stop_grace_period: 1m1s}",
        "quick: {image: postgres, stop_grace_period: 1m}",
        "web: {image: a, stop_grace_period: 5m}",
    )
    assert list(found) == ["db"]


def test_store_that_stops_first_does_not_overlap() -> None:
    db = "db: {image: postgres, deploy: {update_config: {order: stop-first}}}"
    assert find("update-overlap", db) == {}


def test_copies_of_a_store_are_counted_unless_it_runs_everywhere() -> None:
    found = find(
        "unreplicated-data",
        "three: {image: postgres, deploy: {replicas: 3}}",
        "all: {image: postgres, deploy: {mode: global}}",
    )
    assert {k: (x.detail.params["replicas"], x.remedy.code) for k, x in found.items()} == {
        "three": (3, "stack_fix.one_replica"),
        "all": (None, "stack_fix.not_global"),
    }


def test_single_task_is_told_to_start_first_and_a_batch_to_shrink() -> None:
    (finding,) = find(
        "update-downtime",
        f"single: {{image: a, {PUBLIC}}}",
        f"checked: {{image: a, {PUBLIC}, healthcheck: {{test: x}}}}",
        f"batch: {{{PUBLIC}, deploy: {{replicas: 3, update_config: {{parallelism: 0}}}}}}",
        f"everywhere: {{image: a, {PUBLIC}, deploy: {{mode: global}}}}",
    ).values()
    assert [finding.remedy.params[key] for key in ("stateless", "unchecked", "batched")] == [
        ("single", "checked"),
        ("single",),
        ("batch",),
    ]


def test_anonymous_volumes_are_never_shared() -> None:
    assert find("shared-local-volume", *(f"{x}: {{image: a, volumes: [/a]}}" for x in "ab")) == {}


def test_image_that_is_built_needs_a_name_and_a_registry(tmp_path: Path) -> None:
    stack = read_services_with_files(
        tmp_path,
        {"Dockerfile": "FROM debian"},
        "unnamed: {build: .}",
        f"bare: {{build: ., image: shop, {PUBLIC}}}",
        f"tagged: {{build: ., image: 'acme/shop:local', {PUBLIC}}}",
        f"pushed: {{build: ., image: acme/shop, {PUBLIC}}}",
        f"variable: {{build: ., image: '${{REGISTRY}}shop', {PUBLIC}}}",
        f"pinned: {{build: ., image: blog, {PUBLIC}, {PINNED}}}",
    )
    assert [x.subjects for x in lint(stack, "build-without-image")] == [("unnamed",)]
    assert [x.subjects for x in lint(stack, "local-image")] == [("bare", "tagged")]


def test_docker_provider_cannot_serve_routes_that_are_only_in_deploy_labels() -> None:
    routed = f"deploy: {{labels: [{RULE}]}}"
    stack = parse_services(
        f"lb: {{image: traefik, command: --providers.docker, {routed}}}",
        f"lost: {{image: a, {routed}}}",
        f"both: {{image: a, labels: [{RULE}], {routed}}}",
        f"own: {{image: a, labels: [{RULE}]}}",
        "plain: {image: a}",
    )
    (finding,) = lint(stack, "traefik-local-tasks")
    assert (finding.detail.params["routed"], finding.harm) == (("lost",), HarmLevel.CANNOT_SERVE)
    assert lint(stack, "traefik-labels") == []


def test_call_to_another_stack_needs_a_common_network() -> None:
    blog = parse_services("web: {image: a, environment: [A_HOST=shop_api]}")
    stack = combine_stacks({"blog": blog, "shop": parse_services("api: {image: a}")})
    (finding,) = (
        x for x in collect_findings(stack, infer_calls(stack), []) if x.code == "no-common-network"
    )
    assert finding.remedy.params == {"service": "blog_web", "networks": ("shop_default",)}
