"""Writes small repositories."""

from __future__ import annotations

import json
from pathlib import Path

from netsim.importers.stack.loader import Stack, parse_stack


def read_repository(
    root: Path, files: dict[str, str], stack: str = "stack.yml", **settings: object
) -> Stack:
    """Write files and a stack whose service `web` has `settings`, and parse the stack."""
    service = {"image": "acme/shop:1", "ports": ["80:80"]} | settings
    for name, text in ({stack: "services: " + json.dumps({"web": service})} | files).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return parse_stack([(str(root / stack), (root / stack).read_text())], {})
