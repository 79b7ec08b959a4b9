"""The scenario of one seed, and the runs of it that several claims read."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml


@dataclass
class Case:
    """One seed of a campaign, with a folder for its files. Runs happen when they are first read."""

    seed: int
    folder: Path

    def write(self, name: str, document: dict[str, Any]) -> Path:
        """Write a YAML file, and return its path."""
        (self.folder / name).write_text(yaml.safe_dump(document, sort_keys=False))
        return self.folder / name
