"""Git applies each patch, whatever the file's encoding and line endings, and sees no secret."""

from __future__ import annotations

import shlex
import shutil
import subprocess

import pytest

from netsim.core.file_patch import FilePatch, decode_exactly, format_apply_command
from netsim.core.portability import make_relative_path

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs Git")

PLAIN = "services:\n  web:\n    deploy:\n      replicas: 1\n    image: shop\n"
NEXT_LINE = PLAIN.replace("image: shop", "environment: {DB_LOGIN: swordfish}")
SAME_LINE = "services:\n  web:\n    {environment: [DB_LOGIN=swordfish], deploy: {replicas: 1}}\n"


def write_patch(folder, monkeypatch, raw):
    """Save a stack file, and make a patch for it in a subdirectory. Return the right command."""
    subprocess.run(["git", "init", "-q", folder], check=True)
    file = (folder / "stack.yml").resolve()
    file.write_bytes(raw)
    (folder / "sim").mkdir()
    monkeypatch.chdir(folder / "sim")
    old = decode_exactly(raw)
    patch = FilePatch({str(file): old}, {str(file): old.replace("replicas: 1", "replicas: 2")})
    (folder / "sim" / "fix.patch").write_bytes(patch.format_diff().encode())
    return shlex.split(format_apply_command("fix.patch", make_relative_path(patch.folder)))


@pytest.mark.parametrize("text", [PLAIN, NEXT_LINE, SAME_LINE], ids=["plain", "next", "same"])
@pytest.mark.parametrize(
    ("newline", "encoding", "autocrlf"),
    [
        ("\n", "utf-8", "false"),
        ("\r\n", "utf-8", "false"),
        ("\r\n", "utf-8-sig", "true"),
        ("\r\n", "utf-16", "true"),
    ],
)
def test_printed_command_applies_the_patch(
    text, newline, encoding, autocrlf, tmp_path, monkeypatch
):
    text = text.replace("\n", newline)
    git, *arguments = write_patch(tmp_path, monkeypatch, text.encode(encoding))

    subprocess.run([git, "-c", f"core.autocrlf={autocrlf}", *arguments], check=True)

    expected = text.replace("replicas: 1", "replicas: 2").encode(encoding)
    assert (tmp_path / "stack.yml").read_bytes() == expected
    assert b"swordfish" not in (tmp_path / "sim" / "fix.patch").read_bytes()


def test_binary_patch_fails_in_the_wrong_directory(tmp_path, monkeypatch):
    write_patch(tmp_path, monkeypatch, NEXT_LINE.encode())

    assert subprocess.run(["git", "apply", "fix.patch"], check=False).returncode
