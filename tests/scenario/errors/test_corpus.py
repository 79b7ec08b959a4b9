"""Invalid scenarios and their exact error messages. This is the only test of that wording.

Each `corpus/NAME.yaml` has its expected output in `NAME.txt`. After changing a message, run
`python -m tools.record errors` and review the diff.
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.scenario import ScenarioError
from tests.helpers import skip_on_windows
from tests.scenario.helpers import (
    CORPUS,
    collect_problems,
)


def load_invalid(path: Path) -> ScenarioError:
    """Load a scenario and build its model, one of which must fail."""
    with pytest.raises(ScenarioError) as caught:
        build_model(load(path))
    return caught.value


@pytest.mark.parametrize("path", sorted(CORPUS.glob("*.yaml")), ids=lambda path: path.stem)
def test_error_output_matches_corpus(path: Path) -> None:
    output = str(load_invalid(path)).replace(f"{CORPUS}{os.sep}", "") + "\n"

    if os.environ.get("NETSIM_UPDATE_CORPUS"):
        path.with_suffix(".txt").write_text(output, encoding="utf-8")
    assert output == path.with_suffix(".txt").read_text(encoding="utf-8")


def test_missing_file_is_reported(tmp_path: Path) -> None:
    assert load_invalid(tmp_path / "a.yaml").problems[0].code == "NO_FILE"


def test_directory_is_reported(tmp_path: Path) -> None:
    assert load_invalid(tmp_path).problems[0].code == "IS_DIRECTORY"


@pytest.mark.skipif(hasattr(os, "geteuid") and os.geteuid() == 0, reason="root can read every file")
@skip_on_windows("needs POSIX permissions")
def test_unreadable_file_is_reported(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").touch(mode=0o200)

    assert load_invalid(tmp_path / "a.yaml").problems[0].code == "NO_PERMISSION"


def test_oversized_file_is_reported(tmp_path: Path) -> None:
    with (tmp_path / "big.yaml").open("wb") as stream:
        stream.truncate(100 * 2**20)

    assert load_invalid(tmp_path / "big.yaml").problems[0].code == "TOO_LARGE"


def test_override_problems_show_option_instead_of_file() -> None:
    problems = collect_problems("netsim: 1\nnodes: {m: {}}", {"duration": "5", "nodes.m.cors": "3"})

    assert "\n".join(problem.text() for problem in problems).splitlines() == [
        '--set nodes.m.cors: UNKNOWN_KEY nodes.m.cors: unknown key "cors"',
        '  help: did you mean "nodes.m.cores"?',
        "--set duration:1:1: UNIT duration: expected a duration with a unit, such as 250us, 5s or "
        "2m, got 5",
        "  help: add a unit, as in 5ms or 5s",
    ]
