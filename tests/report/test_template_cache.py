"""The disk cache of compiled templates."""

from __future__ import annotations

import shutil
from pathlib import Path

import jinja2
import pytest

from netsim.report.template_cache import open_template_cache


@pytest.fixture(autouse=True)
def use_empty_cache(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))


def create_environment(source: str) -> jinja2.Environment:
    loader = jinja2.DictLoader({"sum": source})
    return jinja2.Environment(loader=loader, bytecode_cache=open_template_cache(__file__))


def test_changed_template_replaces_the_cached_one(tmp_path: Path) -> None:
    sources = ("{{ x + 1 }}", "{{ x + 2 }}")

    texts = [create_environment(each).get_template("sum").render(x=1) for each in sources]

    assert texts == ["2", "3"]
    assert len(list(tmp_path.rglob("*.cache"))) == 1


def test_rendering_works_after_the_cache_was_deleted(tmp_path: Path) -> None:
    environment = create_environment("{{ x + 1 }}")
    shutil.rmtree(tmp_path / "netsim")

    assert environment.get_template("sum").render(x=1) == "2"


def test_truncated_cache_file_is_replaced(tmp_path: Path) -> None:
    create_environment("{{ x + 1 }}").get_template("sum")
    (file,) = tmp_path.rglob("*.cache")
    content = file.read_bytes()
    file.write_bytes(content[:30])

    assert create_environment("{{ x + 1 }}").get_template("sum").render(x=1) == "2"
    assert file.stat().st_size == len(content)
