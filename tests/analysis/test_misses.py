"""The corrected misses of the consistency checks. See tools/consistency/README.md."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.helpers import REPO_ROOT
from tools.consistency import schedule  # noqa: F401 (registers the checks)
from tools.consistency.misses import Miss

pytestmark = pytest.mark.full

CORRECTED = sorted((REPO_ROOT / "tests" / "data" / "misses" / "corrected").glob("*.yaml"))


@pytest.mark.timeout(1200)  # A large swarm takes minutes.
@pytest.mark.parametrize("file", CORRECTED, ids=lambda file: file.stem)
def test_check_holds(file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("NETSIM_EFFORT", raising=False)  # The checks are about the default options.
    miss = Miss.read(file)

    report = miss.replay(tmp_path)

    assert report.misses == []
    assert miss.why.keys() <= {each.figure for each in report.observations}
