"""Reads traces in every framing, and damaged files."""

from __future__ import annotations

import gzip
import io
import json
import random
from collections.abc import Callable
from pathlib import Path

import pytest
import zstandard

from netsim.analysis.inputs.loading import loads
from netsim.importers.traces.files import TraceFile, is_trace_file
from netsim.scenario.problems import ScenarioError
from tests.importers.traces.helpers import RECORDINGS, import_files


def read(name: str) -> bytes:
    return gzip.decompress((RECORDINGS / f"{name}.gz").read_bytes())


def scan(tmp_path: Path, content: bytes) -> TraceFile:
    file = TraceFile(tmp_path / "traces")
    file.path.write_bytes(content)
    list(file.iter_spans())
    return file


def merge_lines(lines: bytes) -> dict[str, object]:
    batches = [item for line in lines.splitlines() for item in json.loads(line)["resourceSpans"]]
    return {"resourceSpans": batches}


def frame(batches: list[bytes]) -> bytes:
    return b"".join(len(batch).to_bytes(4) + batch for batch in batches)


@pytest.mark.parametrize(
    "convert",
    [
        lambda lines: b"\xef\xbb\xbf" + lines.replace(b"\n", b"\r\n"),
        lambda lines: json.dumps(merge_lines(lines), indent=2).encode(),
        lambda lines: json.dumps({"result": merge_lines(lines)}, indent=2).encode(),
        lambda lines: json.dumps(list(map(json.loads, lines.splitlines())), indent=1).encode(),
        lambda lines: frame(list(map(zstandard.compress, lines.splitlines()))),
        zstandard.compress,
    ],
)
def test_otlp_json_is_read_in_every_framing(
    tmp_path: Path, convert: Callable[[bytes], bytes]
) -> None:
    file = scan(tmp_path, convert(read("links.otlp.jsonl")))

    assert (file.span_count, file.skipped_count, file.is_truncated) == (36, 0, False)
    assert is_trace_file(file.path)


def test_protobuf_is_read_without_length_prefixes(tmp_path: Path) -> None:
    stream = io.BytesIO(read("queue.otlp.pb"))
    body = b""
    while prefix := stream.read(4):
        body += stream.read(int.from_bytes(prefix))

    assert scan(tmp_path, body).span_count == 1012
    assert is_trace_file(tmp_path / "traces")


@pytest.mark.parametrize("junk", [b'{"resourceSpans":[{"res', b"\xff\xfd", b"[1]", b'{"a":1}'])
@pytest.mark.parametrize("position", [0, 1])
def test_malformed_line_is_skipped_and_counted(tmp_path: Path, junk: bytes, position: int) -> None:
    lines = read("links.otlp.jsonl").splitlines()
    lines.insert(position, junk)

    file = scan(tmp_path, b"\n".join(lines))

    assert (file.span_count, file.skipped_count) == (36, 1)


def test_span_without_start_time_is_skipped_alone(tmp_path: Path) -> None:
    file = scan(tmp_path, read("links.otlp.jsonl").replace(b"startTimeUnixNano", b"x", 1))

    assert (file.span_count, file.skipped_count) == (35, 1)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("name", "is_compressed"),
    [("lone.otlp.jsonl", True), ("queue.otlp.pb", False), ("py_zipkin.zipkin.json", False)],
)
def test_cut_file_is_imported_with_a_note(
    tmp_path: Path, name: str, *, is_compressed: bool
) -> None:
    content = gzip.compress(read(name), 1) if is_compressed else read(name)
    (tmp_path / "cut").write_bytes(content[: len(content) * 4 // 5])

    imported = import_files(tmp_path / "cut")

    assert imported.traces["skipped_records"] >= 1
    assert "traces.damaged_file" in imported.traces["notes"]


@pytest.mark.parametrize(
    "content", [b"", b"hello\n", b'{"data": []}', b"\0\0\0\x05abcde", b"\n\x03"]
)
def test_file_without_spans_is_an_error(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "traces").write_bytes(content)

    with pytest.raises(ScenarioError):
        import_files(tmp_path / "traces")


@pytest.mark.full
@pytest.mark.parametrize(
    "name", ["links.otlp.jsonl", "queue.otlp.pb", "py_zipkin.zipkin.json", "hotrod.jaeger.json"]
)
def test_random_damage_gives_a_valid_scenario_or_a_clear_error(tmp_path: Path, name: str) -> None:
    rng = random.Random(1)
    original = read(name)[:150_000]
    for _ in range(25):
        content = bytearray(original)
        for _ in range(rng.choice((1, 5, 50))):
            content[rng.randrange(len(content))] = rng.choice(b'019az/"{ \xff\0')
        (tmp_path / "traces").write_bytes(content)
        try:
            imported = import_files(tmp_path / "traces")
        except ScenarioError:
            continue
        loads(imported.to_yaml()[0])
