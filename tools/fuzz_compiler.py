"""Compares the compiler with plain Python on random programs.

Run `python -m tools.fuzz_compiler --programs 5000`. Each program runs on random inputs in Python
and as machine code, which must give the same result and leave the same array. One program in five
may also overflow, divide by zero or leave its array. It runs in the checked build first, which must
either stop it or agree with the other two.
"""

from __future__ import annotations

import importlib.util
import tempfile
from collections import Counter
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from random import Random
from typing import Annotated, Any

import numpy as np
import typer

from netsim.core.jit import compiled
from netsim.core.jit.checked.build import BoundsCheckedMemory, BoundsCheckingRunner, CheckError

INPUTS_PER_PROGRAM = 30
PROGRAMS_PER_MODULE = 25  # Compiling programs together saves the fixed cost of each compilation.
VARIABLES = "abcd"
HELPERS = """import math

def bump(m, by=1):
    m[0] = (m[0] + by) % 101
    return m[0]

def swap(x, y):
    return y, x
"""
SAFE_EXPRESSIONS = (
    *(f"{{x}} {operator} {{y}}" for operator in ("+", "-", "&", "|", "^", "!=", "and")),
    "({x} % 999) * ({y} % 999)",
    "{x} // ({y} or 3)",
    "{x} % ({y} or -3)",
    "({x} % 99) << ({y} & 7)",
    "{x} >> ({y} & 63)",
    "-{x}",
    "~({x} + 0)",
    "not {x}",
    "{x} or {y} or {z}",
    "{x} if {y} else {z}",
    "min({x}, {y}, {z})",
    "max({x}, {y})",
    "abs({x})",
    "{x} < {y} <= {z}",
    "{x} > {y} * 0.5",
    "{x} in ({y}, {z})",
    "int({x} / ({y} or 1) * 1.5)",
    "int(min(float({x}), {y} * 0.5))",
    "int(math.sqrt(abs({x})) * 9 - math.log(abs({y}) + 0.5))",
    "({x} + 0).bit_length()",
    "len(m[{x} % 2 : 2 + {y} % 3])",
    "bump(m, {x})",
    "bump(m, by={y})",
    "swap({x}, {y})[1]",
)
#: The operands contain a variable, because the compiler refuses invalid constants.
UNSAFE_EXPRESSIONS = (
    "{x} // (a + {y})",
    "{x} % (b + {y})",
    "{x} << c + {y}",
    "{x} >> d + {y}",
    "(a + {x}) * 2**60",
    "int((b + {x}) * 1e18)",
    "int(math.log(c + {x}))",
    "m[{x} % 11 - 5]",
    "len(m[{x} % 3 : {y} % 6])",
)


class ProgramGenerator:
    """Writes random function bodies over the integers `a` to `d` and an array `m` of length 4."""

    def __init__(self, random: Random, *, is_safe: bool) -> None:
        self.random = random
        self.templates = SAFE_EXPRESSIONS + (() if is_safe else UNSAFE_EXPRESSIONS)

    def expression(self, depth: int) -> str:
        """Return an expression whose value is an integer or a bool."""
        random = self.random
        if depth <= 0:
            constant = str(random.randint(-9, 9))
            element = f"m[{random.randint(-4, 3)}]"
            return random.choice([*VARIABLES, *VARIABLES, constant, element, "True"])
        operands = {name: self.expression(depth - random.randint(1, 2)) for name in "xyz"}
        return f"({random.choice(self.templates).format(**operands)})"

    def block(self, depth: int, *, in_loop: bool) -> list[str]:
        """Return one to three indented statements."""
        count = self.random.randint(1, 3)
        return [f"    {x}" for _ in range(count) for x in self.statement(depth, in_loop=in_loop)]

    def statement(self, depth: int, *, in_loop: bool) -> Iterator[str]:
        """Yield the lines of one statement, nested at most `depth` levels deep."""
        choice = self.random.choice
        x = self.expression(2)
        y = self.expression(1)
        name = choice(VARIABLES)
        kind = self.random.randrange(10 if depth else 5)
        if kind < 2:
            yield f"{name} = {x} % 1009 - 500"
        elif kind == 2:
            yield f"m[{x} % 4] {choice(['=', '^=', '-='])} {y} % 77"
        elif kind == 3:
            yield f"{name}, {choice(VARIABLES)} = swap({x} % 99, {name})"
        elif kind == 4:
            yield f"if {x}: " + choice(["break", "continue"] * in_loop + [f"return {name}"])
        elif kind < 7:
            for header in (f"if {x}:", f"elif {y}:", "else:"):
                yield from (header, *self.block(depth - 1, in_loop=in_loop))
        else:
            yield from (
                [f"for {name} in range({x} % 5, {y} % 5, {choice([1, 2, -1])}):"],
                [f"for {name} in ({x} % 9, {y} % 9):"],
                [f"n{depth} = 0", f"while n{depth} < 3 and {x}:", f"    n{depth} += 1"],
            )[kind - 7]
            yield from self.block(depth - 1, in_loop=True)


def _is_safe(number: int) -> bool:
    return number // PROGRAMS_PER_MODULE % 5 != 1


def generate_program(seed: int, number: int) -> str:
    """Return the source of the function `f<number>`."""
    generator = ProgramGenerator(Random(f"{seed} {number}"), is_safe=_is_safe(number))
    header = f"def f{number}(m, a, b, c, d):"
    result = "    return a + b * 3 + c * 5 + d * 7"
    return "\n".join([header, *generator.block(2, in_loop=False), result])


def _load_programs(seed: int, numbers: range, file: Path) -> Any:
    """Write programs to a file, and return a function that calls one of them by its number."""
    lines = [HELPERS, *(generate_program(seed, number) for number in numbers)]
    lines.append("def run(number, m, a, b, c, d):")
    lines += [f"    if number == {k}: return f{k}(m, a, b, c, d)" for k in numbers]
    file.write_text("\n".join([*lines, "    return 0"]), encoding="utf-8")
    spec = importlib.util.spec_from_file_location(file.stem, file)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.run


def _compare_builds(plain: Any, fast: Any, number: int, random: Random) -> str:
    """Run a program on random inputs, and return `agree`, `stopped` or `differ`."""
    outcome = "agree"
    checked = partial(BoundsCheckingRunner().call, BoundsCheckedMemory({}), plain)
    for _ in range(INPUTS_PER_PROGRAM):
        cells = [random.randint(-50, 50) for _ in range(4)]
        args = [random.randint(-20, 20) for _ in VARIABLES]
        results = set()
        try:
            for function in (fast, plain) if _is_safe(number) else (checked, fast, plain):
                array = list(cells) if function is plain else np.array(cells)
                results.add((function(number, array, *args), *array))
        except CheckError:
            outcome = "stopped"
        except (ArithmeticError, LookupError, ValueError):
            return "differ"
        if len(results) > 1:
            return "differ"
    return outcome


def compare_programs(count: int, seed: int) -> Iterator[tuple[int, str]]:
    """Yield the number and the outcome of each program.

    The outcome is `agree`, `differ`, or `stopped` if the checked build stopped an unsafe program on
    some inputs and the builds agreed on all others.
    """
    with tempfile.TemporaryDirectory() as directory:
        for first in range(0, count, PROGRAMS_PER_MODULE):
            numbers = range(first, min(first + PROGRAMS_PER_MODULE, count))
            plain = _load_programs(seed, numbers, Path(directory, f"programs_{seed}_{first}.py"))
            is_hot = first // PROGRAMS_PER_MODULE % 2 == 0  # Both kinds of code must be right.
            fast = compiled.entry_point(compiled.hot(plain) if is_hot else plain)
            for number in numbers:
                yield number, _compare_builds(plain, fast, number, Random(number))


def main(
    programs: Annotated[int, typer.Option(help="The number of programs.")] = 500,
    seed: Annotated[int, typer.Option(help="Random seed. It determines the programs.")] = 1,
) -> None:
    """Print each program whose compiled code differs from Python. Exits 1 if there are any."""
    counts: Counter[str] = Counter()
    for number, outcome in compare_programs(programs, seed):
        counts[outcome] += 1
        if outcome == "differ":
            typer.echo(generate_program(seed, number) + "\n")
    typer.echo(", ".join(f"{counts[key]} {key}" for key in ("agree", "stopped", "differ")))
    raise typer.Exit(1 if counts["differ"] else 0)


if __name__ == "__main__":
    typer.run(main)
