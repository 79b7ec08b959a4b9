"""The documentation site builds. Strict mode also rejects broken links and unlisted pages."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow


def test_site_builds_in_strict_mode_without_external_assets(tmp_path: Path) -> None:
    pytest.importorskip("material", reason="requires the docs extra")
    args = [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", str(tmp_path)]

    process = subprocess.run(args, cwd=REPO_ROOT, capture_output=True, text=True)

    assert process.returncode == 0, process.stderr
    home_page = (tmp_path / "index.html").read_text(encoding="utf-8")
    assert not re.findall(r'<(?:script|img|link)[^>]+(?:src|href)="https?://', home_page)
