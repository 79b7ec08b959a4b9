"""Tests that findings and recommendations neither risk data nor reassure without reason."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.vetoes import find_veto
from netsim.scenario.safety import can_leave_data_behind
from tests.analysis.recommend.proposals import propose
from tests.importers.stack.helpers import list_entry_points, write_services

VOLUMES = """volumes:
  disk: {}
  bound: {driver_opts: {type: none, o: bind, device: /mnt/a}}
  nfs: {driver_opts: {type: nfs, device: ':/a'}}"""
PINNED = "deploy: {placement: {constraints: [node.hostname == one]}}"


@pytest.mark.slow
def test_only_safe_changes_are_allowed(tmp_path: Path) -> None:
    stack = write_services(
        tmp_path,
        "web: {image: a, volumes: ['nfs:/data', 'disk:/app/logs']}",
        "configured: {image: a, volumes: ['./config:/srv/config']}",
        "uploads: {image: a, volumes: ['bound:/data'], x-netsim: {ignore: [local-data]}}",
        "notes: {image: a, volumes: ['./a.sqlite3:/srv/a.sqlite3']}",
        "files: {image: a, volumes: ['${UNSET_DIR}:/data']}",
        "ring: {image: cassandra}",
        "pg: {image: postgres, volumes: ['nfs:/var/lib/postgresql']}",
        "schema: {image: a, command: python manage.py migrate --noinput}",
        "telegram-bot: {image: a}",
        rest=VOLUMES,
    )
    scenario = netsim.load(stack)

    def list_allowed(value: object, *key: str) -> set[str]:
        changes = {
            n: ScenarioChange({("services", n, *key): value}, {}, ()) for n in scenario.services
        }
        return {name for name, change in changes.items() if change.is_allowed(scenario)}

    assert list_allowed(2, "replicas") == {"web", "configured"}
    assert list_allowed("start-first", "update_config", "order") == {"web", "configured"}
    assert list_allowed((), "placement", "constraints") == {"web", "pg", "schema", "telegram-bot"}
    assert scenario.services.keys() - list_allowed(10**15, "stop_grace_period") == {"outer-proxy"}


@pytest.mark.slow
@pytest.mark.parametrize("rule", ["node.labels.db == ${UNSET_A:?}", "node.id == x1", "$UNSET_A"])
def test_pinned_database_is_not_offered_another_node(rule: str, tmp_path: Path) -> None:
    db = f"db: {{image: postgres, deploy: {{placement: {{constraints: ['{rule}']}}}}}}"

    findings = {each.code: each for each in netsim.check(write_services(tmp_path, db)).findings}

    assert findings["pinned-service"].remedy.code == "stack_fix.replicate_data"


@pytest.mark.slow
def test_certificates_and_distributed_minio_need_no_replication(tmp_path: Path) -> None:
    minio = "{image: minio/minio, command: 'server http://m{1...4}/data', volumes: ['/a:/data']}"
    proxy = "lb: {image: traefik, volumes: ['disk:/acme'], labels: [traefik.enable=true]}"
    stack = write_services(tmp_path, proxy, *(f"m{k}: {minio}" for k in "1234"), rest=VOLUMES)

    findings = [each for each in netsim.check(stack).findings if each.code != "assumed-input"]

    fixes = {each.code: each.remedy for each in findings}
    assert {name for each in findings for name in each.subjects} == {"lb"}
    assert fixes["local-volume"].code == "stack_fix.share_certificates"
    assert fixes["ignored-setting"].code == "stack_fix.copy_labels"
    assert not fixes["single-replica"].params["stateful"]


@pytest.mark.full
def test_matrix_promises_nothing_about_pinned_data_or_unreached_services(tmp_path: Path) -> None:
    stack = write_services(
        tmp_path,
        f"api: {{image: a, environment: {{DB_HOST: db}}, {PINNED}}}",
        f"db: {{image: postgres, {PINNED}}}",
        "reports: {image: a}",
    )
    threshold = "failure_matrix.update.reports.errors_for < 1s"

    result = netsim.run(netsim.load(stack, {"thresholds": [threshold]}), runs=1, effort="quick")

    summary = result.summary
    updates = {row.target: row.outcome for row in summary.failure_matrix if row.kind == "update"}
    assert updates.keys() == {"api", "db", "reports"}
    assert [name for name in updates if updates[name] == "not_simulated"] == ["reports"]
    assert summary.unreached_services == ("reports",)
    assert [each.status for each in result.thresholds if each.text == threshold] == ["inconclusive"]
    changed = [key for each in summary.recommendations for key in each.set]
    assert not [key for key in changed if "placement" in key or "outer-proxy" in key]


@pytest.mark.parametrize(("name", "is_reported"), [("host", False), ("edge", True)])
def test_predefined_network_need_not_be_created(
    tmp_path: Path, name: str, *, is_reported: bool
) -> None:
    rest = f"networks: {{outer: {{external: true, name: {name}}}}}"
    stack = write_services(tmp_path, "web: {image: a, networks: [outer]}", rest=rest)

    codes = {each.code for each in netsim.import_stack(stack).findings}

    assert ("external-resource" in codes) == is_reported


def test_only_lasting_services_are_told_to_finish_requests(tmp_path: Path) -> None:
    shell = "image: 'python:3.12', command: sh -c 'python a.py'"
    stack = write_services(
        tmp_path,
        f"web: {{{shell}}}",
        f"once: {{{shell}, deploy: {{restart_policy: {{condition: none}}}}}}",
        f"spare: {{{shell}, deploy: {{replicas: 0}}}}",
    )

    findings = netsim.import_stack(stack).findings

    assert [each.line for each in findings if each.code == "stop-signal"] == [2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "is_entry"),
    [("VITE_PDF_WORKER_URL", True), ("PDF_WORKER_URL", False), ("VITE_PDF_WORKER_TITLE", False)],
)
def test_worker_that_browsers_call_gets_requests(
    tmp_path: Path, key: str, *, is_entry: bool
) -> None:
    stack = write_services(
        tmp_path,
        f"web: {{image: a, ports: ['80:80'], environment: {{{key}: 'https://example.org'}}}}",
        "pdf-worker: {image: b, ports: ['81:80']}",
    )

    assert ("pdf-worker" in list_entry_points(netsim.load(stack))) == is_entry


@pytest.mark.slow
def test_misplaced_variable_is_not_quoted(tmp_path: Path) -> None:
    (tmp_path / "Dockerfile").write_text("FROM node\nENV KEY=sesame\nSTOPSIGNAL $KEY\n")
    (tmp_path / "Caddyfile").write_text(":80 {\n{$KEY}\nreverse_proxy web:80\n}\n")
    stack = write_services(
        tmp_path,
        "web: {image: a, build: .}",
        "edge: {image: caddy, environment: [KEY=sesame], volumes: ['.:/etc/caddy']}",
    )

    report = netsim.check(netsim.load(stack)).to_json()

    assert "proxy-setting" in report
    assert "sesame" not in report


@pytest.mark.slow
@pytest.mark.parametrize(("cookie", "count"), [("", 1), ("sticky.cookie=true", 0)])
def test_sticky_sessions_rule_out_the_vip(cookie: str, count: int, tmp_path: Path) -> None:
    prefix = "traefik.http.services.web.loadbalancer."
    labels = ["traefik.enable=true", *(prefix + x for x in ("server.port=80", cookie) if x)]
    stack = write_services(tmp_path, f"web: {{image: a, deploy: {{labels: {labels}}}}}")

    assert len(propose("proxy_vip", netsim.load(stack), "web")) == count


@pytest.mark.slow
@pytest.mark.parametrize(("mounts", "is_admitted"), [([], True), (["./a.conf:/a.conf:ro"], False)])
def test_no_proposal_adds_a_node_that_lacks_a_mounted_file(
    mounts: list[str], tmp_path: Path, *, is_admitted: bool
) -> None:
    placement = "{placement: {constraints: [node.role == manager]}}"
    stack = write_services(tmp_path, f"web: {{image: a/b, volumes: {mounts}, deploy: {placement}}}")
    scenario = netsim.load(stack, netsim.Overrides(nodes="3x4:1"))
    change = propose("managers", scenario, "managers")[0]

    veto = find_veto(change, Experiment(scenario), lambda: change.apply_to(scenario))

    assert (veto and veto.code) == (None if is_admitted else "veto.needs_its_node")


@pytest.mark.slow
def test_members_of_a_replica_set_can_leave_their_data_behind(tmp_path: Path) -> None:
    member = "{image: mongo, command: --replSet rs0, volumes: ['disk:/data/db']}"
    stack = write_services(tmp_path, *(f"mongo{n}: {member}" for n in (1, 2, 3)), rest=VOLUMES)

    assert can_leave_data_behind(netsim.load(stack))
