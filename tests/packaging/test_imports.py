"""What is imported when: start-up counts, and heavy libraries wait until they are needed."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

from tests.helpers import ROOT

HEAVY = {"pandas", "plotly", "scipy.stats", "matplotlib"}


def loaded(code: str) -> set[str]:
    script = f"import sys\n{code}\nprint('\\n'.join(sys.modules))"
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True
    )
    return set(done.stdout.split())


def test_importing_the_package_imports_nothing_heavy() -> None:
    assert not loaded("import netsim") & {*HEAVY, "llvmlite", "scipy", "simpy", "numpy", "pydantic"}


def test_the_way_to_a_result_needs_no_heavy_library() -> None:
    code = (
        "import netsim\n"
        "s = netsim.load('scenarios/single-host-bridge.yaml').model_copy(update={'duration': 10**11})\n"
        "r = netsim.run(s, replications=2)\n"
        "assert r.to_dict()['workloads']['calls']['completed'] > 0"
    )
    assert not loaded(code) & HEAVY


@pytest.mark.parametrize(
    "first",
    [
        "netsim.scenario.schema.fault_spec",
        "netsim.simulation.controlplane",
        "netsim.network.path",
    ],
)
def test_any_package_may_be_imported_first(first: str) -> None:
    assert first in loaded(f"import {first}")


def test_handlers_import_only_from_those_before_them() -> None:
    """In the order that their package tells."""
    folder = ROOT / "sim/netsim/dataplane/handlers"
    told = (
        (folder / "__init__.py")
        .read_text()
        .partition("from those before them:")[2]
        .partition(".")[0]
    )
    order = [name.strip() for name in told.split(",")]
    for place, name in enumerate(order):
        lines = (folder / f"{name}.py").read_text().splitlines()
        used = {
            line.split()[1].rpartition(".")[2]
            for line in lines
            if line.startswith("from netsim.simulation.dataplane.handlers.")
        }
        whole = "from netsim.simulation.dataplane.handlers import "
        used |= {
            one.split()[0]
            for line in lines
            if line.startswith(whole)
            for one in line[len(whole) :].split(",")
        }
        assert not used & set(order[place:]), name


#: Rooms in the order in which a run passes through them; those of one row know each other.
ROOMS = (
    ("picoseconds", "cause", "collector", "tables", "runtime", "splitmix", "data"),
    ("scenario", "faults"),
    ("stack",),
    ("live", "logs"),
    ("model", "drivers", "path", "kernel", "workload"),
    ("dataplane",),
    ("flow", "controlplane"),
    ("stats",),
    ("audit",),
    ("results",),
    ("advice",),
    ("report", "sweep"),
    ("cli",),
)


def test_imports_go_one_way() -> None:
    """No room imports a later one as it is loaded."""
    rank = {name: place for place, names in enumerate(ROOMS) for name in names}
    package = ROOT / "sim" / "netsim"
    back = []
    for path in package.rglob("*.py"):
        room = path.relative_to(package).parts[0].removesuffix(".py")
        if room in ("testing", "__init__", "__main__"):
            continue
        # Those of functions and of blocks for types alone are indented.
        for module in re.findall(
            r"^from netsim\.(\S+) import", path.read_text(encoding="utf-8"), re.MULTILINE
        ):
            if rank[module.split(".")[0]] > rank[room]:
                back.append(f"{path.relative_to(package)}: {module}")
    assert back == []
