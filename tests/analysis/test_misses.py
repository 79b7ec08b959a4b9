"""The open and the corrected misses of the consistency checks. See tools/consistency/README.md."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.helpers import REPO_ROOT
from tools.consistency import schedule  # noqa: F401 (registers the checks)
from tools.consistency.misses import Miss

pytestmark = pytest.mark.full

MISSES = REPO_ROOT / "tests" / "data" / "misses"
OPEN = sorted(MISSES.glob("open/*.yaml"))
CORRECTED = sorted(MISSES.glob("corrected/*.yaml"))
#: A large swarm takes minutes.
TIMEOUT_S = 1200


@pytest.mark.timeout(TIMEOUT_S)
@pytest.mark.parametrize("file", OPEN, ids=lambda file: file.stem)
def test_open_miss_has_neither_grown_nor_gone(
    file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("NETSIM_EFFORT", raising=False)  # The checks are about the default options.
    miss = Miss.read(file)

    replayed = Miss.of_report(miss.replay(tmp_path))

    assert miss.list_changes(replayed) == []
    pytest.xfail(" ".join(miss.why.values()))


@pytest.mark.timeout(TIMEOUT_S)
@pytest.mark.parametrize("file", CORRECTED, ids=lambda file: file.stem)
def test_check_holds(file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("NETSIM_EFFORT", raising=False)
    miss = Miss.read(file)

    report = miss.replay(tmp_path)

    assert report.misses == []
    assert miss.why.keys() <= {each.figure for each in report.observations}
