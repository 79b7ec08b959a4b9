"""Tests that assumed nodes, load and entry points let a stack run, and of replacing them."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

import netsim
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.proposals.services import propose_second_replica
from netsim.cli.main import main
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.limits.open_files import check_open_files
from netsim.results.result import ResultData
from netsim.results.schema.summary import Summary
from netsim.scenario.schema.root import Scenario
from tests.helpers import REPO_ROOT

DATA = REPO_ROOT / "tests" / "data"
WEB = "web: {image: example/app, command: gunicorn app -w 2, ports: ['80:80']}"
BEAT = "beat: {image: example/app, command: celery -A config beat}"


def write_stack(folder: Path, *services: str) -> Path:
    (folder / "stack.yml").write_text("services:\n" + "".join(f"  {s}\n" for s in services))
    return folder / "stack.yml"


@pytest.mark.slow
@pytest.mark.parametrize(
    "service",
    [
        "web: {image: example/app, ports: ['80:80']}",
        "web: {image: example/app, ports: ['80:80'], ulimits: {nofile: 256}}",
        "web: {image: example/app, deploy: {labels: [traefik.enable=true]}}",
    ],
)
def test_assumed_connections_stay_below_the_open_file_limit(tmp_path: Path, service: str) -> None:
    model = build_model(netsim.load(write_stack(tmp_path, service)))

    assert list(check_open_files(model)) == []


@pytest.mark.slow
@pytest.mark.parametrize(("volumes", "proposals"), [("[]", 1), ("['uploads:/data']", 0)])
def test_service_with_local_data_gets_no_second_replica(
    tmp_path: Path, volumes: str, proposals: int
) -> None:
    stack = write_stack(
        tmp_path, f"web: {{image: example/app, ports: ['80:80'], volumes: {volumes}}}"
    )
    stack.write_text(stack.read_text() + "volumes: {uploads: {}}\n")

    assert len(list(propose_second_replica(netsim.load(stack), "web"))) == proposals


def place(name: str, constraints: str = "", deploy: str = "", placement: str = "") -> str:
    rules = f"placement: {{constraints: [{constraints}], {placement}}}"
    return f"{name}: {{image: example/a, deploy: {{{rules}, {deploy}}}}}"


def reserve(cpus: float, replicas: int = 1) -> str:
    return f"replicas: {replicas}, resources: {{reservations: {{cpus: '{cpus}', memory: 24G}}}}"


def get_rate(scenario: Scenario) -> float:
    return sum(each.rate.points[0][1] for each in scenario.load.values() if each.rate)


@pytest.mark.slow
@pytest.mark.parametrize(
    "services",
    [
        [
            place("a", "node.role != manager"),
            *(place(f"shard-{k}", f"node.labels.slot == {k}") for k in range(1, 5)),
            place("encoder", deploy=reserve(6)),
        ],
        [place("a", "node.role == worker", "replicas: 4", "max_replicas_per_node: 1")],
        [place("a", "node.labels.db == true"), place("b", "node.labels.db != true")],
        [
            place("a", "node.labels.zone == a, node.labels.disk == ssd"),
            place("b", "node.labels.zone == b, node.labels.disk == ssd"),
            place("c", "node.labels.zone == a, node.labels.disk == hdd"),
        ],
        [
            place("a", "node.hostname == one"),
            place("b", "node.hostname == one, node.role == worker, node.labels.gpu == 1"),
            place("c", "node.hostname == two, node.labels.gpu == 0"),
        ],
        [place("a", "engine.labels.os == a"), place("b", "engine.labels.os == b")],
        [place(name, "node.hostname == one", reserve(3)) for name in "abc"],
        [place("a", deploy=reserve(1, 6)), place("b", deploy=reserve(3.5))],
        [place("a", "node.platform.arch == aarch64"), place("b", "node.ip == 192.0.2.1")],
    ],
)
def test_assumed_cluster_runs_every_task(services: list[str], tmp_path: Path) -> None:
    scenario = netsim.load(write_stack(tmp_path, *services))

    model = build_model(scenario)

    counts = {name: len(model.tasks_of(name)) for name in scenario.services}
    assert counts == {
        name: len(model.nodes) if name == "outer-proxy" else spec.replicas or 1
        for name, spec in scenario.services.items()
    }


@pytest.mark.slow
def test_stack_without_ports_is_behind_a_proxy_that_skips_workers(tmp_path: Path) -> None:
    client = "{image: example/web, environment: {POSTGRES_HOST: db}}"
    stack = write_stack(tmp_path, f"web: {client}", f"worker: {client}", "db: {image: postgres:15}")

    scenario = netsim.load(stack)

    assert [str(each.to) for each in scenario.load.values()] == ["outer-proxy:80"]
    assert [str(call.to) for call in scenario.services["outer-proxy"].calls] == ["web"]


@pytest.mark.slow
def test_proxy_without_configuration_skips_workers(tmp_path: Path) -> None:
    proxy = "front: {image: nginx, ports: ['80:80'], depends_on: [api, tasks]}"
    tasks = "tasks: {image: example/app, command: celery -A config worker}"

    scenario = netsim.load(write_stack(tmp_path, proxy, "api: {image: example/app}", tasks))

    assert [str(call.to) for call in scenario.services["front"].calls] == ["api"]


def test_check_does_not_tell_a_singleton_to_scale_or_start_first(tmp_path: Path) -> None:
    findings = netsim.check(write_stack(tmp_path, WEB, BEAT)).findings

    subjects = {finding.code: finding.subjects for finding in findings}
    assert subjects["single-replica"] == subjects["update-downtime"] == ("web",)
    assert not any(
        "beat" in finding.subjects for finding in findings if finding.code != "assumed-input"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "value"), [(("replicas",), 2), (("update_config", "order"), "start-first")]
)
def test_second_copy_is_never_recommended_for_singleton_or_database(
    key: tuple[str, ...], value: object, tmp_path: Path
) -> None:
    scenario = netsim.load(write_stack(tmp_path, WEB, BEAT, "db: {image: postgres}"))

    allowed = [
        name
        for name in scenario.services
        if ScenarioChange.from_keys_and_value(
            [("services", name, *key)], value, message("change.two_at_once")
        ).is_allowed(scenario)
    ]

    assert allowed == ["web"]


def test_database_connections_follow_the_workers_of_its_callers(tmp_path: Path) -> None:
    web = WEB.replace("ports", "environment: {DB_HOST: db}, deploy: {replicas: 12}, ports")
    db = "db: {image: postgres:16, command: postgres -c max_connections=500}"

    limits = netsim.check(write_stack(tmp_path, web, db)).limits

    assert [(each.used, each.max) for each in limits if each.id == "connections"] == [(24, 500)]


def test_assumed_load_stays_below_the_cpu_limit(tmp_path: Path) -> None:
    web = WEB.replace("ports", "deploy: {resources: {limits: {cpus: '0.1'}}}, ports")

    # The limit allows 10 req/s at the assumed 10 ms.
    assert get_rate(netsim.load(write_stack(tmp_path, web))) == 5


@pytest.mark.slow
def test_measured_application_gives_its_database_calls_their_count_and_cost() -> None:
    services = netsim.load(DATA / "programs" / "wordpress.yml").services

    (call,) = services["wordpress"].calls
    assert call.count == 35
    assert 0.010 <= call.count * services["db"].work.cpu.mean / 1e12 <= 0.0115


@pytest.mark.slow
def test_gitea_keeps_two_idle_connections_to_a_database_that_pays_for_new_ones() -> None:
    services = netsim.load(DATA / "programs" / "gitea.yml").services

    assert services["gitea"].calls[0].connection.max_idle == 2
    assert services["db"].work.connect_cpu.mean == 12 * 10**9


@pytest.mark.slow
@pytest.mark.parametrize(("load", "rate"), [("120/s", 120), ("2x", 100)])
def test_import_takes_rate_or_factor(load: str, rate: float, tmp_path: Path) -> None:
    out = tmp_path / "out.yaml"

    assert main(["import", str(write_stack(tmp_path, WEB)), "--load", load, "-qo", str(out)]) == 0

    assert get_rate(netsim.load(out)) == rate


@pytest.mark.slow
def test_options_of_run_replace_all_assumptions(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = "--nodes 2x8 --load 120/s --cpu web=10ms --effort verdict --runs 1 --set duration=2s"

    main(["run", str(write_stack(tmp_path, WEB)), *options.split(), "--format", "json"])

    result = json.loads(capsys.readouterr().out)
    assert "assumed-input" not in {finding["code"] for finding in result["findings"]}
    assert result["workloads"]["users"]["offered_per_s"]["value"] == pytest.approx(120, rel=0.2)
    assert result["manifest"]["command"]["nodes"] == "2x8"


@pytest.mark.sample(every=5)
@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--cpu web", 2),
        ("--cpu web=fast", 2),
        ("--cpu wbe=1ms", 3),
        ("--nodes 3", 2),
        ("--load 0/s", 2),
    ],
)
def test_wrong_option_is_rejected(options: str, code: int, tmp_path: Path) -> None:
    assert main(["check", str(write_stack(tmp_path, WEB)), *options.split()]) == code


def test_nodes_option_is_rejected_for_a_scenario() -> None:
    assert main(["check", str(REPO_ROOT / "scenarios" / "quickstart.yaml"), "--nodes", "3x4"]) == 3


@pytest.mark.full
@pytest.mark.parametrize(
    "path", sorted((DATA / "stack" / "files").glob("*.yml")), ids=lambda p: p.stem
)
def test_no_sample_stack_fails_because_of_an_assumption(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.environ", {})
    scenario = netsim.load(path, {"duration": "5s"})
    model = build_model(scenario)

    result = netsim.run(model, runs=1, effort="verdict").to_dict()

    for name, service in scenario.services.items():
        assert len(model.tasks_of(name)) >= (1 if service.is_global else service.replicas)
    assert sum(each["failed"] for each in result["workloads"].values()) == 0


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "low_rps", "high_rps"),
    [("wordpress", 6.9, 6.9), ("express", 310, 600), ("gitea", 5.8, 9.5)],
)
@pytest.mark.usefixtures("range_of_guesses", "only_max_load")
def test_measured_capacity_lies_in_the_stated_range(
    name: str, low_rps: float, high_rps: float
) -> None:
    """The capacities were measured on these stacks; see "Real applications" in the validation."""
    result = netsim.run(
        DATA / "programs" / f"{name}.yml", runs=2, effort="quick", failure_matrix=False
    )

    stated = result.summary.range_per_s
    assert stated is not None
    assert stated.low <= low_rps
    assert high_rps <= stated.high


@pytest.mark.full
@pytest.mark.usefixtures("range_of_guesses", "only_max_load")
def test_range_includes_the_interval_if_no_assumption_matters(tmp_path: Path) -> None:
    """Two workers that wait for 100 ms serve 20 req/s, however many CPUs the nodes have."""
    work = {"services.web.work.cpu": "1ms", "services.web.work.io_wait": "100ms"}
    scenario = netsim.load(write_stack(tmp_path, WEB), work)

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    stated = summary.range_per_s
    interval = summary.capacity.rps
    assert stated.low <= interval.low < interval.high <= stated.high


@pytest.mark.full
@pytest.mark.usefixtures("range_of_guesses")
def test_range_of_each_input_agrees_with_a_search_at_its_ends() -> None:
    """In this stack, the utilization law holds for the worst values but not for the best ones."""
    file = DATA / "stack" / "files" / "001.yml"

    def summarize(overrides: dict[str, str]) -> Summary:
        # New connections would fill the conntrack tables at the best values, which takes minutes.
        scenario = netsim.load(file, overrides | {"load.users.connection": "{pool: 512}"})
        return netsim.run(scenario, effort="quick", failure_matrix=False).summary

    inputs = [each for each in summarize({}).assumptions if each.at_low_per_s]

    assert len(inputs) == 2
    for each in inputs:
        found = [summarize({each.path: end}).capacity.rps.value for end in (each.low, each.high)]
        assert [each.at_low_per_s, each.at_high_per_s] == pytest.approx(found, rel=0.15)


@pytest.mark.full
@pytest.mark.parametrize(("load", "is_assumed"), [("7/s", False), ("0.2x", True)])
def test_printed_command_keeps_a_load_stated_or_assumed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], load: str, *, is_assumed: bool
) -> None:
    def run(*arguments: str) -> ResultData:
        main([*arguments, "--format", "json"])
        return ResultData.model_validate_json(capsys.readouterr().out)

    stack = write_stack(tmp_path, WEB).as_posix()
    first = run("run", stack, "--load", load, "--runs", "1")

    _, *arguments = shlex.split(first.manifest.command.format_for_shell())
    second = run(*arguments)

    assert second.summary.is_load_assumed == is_assumed
    assert second.summary.load_rps == first.summary.load_rps
    assert second.status == first.status
