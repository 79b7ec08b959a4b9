"""The changes of the what-if page follow the file, and its diff gives the swarm that it shows."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

import netsim
from netsim.analysis.what_if.changes import edit_files
from netsim.analysis.what_if.controls import list_controls
from netsim.analysis.what_if.state import WhatIfState
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.overrides import Overrides
from tests.helpers import REPO_ROOT

API = "services.api.replicas"
MORE_REPLICAS = {"title": "Add replicas.", "typed": {"services.web.replicas": "5"}}
MORE_REPLICAS["values"] = {API: "7"}


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return Path(shutil.copy(REPO_ROOT / "scenarios/quickstart.yaml", tmp_path))


def ask(file: Path, address: dict) -> tuple[dict, Overrides]:
    """Return the new address and the overrides, as a server that has just started finds them."""
    original = netsim.load(file)
    state = WhatIfState.model_validate(address).follow_file(original)
    return state.model_dump(), state.to_overrides(file, original)


def save(file: Path, overrides: Overrides) -> None:
    edit_files(file, netsim.load(file), overrides).patch.write()


def test_changes_that_the_file_has_taken_are_dropped(file: Path) -> None:
    address, overrides = ask(file, {"applied": [MORE_REPLICAS], "typed": {"load": "2x"}})
    assert (overrides.set, overrides.load_rps) == ({"services.web.replicas": "5", API: "7"}, 480)
    assert ask(file, address) == (address, overrides)

    save(file, overrides)

    assert ask(file, address) == (WhatIfState().model_dump(), Overrides())


def test_edit_of_the_file_wins_and_leaves_the_other_changes(file: Path) -> None:
    address, _ = ask(file, {"applied": [MORE_REPLICAS], "typed": {"load": "2x"}})

    save(file, Overrides({API: "8"}))

    address, overrides = ask(file, address)
    assert (address["applied"], address["typed"]) == ([], MORE_REPLICAS["typed"] | {"load": "2x"})
    assert overrides.set == MORE_REPLICAS["typed"]


def test_factor_on_a_number_of_users_is_not_applied_twice(tmp_path: Path) -> None:
    file = tmp_path / "users.yaml"
    file.write_text(
        "netsim: 1\nnodes: {node: {role: manager}}\nservices: {web: {ports: ['80:80']}}\n"
        "load: {users: {from: outside, to: 'web:80', users: 6, think_time: 1s}}\n"
    )
    address, overrides = ask(file, {"typed": {"load": "2x"}})

    save(file, overrides)

    assert ask(file, address)[1] == Overrides()


#: Fields that are Compose keys. The file's health check has a command, and `cache` has no check.
COMPOSE_FIELDS = [
    {"services.web.resources.limits.cpus": "none"},
    {"services.web.healthcheck.interval": "none"},
    {"services.cache.healthcheck.interval": "5s", "services.cache.healthcheck.start_period": "9s"},
    {"services.db.healthcheck.interval": "5s"},
    {"services.web.healthcheck.interval": "2s", "services.web.healthcheck.start_period": "0s"},
    {"services.db.resources.limits.cpus": "0.5"},
    {"services.db.replicas": "3"},
    {"services.web.replicas": "1"},
    {"services.db.replicas": "0"},
    {"services.cache.replicas": "0"},
    {"services.web.replicas": "0"},
    {"services.proxy.replicas": "0"},
    {"services.orders.replicas": "0"},
    {"services.postgres.replicas": "0"},
    {"services.blog.replicas": "0"},
    {"services.wiki.replicas": "2"},
    {"services.traefik.replicas": "0"},
    {"services.db.update_config.order": "start-first"},
    {"services.web.update_config.order": "start-first", "services.web.ports": "host"},
    {"networks.back.encrypted": "true"},
]
#: The stack of each service that `one-app.yml` lacks.
FILE_BY_SERVICE = dict.fromkeys(("proxy", "orders"), "two-apps.yml")
FILE_BY_SERVICE |= dict.fromkeys(("postgres", "blog", "wiki", "traefik"), "sites.yml")


@pytest.mark.slow
@pytest.mark.sample(every=4)
@pytest.mark.parametrize("typed", COMPOSE_FIELDS, ids=lambda typed: "=".join(min(typed.items())))
def test_stack_with_the_diff_has_the_findings_and_verdict_of_the_page(
    typed: dict[str, str], tmp_path: Path
) -> None:
    name = FILE_BY_SERVICE.get(min(typed).split(".")[1], "one-app.yml")
    file = Path(shutil.copy(Path(__file__).with_name(name), tmp_path))
    address, overrides = ask(file, {"typed": typed})
    expected = summarize(file, overrides)

    edits = edit_files(file, netsim.load(file), overrides)
    edits.patch.write()

    assert edits.manual_keys == []
    assert summarize(file, Overrides()) == expected
    assert ask(file, address)[1] == Overrides()
    if shutil.which("docker"):
        client = ["docker", "--host", f"unix://{tmp_path}/none"]  # It needs no daemon.
        subprocess.run([*client, "stack", "config", "-c", file], check=True, capture_output=True)


def summarize(file: Path, overrides: Overrides) -> tuple:
    """Return the fields, findings and verdict, with what a stack file cannot say."""
    cpu_times = {f"services.{name}.work.cpu": "2ms" for name in list_reached(file, overrides)}
    known = Overrides(cpu_times, load_rps=10, nodes="3x4")
    scenario = netsim.load(file, known.merge(overrides))
    result = netsim.run(scenario, runs=1, effort="verdict")
    given = {path: x.text for path, x in list_controls(scenario).items() if not x.is_assumed}
    for name, service in scenario.services.items():
        if not service.enabled_healthcheck:
            given.pop(f"services.{name}.healthcheck.start_period", None)
    (path,) = (each.detail for each in result.findings if each.code == "request-path")
    return given, sorted(each.code for each in result.findings), path, result.status


def list_reached(file: Path, overrides: Overrides) -> set[str]:
    scenario = netsim.load(file, overrides)
    return set(scenario.services).difference(list_unreached_services(scenario))


@pytest.mark.parametrize(
    ("name", "replicas", "reached"),
    [
        ("postgres", 0, "traefik shop blog"),
        ("blog", 0, "traefik shop postgres"),
        ("wiki", 2, "traefik shop blog wiki postgres"),
    ],
)
def test_option_turns_a_service_on_or_off_as_the_file_does(
    name: str, replicas: int, reached: str
) -> None:
    overrides = Overrides({f"services.{name}.replicas": replicas})

    assert list_reached(Path(__file__).with_name("sites.yml"), overrides) == set(reached.split())


@pytest.mark.parametrize("check", ["{disable: true}", "{test: [NONE]}"])
def test_check_that_was_off_is_turned_on_and_named(check: str, tmp_path: Path) -> None:
    file = tmp_path / "stack.yml"
    file.write_text(f"services:\n  web:\n    image: a:1\n    healthcheck: {check}\n")
    _, overrides = ask(file, {"typed": {"services.web.healthcheck.interval": "5s"}})

    edits = edit_files(file, netsim.load(file), overrides)
    edits.patch.write()

    assert (edits.manual_keys, edits.checks_without_command) == ([], ["web"])
    assert netsim.load(file).services["web"].enabled_healthcheck.interval == 5 * 10**12


@pytest.mark.parametrize(
    "check", ["{test: curl -f localhost/up}", "\n      test: [CMD, curl, -f, localhost/up]"]
)
def test_check_that_is_turned_off_keeps_its_command_as_a_comment(
    check: str, tmp_path: Path
) -> None:
    file = tmp_path / "stack.yml"
    file.write_text(f"services:\n  web:\n    image: a:1\n    healthcheck: {check}\n")

    save(file, Overrides({"services.web.healthcheck.disable": "true"}))

    assert netsim.load(file).services["web"].enabled_healthcheck is None
    (line,) = (each for each in file.read_text().splitlines() if "localhost/up" in each)
    assert line.lstrip().startswith("# test: ")


def test_key_that_only_the_scenario_has_is_edited_there(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text("services:\n  web: {image: 'a:1'}\n")
    file = tmp_path / "shop.yaml"
    file.write_text(
        "netsim: 1\nstack: stack.yml\nnodes: {node: {role: manager}}\n"
        "services:\n  web: {work: {cpu: 20ms}}\n"
    )

    save(file, Overrides({"services.web.work.cpu": "5ms", "services.web.work.workers": "4"}))

    work = netsim.load(file).services["web"].work
    assert (work.cpu.mean, work.workers) == (5 * 10**9, 4)


def test_load_factor_can_be_typed_as_the_page_shows_it(file: Path) -> None:
    shown, plain = (
        ask(file, {"typed": {"load": x}})[1] for x in ("2\N{MULTIPLICATION SIGN}", "2x")
    )

    assert shown == plain != Overrides()
