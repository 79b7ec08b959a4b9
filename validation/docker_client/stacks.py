"""Draws stack files from the values that users write, and a few that the client rejects."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import yaml

_VALUES = yaml.safe_load(Path(__file__).with_name("values.yaml").read_text(encoding="utf-8"))
#: The chance of each key in a base file and in an override, and of one wrong value in a stack.
_KEY_CHANCE, _OVERRIDE_CHANCE, _WRONG_CHANCE = 0.2, 0.06, 0.3


def write_stack(seed: int, folder: Path) -> list[Path]:
    """Write one or two files of a stack, and the files that they name."""
    rng = random.Random(seed)
    names = rng.sample(_VALUES["names"], rng.randint(1, 3))
    documents: list[Any] = [{"services": {name: _draw(rng, _KEY_CHANCE) for name in names}}]
    for index, settings in enumerate(documents[0]["services"].values()):
        settings.update(rng.choice(_VALUES["programs"]))
        if rng.random() < 0.5:
            text = yaml.safe_dump(rng.choice(_VALUES["ports"])).replace("PORT", f"8{index}00")
            settings["ports"] = yaml.safe_load(text)
    for path, values in _VALUES["top"].items():
        _set(documents[0], path, rng.choice(values))
    if rng.random() < 0.3:
        documents.append({"services": {names[0]: _draw(rng, _OVERRIDE_CHANCE)}})
    if rng.random() < _WRONG_CHANCE:
        path = rng.choice(list(_VALUES["wrong"]))
        owner = documents[0] if path.startswith("/") else documents[0]["services"][names[-1]]
        _set(owner, path.lstrip("/"), rng.choice(_VALUES["wrong"][path]))
    for name, text in _VALUES["files"].items():
        (folder / name).write_text(text, encoding="utf-8")
    paths = [folder / f"stack{index}.yml" for index in range(len(documents))]
    for path, document in zip(paths, documents, strict=True):
        path.write_text(yaml.safe_dump(document, sort_keys=False), encoding="utf-8")
    return paths


def _draw(rng: random.Random, chance: float) -> dict[str, Any]:
    settings: dict[str, Any] = {}
    for path, values in _VALUES["service"].items():
        if rng.random() < chance:
            _set(settings, path, rng.choice(values))
    return settings


def _set(settings: dict[str, Any], path: str, value: Any) -> None:
    *parents, key = path.split(".")
    for parent in parents:
        settings = settings.setdefault(parent, {})
    settings[key] = yaml.safe_load(yaml.safe_dump(value))
