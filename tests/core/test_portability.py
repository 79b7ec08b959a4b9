"""Commands, paths and files behave alike on all systems. `.ci/platforms` runs this on Windows."""

from __future__ import annotations

import json
import ntpath
import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from netsim.core import atomic_write, portability
from netsim.core.atomic_write import write_files_atomically
from tests.helpers import NETSIM_IMPORT_DIR

windows_only = pytest.mark.skipif(not portability.IS_WINDOWS, reason="only Windows locks files")


@pytest.mark.parametrize("shell", ["sh", "pwsh"])
def test_shell_passes_quoted_arguments_unchanged(
    shell: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if not shutil.which(shell):
        pytest.skip(f"needs {shell}")
    monkeypatch.setattr(portability, "IS_WINDOWS", shell == "pwsh")
    arguments = [
        r"C:\a\b.yml",
        "a b",
        "it's",
        "it\u2019s",
        "$x`",
        "@a",
        "a,b",
        'a=["b < 1%"]',
        "1e3",
    ]
    program = "import json, sys; print(json.dumps(sys.argv[1:]))"
    command = portability.quote_arguments(sys.executable, "-c", program, *arguments)

    output = subprocess.check_output([shell, "-c", f"& {command}" if shell == "pwsh" else command])

    assert json.loads(output) == arguments


@pytest.mark.parametrize(("folder", "expected"), [(r"C:\c", "../a/b"), (r"D:\c", "C:/a/b")])
def test_windows_path_is_relative_only_on_its_own_drive(
    folder: str, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(portability, "os", SimpleNamespace(path=ntpath, sep="\\"))
    assert portability.make_relative_path(r"C:\a\b", folder) == expected


def test_name_patterns_respect_case() -> None:
    assert portability.filter_names(["db-1", "DB-1", "db-10"], "db-?") == ["db-1"]


@pytest.mark.full
def test_hashes_of_the_source_ignore_line_endings(tmp_path: Path) -> None:
    ignore = shutil.ignore_patterns("__pycache__")
    shutil.copytree(Path(NETSIM_IMPORT_DIR, "netsim"), tmp_path / "netsim", ignore=ignore)
    for path in (*tmp_path.rglob("jit/*.py"), *tmp_path.rglob("*.yaml")):
        path.write_bytes(path.read_bytes().replace(b"\n", b"\r\n"))
    program = (
        "from netsim.core.jit.code_cache import hash_module_and_imports\n"
        "from netsim.core.build_id import hash_installation\n"
        "print(hash_installation(), hash_module_and_imports('netsim.core.jit.compiled'))"
    )

    # Each gets a new process, because the loaded modules can add to a hash.
    converted, original = (
        subprocess.check_output([sys.executable, "-c", program], cwd=folder, text=True).split()
        for folder in (tmp_path, NETSIM_IMPORT_DIR)
    )

    assert len(original) == 2
    assert converted == original


def test_null_device_can_be_written() -> None:
    write_files_atomically({os.devnull: b"text"})
    assert Path(os.devnull).read_bytes() == b""


@windows_only
def test_write_waits_for_a_reader(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "points.csv"
    file.touch()
    with file.open("rb") as reader:
        monkeypatch.setattr(atomic_write.time, "sleep", lambda _: reader.close())
        write_files_atomically({str(file): b"new"})
    assert file.read_bytes() == b"new"


@windows_only
def test_nothing_is_written_if_one_file_stays_open(tmp_path: Path) -> None:
    file = tmp_path / "points.csv"
    with file.open("wb"), pytest.raises(PermissionError):
        write_files_atomically({str(tmp_path / "sweep.json"): b"new", str(file): b"new"})
    assert list(tmp_path.iterdir()) == [file]
