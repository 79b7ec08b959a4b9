"""Lists the example scenarios."""

from pathlib import Path

FOLDER = Path(__file__).resolve().parents[1] / "scenarios"

EXAMPLE_FILES = {
    file.stem: file
    for file in sorted(FOLDER.rglob("*.yaml"), key=lambda file: file.name)
    if file.relative_to(FOLDER).parts[0] not in ("profiles", "sweeps")
}
"""The file of each example, by name."""
