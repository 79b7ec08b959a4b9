"""Tests that what netsim assumes and proposes for a stack fits what its files show."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.proposals import propose_changes
from netsim.core.time_units import PS_PER_S
from netsim.scenario.calls import iter_calls
from tests.importers.stack.helpers import write_services

WEB = "web: {image: example/web, ports: ['80:80'], environment: {DB_HOST: store}}"


def write_limited_site(folder: Path, key: str, directive: str = "") -> str:
    (folder / "site.conf").write_text(
        f"limit_req_zone {key} zone=each:1m rate=10r/s; {directive}"
        "server { location / { limit_req zone=each; proxy_pass http://app; } }"
    )
    port = "traefik.http.services.a.loadbalancer.server.port=80"
    router = f"deploy: {{labels: ['traefik.http.routers.a.rule=Host(`a`)', {port}]}}"
    swarm = "command: [--providers.swarm], volumes: ['/var/run/docker.sock:/var/run/docker.sock']"
    stack = write_services(
        folder,
        f"lb: {{image: traefik, ports: [{{target: 80, published: 80, mode: host}}], {swarm}}}",
        f"site: {{image: nginx, volumes: ['./site.conf:/etc/nginx/conf.d/a.conf'], {router}}}",
        "app: {image: a}",
    )
    return str(stack)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "code"),
    [("$remote_addr", "change.real_address"), ("$server_name", "change.rate_limit")],
)
def test_only_a_limit_for_all_clients_is_raised(key: str, code: str, tmp_path: Path) -> None:
    scenario = netsim.load(write_limited_site(tmp_path, key))

    changes = propose_changes(Diagnosis(scenario, "rate_limit", "site"))

    assert [each.title.code for each in changes] == [code]


@pytest.mark.slow
def test_real_address_is_simulated_like_the_corrected_file(tmp_path: Path) -> None:
    stack = write_limited_site(tmp_path, "$remote_addr")
    (change,) = propose_changes(Diagnosis(netsim.load(stack), "rate_limit", "site"))

    changed = netsim.load(stack, overrides=change.cli_overrides)

    write_limited_site(tmp_path, "$remote_addr", "set_real_ip_from 10.0.0.0/8;")
    corrected = netsim.load(stack)
    assert dict(iter_calls(changed.services["site"])) == dict(
        iter_calls(corrected.services["site"])
    )


@pytest.mark.parametrize(("image", "storage"), [("traefik", "none"), ("postgres", "local")])
def test_reason_for_a_pinned_service_knows_its_data(
    image: str, storage: str, tmp_path: Path
) -> None:
    scenario = netsim.load(write_services(tmp_path, f"a: {{image: {image}}}"))

    reason = explain_lack_of_change(scenario, [("no_suitable_node", "a")])

    assert reason.params["storage"] == storage


@pytest.mark.slow
@pytest.mark.parametrize(("given", "assumed"), [("count", "cores"), ("cores", "count")])
def test_count_and_size_of_nodes_are_separate_assumptions(
    given: str, assumed: str, tmp_path: Path
) -> None:
    scenario = netsim.load(write_services(tmp_path, WEB), overrides={f"nodes.node.{given}": 5})

    assert [each.path[2] for each in scenario.assumptions if each.subject == "node"] == [assumed]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "is_guessed"),
    [("mongo", False), ("rabbitmq", True), ("confluentinc/cp-zookeeper", True)],
)
def test_data_store_does_not_ignore_sigterm(
    image: str, tmp_path: Path, *, is_guessed: bool
) -> None:
    scenario = netsim.load(write_services(tmp_path, WEB, f"store: {{image: {image}}}"))

    shutdown_ps = scenario.services["store"].image.shutdown_time
    assert shutdown_ps is not None
    assert shutdown_ps < PS_PER_S
    assert (("stop", "store") in {(x.kind, x.subject) for x in scenario.guesses}) == is_guessed


@pytest.mark.parametrize("volumes", ["[]", "['/srv/data:/data']"])
def test_overlapping_tasks_share_only_a_volume_that_exists(volumes: str, tmp_path: Path) -> None:
    deploy = "deploy: {update_config: {order: start-first}}"
    stack = write_services(tmp_path, f"store: {{image: redis, volumes: {volumes}, {deploy}}}")

    (finding,) = (
        each for each in netsim.import_stack(stack).findings if each.code == "update-overlap"
    )

    assert finding.detail.params["is_on_volume"] == (volumes != "[]")


def test_kubernetes_manifest_is_no_unread_file(tmp_path: Path) -> None:
    (tmp_path / "Dockerfile").write_text("FROM node\n")
    (tmp_path / "web.yaml").write_text("# See the Dockerfile.\napiVersion: v1\n---\nkind: Pod\n")

    findings = netsim.import_stack(write_services(tmp_path, WEB)).findings

    assert "unread-file" not in {each.code for each in findings}


@pytest.mark.full
@pytest.mark.usefixtures("range_of_guesses", "only_max_load")
def test_no_assumed_value_lifts_the_max_load_above_a_rate_limit(tmp_path: Path) -> None:
    stack = write_limited_site(tmp_path, "$server_name")
    config = tmp_path / "site.conf"
    config.write_text(config.read_text().replace("zone=each;", "zone=each burst=30 nodelay;"))

    stated = netsim.run(stack, effort="quick", failure_matrix=False).summary.range_per_s

    assert stated
    assert stated.high == pytest.approx(10, rel=0.2)  # The precision of the search.
