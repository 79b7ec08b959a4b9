"""Checks every `message(...)` call in the source against the catalog, without running it."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest
from jinja2 import meta

import netsim
from netsim.analysis.recommend.catalog import load_change_catalog
from netsim.core.cause import load_cause_kinds
from netsim.core.messages import message
from netsim.report.messages import create_environment, load_catalog, render
from tests.helpers import REPO_ROOT

PACKAGE = Path(netsim.__file__).parent
GROUPS = sorted(path.stem for path in (PACKAGE / "report" / "messages").glob("*.yaml"))


@pytest.fixture(scope="module")
def calls() -> list[tuple[str, ast.Call]]:
    """Return the location and syntax tree of every call of `message`."""
    sources = {path: path.read_text(encoding="utf-8") for path in PACKAGE.rglob("*.py")}
    return [
        (f"{path.relative_to(PACKAGE)}:{node.lineno}", node)
        for path, source in sources.items()
        if "netsim.core.messages import" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "message"
    ]


@pytest.fixture(scope="module")
def variables() -> dict[str, set[str]]:
    """Return the variables that each template uses, by code."""
    return {
        f"{group}.{name}": meta.find_undeclared_variables(create_environment().parse(template))
        for group in GROUPS
        for name, template in load_catalog(group).items()
    }


@pytest.mark.full
def test_every_call_names_a_template_and_passes_its_variables(calls, variables) -> None:
    problems = []
    for location, call in calls:
        code = getattr(call.args[0], "value", None)
        names = {keyword.arg for keyword in call.keywords}
        if code not in variables:
            problems.append(f"{location}: {ast.unparse(call.args[0])} is not in the catalog")
        elif None in names:
            continue  # What `**` passes shows only when the message is rendered.
        elif missing := variables[code] - names:
            problems.append(f"{location}: {code} needs {sorted(missing)}")

    assert problems == []


@pytest.mark.slow
def test_every_template_is_used(calls, variables) -> None:
    used = {getattr(call.args[0], "value", None) for _, call in calls}
    used |= {code for kind in load_change_catalog().values() for code in kind.side_effects}
    used |= {code for code, kind in load_change_catalog().items() if kind.scope}
    used |= {kind.reason for kind in load_cause_kinds().values()}
    proxies = (REPO_ROOT / "sim/netsim/data/proxies").glob("*.yaml")
    used |= {code for x in proxies for code in re.findall(r"note: (\S+)", x.read_text("utf-8"))}

    # Stored plans have these, and must still be shown.
    used |= {"analysis.not_monotone", "analysis.two_managers", "analysis.undecided_machines"}

    assert sorted(set(variables) - used) == []


@pytest.mark.parametrize("group", ["cause", "new_group"])
def test_message_without_wording_names_the_file_and_the_entry(group: str) -> None:
    with pytest.raises(LookupError, match=rf'"disk_full" to netsim/report/messages/{group}\.yaml'):
        render(message(f"{group}.disk_full"))


def test_missing_parameter_is_named_with_its_message() -> None:
    with pytest.raises(LookupError, match=r"\"jobs\.lost\".*'service'"):
        render(message("jobs.lost"))


def test_percentile_with_enough_requests_in_one_run_does_not_say_that_it_got_too_few() -> None:
    params = {"percentile": "p99", "needed": 300, "runs": 2}

    assert "665" not in render(message("estimate.few_pooled", completed=665, **params))
    assert "65" in render(message("estimate.few_pooled", completed=65, **params))
