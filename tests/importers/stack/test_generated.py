"""Generated ordinary stacks, and every option of every preset, from the stack file on."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.scenario.overrides import Overrides
from netsim.scenario.programs import identify_endpoint, identify_program, load_program_files
from tools.consistency.case import Case
from tools.consistency.stacks import check_stack_check
from tools.stacks.awkward import generate_awkward_stack
from tools.stacks.generator import assemble_stack, choose_proxy_and_server, generate_stack
from tools.stacks.harness import run_command
from tools.stacks.presets import (
    Setting,
    build_service,
    get_role,
    list_spellings,
    list_values,
    load_catalog,
)

BACKEND = {"backend": "web", "backend_port": 8000}
PRESETS_WITH_OPTIONS = [name for name, file in load_program_files().items() if "options" in file]


@pytest.mark.slow
@pytest.mark.parametrize("preset", PRESETS_WITH_OPTIONS)
def test_each_spelling_of_each_option_reaches_a_valid_scenario(preset: str, tmp_path: Path) -> None:
    rng = random.Random(0)
    spellings = {
        name: list_spellings(preset, name) for name in load_program_files()[preset]["options"]
    }
    services = {}
    expected = {}
    for index in range(max(map(len, spellings.values()))):
        name = f"{preset}{index + 1}"
        settings = []
        for option, ways in spellings.items():
            if index < len(ways):
                values = list(list_values(preset, option).items())
                text, expected[name, option] = values[index % len(values)]
                settings.append(Setting(option, ways[index], text))
        services[name] = build_service(rng, preset, settings, **BACKEND)

    scenario = load(assemble_stack(rng, services).write(tmp_path))

    found = {key: scenario.services[key[0]].software_options.get(key[1]) for key in expected}
    assert {key: str(value).lower() for key, value in found.items()} == expected


@pytest.mark.slow
@pytest.mark.parametrize("preset", PRESETS_WITH_OPTIONS)
def test_option_accepts_the_value_that_it_extracts(preset: str) -> None:
    """A scenario holds the extracted value, and validation parses that again."""
    program = identify_program("", software=preset)
    for option in program.facts["options"]:
        for text in list_values(preset, option):
            value = program.parse_option(option, text)

            assert value is not None, (option, text)
            assert value == "auto" or program.parse_option(option, str(value)) == value


@pytest.mark.full
def test_catalog_starts_each_preset(tmp_path: Path) -> None:
    rng = random.Random(0)
    presets = {f"s{index}": name for index, name in enumerate(load_catalog())}
    services = {name: build_service(rng, each, [], **BACKEND) for name, each in presets.items()}

    scenario = load(assemble_stack(rng, services).write(tmp_path))

    missed = []
    for name, preset in presets.items():
        program = identify_endpoint(scenario, name)
        is_family = program.product in load_program_files()[preset].get("image_contains", ())
        if (program.name or "app") != preset and not is_family:
            missed.append(preset)
    assert missed == []


def test_2000_seeds_combine_each_proxy_with_each_server() -> None:
    roles = {name: get_role(name) for name in load_program_files()}
    proxies = [None, *(name for name in roles if roles[name] == "proxy")]
    servers = [name for name in roles if roles[name] in ("app", "pages")]

    pairs = {choose_proxy_and_server(seed) for seed in range(2000)}

    assert pairs == {(proxy, server) for proxy in proxies for server in servers}


@pytest.mark.slow
def test_seed_decides_the_stack() -> None:
    assert generate_stack(1) == generate_stack(1) != generate_stack(2)


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 25))]
)
def test_generated_stack_passes_check(seed: int, tmp_path: Path) -> None:
    outcome = run_command("check", generate_stack(seed).write(tmp_path), "--verbose")

    assert outcome.is_answer, outcome.stdout + outcome.stderr


@pytest.mark.slow
def test_generated_stack_runs(tmp_path: Path) -> None:
    file = generate_stack(3).write(tmp_path)

    outcome = run_command("run", file, "--effort", "verdict", "--jobs", "1")

    assert outcome.is_answer, outcome.stdout + outcome.stderr


@pytest.mark.slow
@pytest.mark.sample("279", every=30)  # This one has a route with a very long name.
@pytest.mark.parametrize("seed", range(300))
def test_stack_with_awkward_names_loads_and_imports(seed: int, tmp_path: Path) -> None:
    text, nodes = generate_awkward_stack(seed)
    file = tmp_path / "stack.yml"
    file.write_text(text)
    options = [word for each in (nodes or "").split() for word in ("--nodes", each)]

    outcome = run_command("import", file, *options, "-o", str(tmp_path / "imported.yaml"))

    assert outcome.is_answer, outcome.stdout + outcome.stderr
    direct = build_model(load(file, Overrides(nodes=nodes)), audit=True)
    assert list(load(tmp_path / "imported.yaml").services) == list(direct.scenario.services)


def test_internal_error_is_a_miss(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr("netsim.analysis.check.load_as_written", lambda *_: 1 / 0)

    (observation,) = check_stack_check(Case(7, tmp_path))

    assert observation.value is False
    assert "ZeroDivisionError" in observation.detail
