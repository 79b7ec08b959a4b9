"""Tests of the image that a Dockerfile describes, by the rules of the Dockerfile reference."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.importers.repository.dockerfile import BuiltImage, read_stages
from netsim.importers.repository.files import Repository


def build(folder: Path, text: str, **arguments: str) -> BuiltImage:
    (folder / "Dockerfile").write_text(text)
    repository = Repository(str(folder))
    return read_stages(repository, str(folder / "Dockerfile"), str(folder), arguments)[""]


def test_build_argument_beats_the_default_of_the_stage_and_then_the_global_one(
    tmp_path: Path,
) -> None:
    text = "ARG A=1 B=2 C=3 D=4\nFROM x\nARG A=5 B=6 C\nENV ALL $A $B $C ${D:-unset}"

    assert build(tmp_path, text, A="7").environment["ALL"].words == ["7 6 3 unset"]


@pytest.mark.parametrize(
    ("lines", "settings"),
    [
        ('CMD ["a"]\nENTRYPOINT ["b"]', {"CMD": ["a"], "ENTRYPOINT": ["b"]}),
        ("CMD a b", {"CMD": ["/bin/sh", "-c", "a b"]}),
        ('SHELL ["bash", "-c"]\nCMD a', {"SHELL": ["bash", "-c"], "CMD": ["bash", "-c", "a"]}),
        ("ENV S=SIGINT\nSTOPSIGNAL $S", {"STOPSIGNAL": ["SIGINT"]}),
        ("HEALTHCHECK --retries=2 CMD a b", {"HEALTHCHECK": ["CMD-SHELL", "a b"]}),
        ('HEALTHCHECK CMD ["a", "b"]', {"HEALTHCHECK": ["CMD", "a", "b"]}),
        ("HEALTHCHECK NONE", {"HEALTHCHECK": ["NONE"]}),
    ],
)
def test_settings_are_those_of_the_image(lines: str, settings: object, tmp_path: Path) -> None:
    image = build(tmp_path, f"FROM x\n{lines}")

    assert {key: each.words for key, each in image.settings.items()} == settings


@pytest.mark.parametrize(
    ("lines", "text"),
    [
        ('COPY ["a.conf", "/srv/"]', "one"),
        ("COPY *.conf /srv/", "one"),
        ("COPY *.txt /srv/", None),
        ("COPY a.conf /app/\nFROM y\nCOPY --from=0 /app /srv", "one"),
        ("COPY --from=nginx a.conf /srv/", None),
        ("COPY a.conf /\nRUN cp -f /a.conf /srv/ && echo two >> /srv/a.conf", "one two"),
        ("COPY a.conf /srv/\nRUN cd /srv && printf '%s\\n' two > a.conf", "two"),
    ],
)
def test_files_are_those_of_the_image(lines: str, text: str | None, tmp_path: Path) -> None:
    (tmp_path / "a.conf").write_text("one")

    file = build(tmp_path, f"FROM x\n{lines}").files.read("/srv/a.conf")

    assert (file and " ".join(file.text.split())) == text


def test_edits_of_files_in_the_base_image_are_kept(tmp_path: Path) -> None:
    text = "FROM x\nRUN sed -i 's|max = 5|max = 9|' /etc/a\nRUN echo 'min = 2' >> /etc/a"

    assert [each.text for each in build(tmp_path, text).edits] == ["\nmax = 9", "\n\nmin = 2"]
