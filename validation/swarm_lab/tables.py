"""Formats the lab's recordings as the Markdown tables of its README."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from statistics import fmean

from tools.tables import format_table, write_table
from validation.swarm_lab import faults, incidents
from validation.swarm_lab.counters import read_counters, simulate_counters
from validation.swarm_lab.recordings import Comparison, Row, compare, is_close, read_trials

ROOT = Path(__file__).resolve().parents[2]
DATA_DIR = ROOT / "tests" / "data" / "swarm_lab"
STACKS = [DATA_DIR / name for name in ("shop", "counter", "api")]
#: Predicted after the model had been corrected for the misses in `STACKS`.
LATER_STACKS = [DATA_DIR / name for name in ("orders", "site", "api-slow", "search")]
#: Measured with the patch of `netsim fix` alone. The stack with an outer proxy must come last.
PATCHED_STACKS = [DATA_DIR / "patches" / name for name in ("notes", "tickets", "wiki")]
#: The tables mark figures beyond these limits as misses.
MAX_COUNTER_ERROR, MIN_REMOVED_SHARE = 0.1, 0.9
COUNTER_TITLES = {
    "nic_bytes": "NIC bytes",
    "vxlan_bytes": "VXLAN bytes",
    "gwbridge_bytes": "docker_gwbridge bytes",
    "ipvs_scheduled": "IPVS connections",
    "conntrack": "Conntrack entries",
    "nic_packets": "NIC packets",
}


def _mark(text: str, *, is_miss: bool) -> str:
    return f"**{text}**" if is_miss else text


def _describe_event(row: Row) -> str:
    if row.kind != "node":
        return f"Update of {row.target}" if row.kind == "update" else "Drain of each node"
    role = "leader" if row.target == "leader" else row.target.rpartition("-")[0]
    return f"Crash of {role} ({', '.join(row.services) or 'no tasks'})"


def _list_failed(pair: Comparison) -> str:
    return ", ".join(map(str, pair.failed))


def format_matrix(folders: Iterable[Path]) -> str:
    """Return the saved predictions and the trials of some stacks, with the misses in bold."""
    header = ("Stack", "Event", "Predicted", "Measured", "Predicted outcome", "Measured outcome")
    rows = (
        (
            folder.name,
            _describe_event(pair.row),
            _mark(f"{pair.row.failed:.0f}", is_miss=not pair.is_close),
            _list_failed(pair),
            _mark(pair.row.outcome, is_miss=not pair.has_right_outcome),
            pair.outcome,
        )
        for folder in folders
        for pair in compare(folder)
    )
    return format_table(header, rows)


def format_fixes(folders: Iterable[Path]) -> str:
    """Return the trials of the updates before and after the changes in `FOLDER-fixed`.

    An update without new trials counts as unchanged.
    """
    rows = []
    for folder in folders:
        fixed = {pair.row.key: pair for pair in compare(folder.with_name(f"{folder.name}-fixed"))}
        before = after = 0.0
        for old in (pair for pair in compare(folder) if pair.row.kind == "update"):
            new = fixed.get(old.row.key)
            figures = (f"{new.row.failed:.0f}", _list_failed(new)) if new else ("-", "not repeated")
            rows.append((folder.name, _describe_event(old.row), _list_failed(old), *figures))
            before = before + fmean(old.failed)
            after = after + fmean((new or old).failed)
        removed = 1 - after / before
        total = _mark(f"{after:.0f} ({removed:.0%} removed)", is_miss=removed < MIN_REMOVED_SHARE)
        rows.append((folder.name, "Sum of the means", f"{before:.0f}", "-", total))
    return format_table(("Stack", "Event", "Before", "Predicted after", "Measured after"), rows)


def format_patches() -> str:
    """Return the predictions and the trials of `patches`."""
    rows = []
    for folder in PATCHED_STACKS:
        for name, predicted in json.loads((folder / "predicted.json").read_text()).items():
            cells = [folder.name, name]
            trials = [each for each in read_trials(folder) if each["row"] == f"update {name}"]
            for key, file in (("before", "stack.yml"), ("after", "patched.yml")):
                failed = [each["failed"] for each in trials if each["file"] == file]
                text = _mark(f"{predicted[key]:.0f}", is_miss=not is_close(predicted[key], failed))
                cells += text, ", ".join(map(str, failed))
            rows.append([*cells, predicted["status"]])
    header = ("Predicted before", "Measured before", "Predicted after", "Measured after", "Goal")
    return format_table(("Stack", "Update of", *header), rows)


def format_counters(folder: Path) -> str:
    """Return the measured counters, summed over the nodes, each with the simulation's error."""
    rows = []
    for workload, nodes in read_counters(folder).items():
        measured = sum(nodes.values(), Counter())
        simulated = sum(simulate_counters(folder, workload).values(), Counter())
        cells = [workload]
        for name in COUNTER_TITLES:
            if measured[name] or simulated[name]:
                error = simulated[name] / max(1, measured[name]) - 1
                text = _mark(f"{error:+z.0%}", is_miss=abs(error) > MAX_COUNTER_ERROR)
                cells.append(f"{measured[name]:,} ({text})")
            else:
                cells.append("-")
        rows.append(cells)
    return format_table(("Workload", *COUNTER_TITLES.values()), rows)


def format_faults() -> str:
    """Return the predictions and the trials of `faults`, with a column for each workload."""
    rows = []
    names = ("mesh", "pool", "vip", "single", "lookup")
    for case, predicted in json.loads((faults.FOLDER / "predicted.json").read_text()).items():
        for suffix in ("", ", stalled join"):
            cells = {
                name: _mark(f"{predicted[name]:.0f}", is_miss=not is_close(predicted[name], trials))
                + f": {', '.join(map(str, trials))}"
                for name, trials in faults.read_failed(case, has_stalled_join=bool(suffix)).items()
            }
            if cells:
                rows.append([case + suffix, *(cells.get(name, "") for name in names)])
    return format_table(["Case", *names], rows)


def format_incidents() -> str:
    """Return the predictions and the trials of `incidents`, with a row for each workload."""
    rows = []
    for folder in incidents.FOLDERS:
        for case, predicted in json.loads((folder / "predicted.json").read_text()).items():
            event = f"`{incidents.read_event(folder, case)}`"
            for name, trials in incidents.read_failed(folder, case).items():
                is_miss = not incidents.agrees(predicted[name], trials)
                text = _mark(f"{predicted[name]:.0f}", is_miss=is_miss)
                rows.append((folder.name, event, name, text, ", ".join(map(str, trials))))
    return format_table(("Stack", "Event", "Workload", "Predicted", "Measured"), rows)


def publish() -> None:
    """Replace the tables in the lab's README."""
    tables = {
        "matrix": format_matrix(STACKS),
        "later": format_matrix(LATER_STACKS),
        "faults": format_faults(),
        "incidents": format_incidents(),
        "fixes": format_fixes(STACKS),
        "patches": format_patches(),
        "counters": format_counters(DATA_DIR / "devices"),
    }
    for name, table in tables.items():
        write_table(f"validation.swarm_lab: {name}", table)
