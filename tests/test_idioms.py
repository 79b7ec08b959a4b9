"""The linter that limits compressed idioms."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

from tools.idioms import Idiom, find_idioms, main


@pytest.mark.parametrize(
    ("source", "idiom"),
    [
        ("a, b = f(), g()", Idiom.UNRELATED_PAIR),
        ("if a and (b := f()): pass", Idiom.BURIED_WALRUS),
        ("print(a := f())", Idiom.BURIED_WALRUS),
        ("for x in a if b else (): pass", Idiom.EMPTY_BRANCH),
        ("[x for x in ([] if b else a)]", Idiom.EMPTY_BRANCH),
        ("f(*(a if b else ()))", Idiom.EMPTY_BRANCH),
        ("[a] * (b == c)", Idiom.LIST_TIMES_BOOL),
        ("(a,) * b.is_open", Idiom.LIST_TIMES_BOOL),
        ("a and not (b or c or d or e or f or g)", Idiom.LONG_CONDITION),
    ],
)
def test_idiom_is_found_once(source: str, idiom: Idiom) -> None:
    assert find_idioms(ast.parse(source)) == [(1, idiom)]


@pytest.mark.parametrize(
    "source",
    [
        "a, b = b, a + b",
        "a, b = 0, c",
        "a, b = f()",
        "if not (a := f()): pass",
        "while (a := f()) is not None: pass",
        "[y for x in a if (y := f(x))]",
        "for x in a if b else c: pass",
        "[0] * count",
        "a and b and c and (d or e)",
    ],
)
def test_plain_code_is_accepted(source: str) -> None:
    assert find_idioms(ast.parse(source)) == []


def write_module(folder: Path, idiom_count: int) -> None:
    """Write a package with 1,000 statements, apart from its docstring and its import."""
    folder.mkdir(parents=True)
    statements = "a, b = f(), g()\n" * idiom_count + "a = 1\n" * (1000 - idiom_count)
    (folder / "__init__.py").write_text(f'"""A docstring."""\nimport os\n{statements}')


@pytest.mark.full
@pytest.mark.parametrize(
    ("in_core", "in_cli", "in_tools", "exit_code"),
    [
        pytest.param(5, 1, 5, 0, id="at-all-limits"),
        pytest.param(4, 3, 0, 1, id="product"),
        pytest.param(6, 0, 0, 1, id="package"),
        pytest.param(0, 0, 6, 1, id="script-folder"),
    ],
)
def test_check_fails_only_above_a_limit(
    tmp_path: Path, in_core: int, in_cli: int, in_tools: int, exit_code: int
) -> None:
    write_module(tmp_path / "sim/netsim/core", in_core)
    write_module(tmp_path / "sim/netsim/cli", in_cli)
    write_module(tmp_path / "tools", in_tools)
    assert main(tmp_path) == exit_code


def test_place_is_listed_with_a_hint(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_module(tmp_path / "tools", 1)
    main(tmp_path)
    assert f"tools/__init__.py:3: {Idiom.UNRELATED_PAIR.value}" in capsys.readouterr().out
