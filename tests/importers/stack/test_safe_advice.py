"""Tests that findings and recommendations neither risk data nor reassure without reason."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.advice.change import ScenarioChange
from tests.importers.stack.helpers import write_services

VOLUMES = """volumes:
  disk: {}
  bound: {driver_opts: {type: none, o: bind, device: /mnt/a}}
  nfs: {driver_opts: {type: nfs, device: ':/a'}}"""
PINNED = "deploy: {placement: {constraints: [node.hostname == one]}}"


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
    assert scenario.services.keys() - list_allowed(1, "stop_grace_period") == {"outer-proxy"}


@pytest.mark.parametrize("rule", ["node.labels.db == ${UNSET_A:?}", "node.id == x1", "$UNSET_A"])
def test_pinned_database_is_not_offered_another_node(rule: str, tmp_path: Path) -> None:
    db = f"db: {{image: postgres, deploy: {{placement: {{constraints: ['{rule}']}}}}}}"

    findings = {each.code: each for each in netsim.check(write_services(tmp_path, db)).findings}

    assert findings["single-point.placement"].remedy.code == "stack_fix.replicate_data"


def test_certificates_and_distributed_minio_need_no_replication(tmp_path: Path) -> None:
    minio = "{image: minio/minio, command: 'server http://m{1...4}/data', volumes: ['/a:/data']}"
    proxy = "lb: {image: traefik, volumes: ['disk:/acme'], labels: [traefik.enable=true]}"
    stack = write_services(tmp_path, proxy, *(f"m{k}: {minio}" for k in "1234"), rest=VOLUMES)

    findings = [each for each in netsim.check(stack).findings if each.code != "assumed-input"]

    fixes = {each.code: each.remedy for each in findings}
    assert {name for each in findings for name in each.subjects} == {"lb"}
    assert fixes["local-data"].code == "stack_fix.share_certificates"
    assert fixes["ignored-setting"].code == "stack_fix.copy_labels"
    assert not fixes["single-replica"].params["stateful"]


@pytest.mark.slow
def test_matrix_promises_nothing_about_pinned_data_or_unreached_services(tmp_path: Path) -> None:
    stack = write_services(
        tmp_path,
        f"api: {{image: a, environment: {{DB_HOST: db}}, {PINNED}}}",
        f"db: {{image: postgres, {PINNED}}}",
        "reports: {image: a}",
    )
    threshold = "failure_matrix.update.reports.errors_for < 1s"

    result = netsim.run(netsim.load(stack, {"thresholds": [threshold]}), runs=1, advice="quick")

    summary = result.summary
    updates = {row.target: row.outcome for row in summary.failure_matrix if row.kind == "update"}
    assert updates.keys() == {"api", "db", "reports"}
    assert [name for name in updates if updates[name] == "not_simulated"] == ["reports"]
    assert summary.unreached_services == ("reports",)
    assert [each.status for each in result.thresholds if each.text == threshold] == ["inconclusive"]
    changed = [key for each in summary.recommendations for key in each.set]
    assert not [key for key in changed if "placement" in key or "outer-proxy" in key]
