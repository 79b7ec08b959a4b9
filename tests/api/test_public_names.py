"""The names that `netsim` exports, their examples and the exception hierarchy."""

from __future__ import annotations

import ast
import doctest
import inspect
import pkgutil
import re
from importlib import import_module  # noqa: TID251
from pathlib import Path

import pytest

import netsim
import netsim.api
from tests.helpers import REPO_ROOT

PACKAGE = Path(netsim.__file__).parent
API_MODULES = [module.name for module in pkgutil.walk_packages(netsim.api.__path__, "netsim.api.")]


@pytest.mark.slow
@pytest.mark.parametrize("name", netsim.__all__)
def test_public_name_can_be_imported_and_is_listed(name: str) -> None:
    assert getattr(netsim, name).__doc__
    assert name in dir(netsim)


def test_unknown_name_raises_attribute_error() -> None:
    assert not hasattr(netsim, "nothing")


def test_type_checkers_see_the_same_names_as_python() -> None:
    tree = ast.parse(inspect.getsource(netsim))

    typed = {node.asname for node in ast.walk(tree) if isinstance(node, ast.alias) and node.asname}

    assert typed == set(netsim.__all__)


@pytest.mark.slow
@pytest.mark.parametrize("module", API_MODULES)
def test_docstring_examples_give_the_documented_output(
    module: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(REPO_ROOT)

    assert doctest.testmod(import_module(module), optionflags=doctest.ELLIPSIS).failed == 0


@pytest.mark.slow
def test_every_public_exception_derives_from_netsim_error() -> None:
    """Private exceptions are caught inside their module, and a `BaseException` is no error."""
    offenders = []
    for path in PACKAGE.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        parts = path.relative_to(PACKAGE.parent).with_suffix("").parts
        for name in re.findall(r"^class ([A-Z]\w*)\([^)]*(?:Error|Exception)\b", source, re.M):
            exception = getattr(import_module(".".join(parts)), name)
            if issubclass(exception, Exception) and not issubclass(exception, netsim.NetsimError):
                offenders.append(name)

    assert offenders == []
