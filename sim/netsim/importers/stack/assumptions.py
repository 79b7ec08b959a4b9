"""What was assumed where a stack file says nothing, in one sentence, with the command that replaces it."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Sequence

from netsim.core.units import UnitError, parse_duration
from netsim.importers.stack.defaults import OUTER
from netsim.importers.stack.guess_comments import Guessed, said
from netsim.importers.stack.interpolation import several
from netsim.importers.stack.normalize import items
from netsim.importers.stack.notes import Note
from netsim.scenario.yaml_tree import YamlNode

ASSUMED = "ASSUMED"


def assumed(
    tree: YamlNode, guesses: Sequence[Guessed], files: Sequence[str], source: str
) -> Iterator[Note]:
    """One note for all guesses about machines, load and processor time; none where all of them are replaced.

    ``files``: of the stack; ``source``: of the scenario, which is the stack file itself where there is no other."""
    nodes = [one for one in guesses if one.path[0] == "nodes"]
    load = [one for one in guesses if one.path[0] == "load"]
    users = [one for one in load if said(tree, (*one.path[:2], "from")) == "outside"] or load
    told = [
        f"{said(tree, (*one.path[:2], 'count')) or 1} {one.path[1]}s with {one.value} cores"
        for one in nodes
    ]
    rate = sum(_per_s(one.value) for one in users)
    if users:
        told.append(f"{rate:.4g} request{'' if rate == 1 else 's'}/s")
    if OUTER in items(tree.child("services")) and load:
        told.append(f"one proxy in front ({OUTER})")
    told += _dearest(guesses)
    if not told:
        return
    text = f"the file does not say, so this is assumed: {', '.join(told)}"
    if os.path.abspath(source) in map(os.path.abspath, files):
        names = " ".join(shlex.quote(os.path.basename(file)) for file in files)
        help = f"say what you have: `netsim import {names} --nodes 3x4 --load {rate or 50:.4g}/s -o swarm.yaml`"
    else:
        help = f"replace what is marked as a guess in {os.path.basename(source)}"
    yield Note(ASSUMED, source, 0, text, help)


def _dearest(guesses: Sequence[Guessed]) -> Iterator[str]:
    """The longest processor time, and whose it is."""
    times: dict[int, list[Guessed]] = {}
    for one in guesses:
        if one.path[0] == "services" and "cpu" in one.path:
            try:
                times.setdefault(parse_duration(one.value), []).append(one)
            except UnitError:
                continue
    if times:
        most = times[max(times)]
        value = re.sub(r"(\d)([a-z])", r"\1 \2", most[0].value)
        yield f"{value} of processor time a request at {several([str(one.path[1]) for one in most])}"


def _per_s(rate: str) -> float:
    number = re.match(r"[\d.]+", rate)
    return float(number[0]) if number else 0.0
