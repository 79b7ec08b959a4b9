"""The fuzzer's command line. It prints and saves a minimal input for each distinct failure."""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from random import Random
from typing import Annotated, Any

import typer

from netsim.core.output_files import write_text_files
from netsim.scenario.yaml_tree import parse_yaml
from netsim.simulation.runner.precompile import precompile_engine
from tools.fuzz.harness import FUZZ_TARGETS, FuzzOutcome, run_isolated
from tools.fuzz.mutations import mutate_tree
from tools.fuzz.schema_values import load_scenario_schema
from tools.fuzz.shrinking import shrink_input
from tools.minimal_scenario import MINIMAL_SCENARIO

MAX_PRINTED_CHARACTERS = 2000


def main(
    files: Annotated[list[Path], typer.Argument(help="Scenarios, stack files and result files.")],
    seconds: Annotated[float, typer.Option(help="Time limit in seconds.")] = 60.0,
    max_inputs: Annotated[int, typer.Option(help="Stop after this many inputs.")] = 1 << 31,
    seed: Annotated[int, typer.Option(help="Random seed. It determines the inputs.")] = 1,
    run_each: Annotated[
        int,
        typer.Option(
            help="Simulate or render only every Nth input. Loading alone is about 20x faster."
        ),
    ] = 1,
    out: Annotated[Path, typer.Option(help="Directory for failing inputs.")] = Path("out/fuzz"),
) -> None:
    """Search for inputs that cause a crash, a hang or an invalid result. Exits 1 if any do."""
    seeds_by_kind: dict[str, list[tuple[Path, Any]]] = {}
    for file in files:
        tree = parse_yaml(file.read_text("utf-8"), str(file), []).to_python()
        seeds_by_kind.setdefault(detect_file_kind(tree), []).append((file, tree))
    precompile_engine(everything=True)
    # Run each target once, so that the forked processes inherit everything that it loads.
    FUZZ_TARGETS["scenario"](MINIMAL_SCENARIO, Path.cwd())
    for kind in seeds_by_kind.keys() - {"scenario"}:
        file, tree = seeds_by_kind[kind][0]
        FUZZ_TARGETS[kind](_serialize_tree(tree), file.parent)
    failures = search_for_failures(
        seeds_by_kind, range(1, max_inputs + 1), seconds, seed, out, run_each
    )
    raise typer.Exit(1 if failures else 0)


def detect_file_kind(tree: Any) -> str:
    """Classify a parsed file as `result`, `scenario` or `stack`."""
    if not isinstance(tree, dict) or "manifest" in tree:
        return "result"
    return "scenario" if "netsim" in tree else "stack"


def search_for_failures(
    seeds_by_kind: dict[str, list[tuple[Path, Any]]],
    input_numbers: Iterable[int],
    seconds: float,
    seed: int,
    out: Path,
    run_each: int = 1,
) -> dict[str, FuzzOutcome]:
    """Run mutated inputs until the time limit, and return the failures by signature."""
    start_s = time.monotonic()
    counts: Counter[str] = Counter()
    failures: dict[str, FuzzOutcome] = {}
    for number in input_numbers:
        if time.monotonic() > start_s + seconds:
            break
        random = Random(f"{seed} {number}")
        kind = random.choice(sorted(seeds_by_kind))
        file, tree = random.choice(seeds_by_kind[kind])
        mutant = _generate_input(kind, tree, [other for _, other in seeds_by_kind[kind]], random)
        kind = kind if number % run_each == 0 else f"{kind} read"
        outcome = run_isolated(kind, _serialize_tree(mutant), file.parent)
        counts[f"{kind} {outcome.status}"] += 1
        if outcome.status == "failure" and outcome.signature not in failures:
            failures[outcome.signature] = outcome
            typer.echo(f"{outcome.signature}\n{outcome.detail}")
            text = _minimize_input(kind, mutant, file.parent, outcome.signature)
            name = f"{kind.replace(' ', '-')}-{seed}-{number}.yaml"
            [saved_path] = write_text_files(out, {name: text})
            typer.echo(f"Mutated from {file} and saved as {saved_path}:")
            typer.echo(text[:MAX_PRINTED_CHARACTERS] + "\n")
    summary = ", ".join(f"{count} {label}" for label, count in sorted(counts.items()))
    typer.echo(
        f"{counts.total()} inputs in {time.monotonic() - start_s:.0f} s: {summary}. "
        f"Distinct failures: {len(failures)}"
    )
    return failures


def _minimize_input(kind: str, tree: Any, folder: Path, signature: str) -> str:
    def still_fails(candidate: Any) -> bool:
        return run_isolated(kind, _serialize_tree(candidate), folder).signature == signature

    return _serialize_tree(shrink_input(tree, still_fails))


def _generate_input(kind: str, tree: Any, others: list[Any], random: Random) -> Any:
    mutant = mutate_tree(
        tree, others, load_scenario_schema() if kind == "scenario" else None, random
    )
    if kind == "scenario" and isinstance(mutant, dict):
        _shorten_scenario(mutant, random)
    return mutant


def _shorten_scenario(scenario: dict[str, Any], random: Random) -> None:
    """Limit the scenario to one or two seconds, and move all events into that time."""
    scenario |= {"duration": random.choice(("1s", "2s")), "warmup": "100ms", "runs": 1}
    for key in ("precision", "max_time", "max_runs", "thresholds"):
        scenario.pop(key, None)
    for section in ("faults", "operations"):
        events = scenario.get(section)
        if not isinstance(events, list):
            continue
        for event in events:
            if not isinstance(event, dict):
                continue
            event["at"] = random.choice(("0s", "100ms", "300ms", "500ms"))
            if "for" in event:
                event["for"] = random.choice(("1ms", "200ms", "5s"))


def _serialize_tree(tree: Any) -> str:
    return json.dumps(tree, indent=1, ensure_ascii=False)


if __name__ == "__main__":
    typer.run(main)
