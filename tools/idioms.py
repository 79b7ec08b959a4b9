"""Finds five idioms that pack several steps into one statement, and limits how often they occur.

Usage, from the root of the repository: `python -m tools.idioms`

It lists each place with what to write instead, and then the rate of each folder. The exit code is 1
if a rate exceeds its limit. The limits are not zero, because the compressed form is sometimes the
clearer one, as in a simultaneous update of two variables.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PRODUCT_FOLDER = Path("sim/netsim")
SCRIPT_FOLDERS = (Path("benchmarks"), Path("tools"), Path("validation"))

#: The most idioms per 1,000 statements in the whole product. SimPy, pytest and Rich have fewer.
MAX_PRODUCT_RATE = 3
#: The most idioms per 1,000 statements in one top-level package or script folder.
MAX_FOLDER_RATE = 5
#: A condition with more operands of `and` and `or` needs named parts.
MAX_OPERANDS = 5


class Idiom(Enum):
    """A compressed way of writing Python. The value names it and says what to write instead."""

    UNRELATED_PAIR = "several values in one assignment; give each value its own line"
    BURIED_WALRUS = "`:=` inside a larger expression; assign the value on the line before"
    EMPTY_BRANCH = "iteration over `x if c else ()`; use an `if` statement, or return early"
    LIST_TIMES_BOOL = "list multiplied by a boolean; append the item in an `if` statement"
    LONG_CONDITION = f"condition with over {MAX_OPERANDS} operands; give its parts names"


@dataclass(frozen=True)
class ScannedFile:
    """The idioms in one source file.

    Attributes:
        path: The file's path, relative to the root of the repository.
        statement_count: The number of statements, without imports and docstrings.
        places: The line number and the kind of each idiom.
    """

    path: Path
    statement_count: int
    places: list[tuple[int, Idiom]]


def _is_unrelated_pair(node: ast.Assign) -> bool:
    """Match `a, b = f(), g()`, but not a swap or a tuple of constants and names."""
    target = node.targets[0]
    if not (isinstance(target, ast.Tuple) and isinstance(node.value, ast.Tuple)):
        return False
    assigned = {ast.unparse(each) for each in target.elts}
    values = node.value.elts
    is_swap = any(ast.unparse(each) in assigned for each in values)
    is_trivial = all(isinstance(each, ast.Constant | ast.Name) for each in values)
    return not is_swap and not is_trivial


def _has_empty_branch(iterable: ast.expr) -> bool:
    """Match a conditional expression that gives `()` or `[]` in one case."""
    if not isinstance(iterable, ast.IfExp):
        return False
    branches = (iterable.body, iterable.orelse)
    return any(isinstance(each, ast.Tuple | ast.List) and not each.elts for each in branches)


def _is_boolean(node: ast.expr) -> bool:
    """Match a comparison, an `and` or `or`, or a name such as `is_open` or `has_port`."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name.startswith(("is_", "has_"))
    return isinstance(node, ast.Compare | ast.BoolOp)


def _count_operands(condition: ast.expr) -> int:
    match condition:
        case ast.BoolOp(values=operands):
            return sum(map(_count_operands, operands))
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return _count_operands(operand)
    return 1


def _get_leading_operand(condition: ast.expr) -> ast.expr:
    """Return a condition without its negation and without the right side of its comparison."""
    match condition:
        case ast.UnaryOp(operand=operand) | ast.Compare(left=operand):
            return _get_leading_operand(operand)
    return condition


def _find_buried_walruses(tree: ast.AST) -> Iterator[ast.NamedExpr]:
    """Yield each `:=` except those that lead a condition, as in `if (x := f()) is None`."""
    conditions = []
    for node in ast.walk(tree):
        if isinstance(node, ast.If | ast.While):
            conditions.append(node.test)
        elif isinstance(node, ast.comprehension):
            conditions += node.ifs
    leading = set(map(_get_leading_operand, conditions))
    for node in ast.walk(tree):
        if isinstance(node, ast.NamedExpr) and node not in leading:
            yield node


def _find_long_conditions(node: ast.AST) -> Iterator[ast.BoolOp]:
    """Yield the outermost `and` and `or` expressions that have too many operands."""
    if not isinstance(node, ast.BoolOp):
        for child in ast.iter_child_nodes(node):
            yield from _find_long_conditions(child)
    elif _count_operands(node) > MAX_OPERANDS:
        yield node


def find_idioms(tree: ast.AST) -> list[tuple[int, Idiom]]:
    """Return the line number and the kind of each idiom in a module, ordered by line."""
    places = [(node.lineno, Idiom.BURIED_WALRUS) for node in _find_buried_walruses(tree)]
    places += [(node.lineno, Idiom.LONG_CONDITION) for node in _find_long_conditions(tree)]
    for node in ast.walk(tree):
        match node:
            case ast.Assign() if _is_unrelated_pair(node):
                places.append((node.lineno, Idiom.UNRELATED_PAIR))
            case ast.For(iter=items) | ast.comprehension(iter=items) | ast.Starred(value=items):
                if _has_empty_branch(items):
                    places.append((items.lineno, Idiom.EMPTY_BRANCH))
            case ast.BinOp(left=ast.List() | ast.Tuple(), op=ast.Mult(), right=factor):
                if _is_boolean(factor):
                    places.append((node.lineno, Idiom.LIST_TIMES_BOOL))
    return sorted(places, key=lambda place: place[0])


def _is_counted_statement(node: ast.AST) -> bool:
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    is_import = isinstance(node, ast.Import | ast.ImportFrom)
    return isinstance(node, ast.stmt) and not is_docstring and not is_import


def _scan_folder(root: Path, folder: Path) -> Iterator[ScannedFile]:
    for path in sorted((root / folder).rglob("*.py")):
        tree = ast.parse(path.read_text(encoding="utf-8"), str(path))
        statement_count = sum(map(_is_counted_statement, ast.walk(tree)))
        yield ScannedFile(path.relative_to(root), statement_count, find_idioms(tree))


def _compute_rate(files: list[ScannedFile], folder: Path) -> float:
    """Return the idioms per 1,000 statements in a folder, or 0 if it has no statements."""
    inside = [file for file in files if file.path.is_relative_to(folder)]
    statement_count = sum(file.statement_count for file in inside)
    idiom_count = sum(len(file.places) for file in inside)
    return 1000 * idiom_count / statement_count if statement_count else 0.0


def _list_limits(root: Path) -> dict[Path, int]:
    """Return the highest allowed rate of the product, its packages and the script folders."""
    init_files = sorted((root / PRODUCT_FOLDER).glob("*/__init__.py"))
    packages = [file.parent.relative_to(root) for file in init_files]
    folder_limits = dict.fromkeys([*packages, *SCRIPT_FOLDERS], MAX_FOLDER_RATE)
    return {PRODUCT_FOLDER: MAX_PRODUCT_RATE, **folder_limits}


def main(root: Path = ROOT) -> int:
    """Print the idioms and the rates in a checkout, and return 1 if a rate exceeds its limit."""
    files: list[ScannedFile] = []
    for folder in (PRODUCT_FOLDER, *SCRIPT_FOLDERS):
        files += _scan_folder(root, folder)
    for file in files:
        for line, idiom in file.places:
            print(f"{file.path.as_posix()}:{line}: {idiom.value}")

    print("Idioms per 1,000 statements:")
    exit_code = 0
    for folder, limit in _list_limits(root).items():
        rate = _compute_rate(files, folder)
        row = f"  {folder.as_posix():24}{rate:6.1f}"
        if rate > limit:
            row += f"  exceeds the limit of {limit}; rewrite the places listed above"
            exit_code = 1
        print(row)
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
