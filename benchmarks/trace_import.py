"""Measures the CPU time and peak memory of `netsim import --traces` on a large input.

The input repeats a recording of a real application with new trace IDs. Run it as
`python -m benchmarks.trace_import [SPANS] [FORMAT]`.
"""

from __future__ import annotations

import gzip
import json
import re
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

RECORDINGS = Path(__file__).parent.parent / "tests/data/traces"
#: For each format: the recording, its spans, and the text before, between and after its copies.
FORMATS = {
    "otlp": ("calm.otlp.jsonl.gz", 3330, (b"", b"", b"")),
    "zipkin": ("calm.zipkin.json.gz", 2850, (b"[", b",", b"]")),
    "jaeger": ("calm.jaeger.json.gz", 2755, (b'{"data":[', b",", b"]}")),
}


def write_input(path: Path, span_count: int, format_name: str) -> None:
    """Write a file with at least `span_count` spans."""
    name, spans_per_copy, (start, separator, end) = FORMATS[format_name]
    text = gzip.decompress((RECORDINGS / name).read_bytes())
    if start:
        text = text[text.index(b"[") + 1 : text.rindex(b"]")]
    parts = re.split(rb'(?i)(?<="traceId":")[0-9a-f]{4}', text)
    with path.open("wb") as file:
        for copy in range(-(-span_count // spans_per_copy)):
            file.write((separator if copy else start) + (b"%04x" % copy).join(parts))
        file.write(end)


def main(span_count: str = "1000000", format_name: str = "otlp") -> None:
    """Import the generated file in a new process, and print what that took."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "traces.json")
        write_input(path, int(span_count), format_name)
        command = [sys.executable, "-m", "netsim", "import", "--traces", path, "--format", "json"]
        document = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
        size_mb = path.stat().st_size / 1e6
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(
        f"{document['traces']['spans']:,} spans, {size_mb:.0f} MB of {format_name}: "
        f"{usage.ru_utime + usage.ru_stime:.1f} s of CPU time, {usage.ru_maxrss / 1024:.0f} MiB"
    )
    print("web /orders/{id}:", document["services"]["web"]["routes"]["/orders/{id}"])


if __name__ == "__main__":
    main(*sys.argv[1:])
