"""The command: mutates files for as long as it is given, prints each new fault with the smallest file that shows it, and keeps that."""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from random import Random
from typing import Annotated, Any

import typer

from netsim.results.io import write_texts
from netsim.scenario.yaml_tree import parse_yaml
from netsim.simulation.runner.precompile import precompile_engine
from netsim.testing.minimal_scenario import MINIMAL_SCENARIO
from tools.fuzz.judging import KINDS, Verdict, judge
from tools.fuzz.mutations import mutated
from tools.fuzz.shrinking import shrunk
from tools.fuzz.words import scenario_schema

#: Of a file that shows a fault (characters).
MAX_SHOWN = 2000


def main(
    files: Annotated[
        list[Path],
        typer.Argument(help="Scenarios, stack files and result.json, as many as there are."),
    ],
    seconds: Annotated[float, typer.Option(help="How long to go on (s).")] = 60.0,
    most: Annotated[
        int,
        typer.Option(
            help="How many inputs at most; with enough time the same ones on every machine."
        ),
    ] = 1 << 31,
    seed: Annotated[int, typer.Option(help="Another seed, other files.")] = 1,
    run_each: Annotated[
        int,
        typer.Option(
            help="One in so many is simulated or drawn; the others are only read and checked, which takes a twentieth of the time."
        ),
    ] = 1,
    out: Annotated[Path, typer.Option(help="Where files that show a fault are kept.")] = Path(
        "out/fuzz"
    ),
) -> None:
    """Look for inputs that netsim answers with a traceback, a hang or an impossible number. Exit code 1 if there are some."""
    kinds: dict[str, list[tuple[Path, Any]]] = {}
    for file in files:
        tree = parse_yaml(file.read_text("utf-8"), str(file), []).to_python()
        kinds.setdefault(kind_of(tree), []).append((file, tree))
    precompile_engine(everything=True)
    KINDS["scenario"](
        MINIMAL_SCENARIO, Path.cwd()
    )  # processes begin with what this and the next have imported
    for kind in kinds.keys() - {"scenario"}:
        file, tree = kinds[kind][0]
        KINDS[kind](_text(tree), file.parent)
    faults = search(kinds, range(1, most + 1), seconds, seed, out, run_each)
    raise typer.Exit(1 if faults else 0)


def kind_of(tree: Any) -> str:
    """What a file is, by its words."""
    if not isinstance(tree, dict) or "manifest" in tree:
        return "result"
    return "scenario" if "netsim" in tree else "stack"


def search(
    kinds: dict[str, list[tuple[Path, Any]]],
    numbers: Iterable[int],
    seconds: float,
    seed: int,
    out: Path,
    run_each: int = 1,
) -> dict[str, Verdict]:
    """The faults that were found, by what they are."""
    began = time.monotonic()
    counts: Counter[str] = Counter()
    faults: dict[str, Verdict] = {}
    for number in numbers:
        if time.monotonic() > began + seconds:
            break
        random = Random(f"{seed} {number}")
        kind = random.choice(sorted(kinds))
        file, tree = random.choice(kinds[kind])
        mutant = _tried(kind, tree, [other for _, other in kinds[kind]], random)
        kind = kind if number % run_each == 0 else f"{kind} read"
        verdict = judge(kind, _text(mutant), file.parent)
        counts[f"{kind} {verdict.end}"] += 1
        if verdict.end == "fault" and verdict.what not in faults:
            faults[verdict.what] = verdict
            typer.echo(f"{verdict.what}\n{verdict.detail}")
            least = shrunk(
                mutant,
                lambda one: judge(kind, _text(one), file.parent).what == verdict.what,  # noqa: B023
            )
            [kept] = write_texts(
                out, {f"{kind.replace(' ', '-')}-{seed}-{number}.yaml": _text(least)}
            )
            typer.echo(f"from {file}, kept as {kept}:\n{_text(least)[:MAX_SHOWN]}\n")
    told = ", ".join(f"{count} {what}" for what, count in sorted(counts.items()))
    typer.echo(
        f"{counts.total()} files in {time.monotonic() - began:.0f} s: {told}; {len(faults)} different faults"
    )
    return faults


def _tried(kind: str, tree: Any, others: list[Any], random: Random) -> Any:
    mutant = mutated(tree, others, scenario_schema() if kind == "scenario" else None, random)
    if kind == "scenario" and isinstance(mutant, dict):
        _shorten(mutant, random)
    return mutant


def _shorten(scenario: dict[str, Any], random: Random) -> None:
    """A run of a second or two, in which everything that is to happen does."""
    scenario |= {"duration": random.choice(("1s", "2s")), "warmup": "100ms", "runs": 1}
    for word in ("precision", "max_time", "max_runs", "thresholds"):
        scenario.pop(word, None)
    for part in ("faults", "operations"):
        events = scenario.get(part)
        for event in events if isinstance(events, list) else ():
            if isinstance(event, dict):
                event |= {"at": random.choice(("0s", "100ms", "300ms", "500ms"))}
                event |= {"for": random.choice(("1ms", "200ms", "5s"))} if "for" in event else {}


def _text(tree: Any) -> str:
    return json.dumps(tree, indent=1, ensure_ascii=False)


if __name__ == "__main__":
    typer.run(main)
