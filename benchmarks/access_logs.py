"""Measures how fast access logs are parsed, relative to splitting the same lines in Python."""

from __future__ import annotations

import tempfile
import time
from pathlib import Path

import numpy as np

from netsim.importers.logs.reader import read_log

LINE_COUNT = 100_000
LOG_FORMAT = (
    'nginx=$remote_addr - - $msec $request_time "$request" $status $body_bytes_sent '
    '"$http_referer" "$http_user_agent"'
)


def generate_lines() -> list[str]:
    """Return nginx log lines for 2,000 req/s to 4,000 different paths."""
    rng = np.random.default_rng(1)
    times_s = 1797751855 + np.cumsum(rng.exponential(5e-4, LINE_COUNT))
    durations_s, items = rng.exponential(0.03, LINE_COUNT), rng.integers(0, 4000, LINE_COUNT)
    return [
        f'203.0.113.9 - - {time_s:.3f} {duration_s:.3f} "GET /item/{item}?from=mail HTTP/1.1" '
        f'200 {9 * item} "-" "Mozilla/5.0 (X11; Linux x86_64)"\n'
        for time_s, duration_s, item in zip(times_s, durations_s, items, strict=True)
    ]


def main() -> None:
    """Print the CPU time of parsing as a multiple of the CPU time of `bytes.split`."""
    text = "".join(generate_lines()).encode()
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "access.log"
        path.write_bytes(text)
        read_log(path, LOG_FORMAT)  # The first call also imports pandas.
        start_s = time.process_time()
        read_log(path, LOG_FORMAT)
        parse_s = time.process_time() - start_s
    start_s = time.process_time()
    fields = [line.split(b" ") for line in text.splitlines()]
    split_s = time.process_time() - start_s
    print(f"{len(fields):,} lines: parsing takes {parse_s / split_s:.2f}x the time of splitting")


if __name__ == "__main__":
    main()
