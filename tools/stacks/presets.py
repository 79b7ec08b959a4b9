"""Builds a service that runs a software preset, with its options in any spelling."""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Literal, NamedTuple

import jinja2
import yaml

from netsim.scenario.programs import (
    OPTION_VALUE_ONE_PER_CORE,
    list_program_and_ancestors,
    load_program_files,
    merge_program_files,
)

_UNSET = "<unset>"


class Spelling(NamedTuple):
    """One way to set an option.

    Attributes:
        kind: Where it is written. `extension` is `x-netsim.software_options`.
        name: The flag or the variable, or else the name of the option.
    """

    kind: Literal["flag", "switch", "variable", "directive", "extension"]
    name: str


class Setting(NamedTuple):
    """An option with its spelling, and its value as it is written."""

    option: str
    spelling: Spelling
    text: str


@dataclass(slots=True)
class Service:
    """A service of a stack file.

    Attributes:
        preset: The software that it runs.
        keys: Its Compose keys.
        files: The texts of its configuration files by their path in the container.
    """

    preset: str
    keys: dict[str, Any]
    files: dict[str, str] = field(default_factory=dict)


class _Unset(jinja2.Undefined):
    def __str__(self) -> str:
        return _UNSET


@cache
def load_catalog() -> dict[str, dict[str, Any]]:
    """Return the entry of each preset in `catalog.yaml`, with its defaults."""
    entries = yaml.safe_load(Path(__file__).with_name("catalog.yaml").read_text(encoding="utf-8"))
    defaults = {"port": 8000, "weight": 1, "data": "/data"}
    return {name: defaults | entries.get(name, {}) for name in sorted(load_program_files())}


def get_role(preset: str) -> str:
    """Return the part that a preset plays in a stack, such as "proxy" or "database"."""
    return str(merge_program_files("app", preset)["role"])


def list_options(preset: str) -> list[str]:
    """Return the names of a preset's options, including the inherited ones."""
    return list(merge_program_files(preset)["options"])


def list_spellings(preset: str, option: str) -> list[Spelling]:
    """Return the ways to set an option that the preset's data file names."""
    facts = merge_program_files(preset)["options"][option]
    entry = load_catalog()[preset]
    spellings = [Spelling("variable", name) for name in facts.get("variables", ())]
    # The command and the files of a parent may not be those of the program that extends it.
    is_own = option in load_program_files()[preset].get("options", ())
    if is_own or "command" in entry:
        spellings += [Spelling("flag", name) for name in facts.get("flags", ())]
    if "switch" in facts:
        spellings.append(Spelling("switch", facts["switch"]))
    if is_own and "directive" in facts:
        spellings.append(Spelling("directive", option))
    return spellings or [Spelling("extension", option)]


def list_values(preset: str, option: str) -> dict[str, str]:
    """Return ordinary values of an option as they are written, each with what it means."""
    facts = merge_program_files(preset)["options"][option]
    values = dict.fromkeys(facts.get("per_core", ()), OPTION_VALUE_ONE_PER_CORE)
    for name in reversed(list_program_and_ancestors(preset)):
        if listed := load_catalog()[name].get("values", {}).get(option):
            return {str(text): str(meaning) for text, meaning in listed.items()} | values
    default = facts.get("default")
    is_large = isinstance(default, int) and default >= 10
    numbers = (default // 2, default * 3) if is_large else (3, 1, 2, 8)
    return {str(number): str(number) for number in numbers} | values


def draw_setting(rng: random.Random, preset: str, option: str) -> Setting:
    """Draw a spelling and a value for an option."""
    spelling = rng.choice(list_spellings(preset, option))
    return Setting(option, spelling, rng.choice(list(list_values(preset, option))))


def render(rng: random.Random, template: str, **variables: Any) -> str:
    """Render a text of the catalog, without its empty lines and those with an unset option."""
    text = _compile(template).render(pick=lambda *choices: rng.choice(choices), **variables)
    return "\n".join(line for line in text.splitlines() if line.strip() and _UNSET not in line)


@cache
def _compile(template: str) -> jinja2.Template:
    return jinja2.Template(template, undefined=_Unset)


def build_service(
    rng: random.Random, preset: str, settings: Sequence[Setting], **context: Any
) -> Service:
    """Build a service that runs a preset with these settings. `context` is for the templates."""
    entry = load_catalog()[preset]
    service = Service(preset, {"image": render(rng, entry.get("image") or _find_image(preset))})
    directives = _select(settings, "directive")
    if directives or _needs_files(preset):
        for path, template in entry["files"].items():
            if text := render(rng, template, **context, **directives):
                service.files[path] = text + "\n"
    if command := " ".join(filter(None, _iter_arguments(rng, service, settings))):
        service.keys["command"] = command
    environment = {key: render(rng, text) for key, text in entry.get("environment", {}).items()}
    service.keys["environment"] = environment | _select(settings, "variable")
    service.keys["volumes"] = list(entry.get("volumes", ()))
    if options := _select(settings, "extension"):
        service.keys["x-netsim"] = {"software_options": options}
    if entry.get("is_named"):
        service.keys.setdefault("x-netsim", {})["software"] = preset
    return service


def _select(settings: Sequence[Setting], kind: str) -> Mapping[str, str]:
    return {each.spelling.name: each.text for each in settings if each.spelling.kind == kind}


def _find_image(preset: str) -> str:
    file = load_program_files()[preset]
    images = file.get("images") or file.get("image_contains")
    if not images:
        raise LookupError(f"the preset {preset} has no image; add it to catalog.yaml")
    return str(images[0])


def _needs_files(preset: str) -> bool:
    """Return whether only a file can configure what a program forwards to or watches."""
    entry = load_catalog()[preset]
    if get_role(preset) == "proxy":
        return "files" in entry and "backend_labels" not in entry
    return any(path in entry.get("command", "") for path in entry.get("files", ()))


def _iter_arguments(
    rng: random.Random, service: Service, settings: Sequence[Setting]
) -> Iterator[str]:
    entry = load_catalog()[service.preset]
    yield render(rng, entry.get("command", ""))
    if service.files and "config_flag" in entry:
        yield from (entry["config_flag"], *service.files)
    for option, (kind, name), text in settings:
        suffix = entry.get("flag_suffixes", {}).get(option, "")
        if kind == "switch":
            yield name
        elif kind == "flag" and (suffix or len(name) == len("-w")):
            yield f"{name} {text}{suffix}"
        elif kind == "flag":
            separator = rng.choice(" =") if name.startswith("--") else "="
            yield f"{name}{separator}{text}"
    yield entry.get("last_arguments", "")
