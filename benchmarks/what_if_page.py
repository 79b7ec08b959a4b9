"""Measures how soon the what-if page answers a change, and its memory after many changes.

Usage: `python -m benchmarks.what_if_page`

It alternates between `netsim run` and a change on the page, in Chromium, and prints the ratio of
their wall times. It needs Linux, because it reads the server's memory from /proc.
"""

from __future__ import annotations

import re
import statistics
import subprocess
import sys
import time
from pathlib import Path

from tools.what_if_page import open_what_if_page, wait_for_stage

QUICKSTART_PATH = Path(__file__).parents[1] / "scenarios" / "quickstart.yaml"
ROUNDS, CHANGES_PER_BATCH = 5, 250
#: Sets the load, and returns the milliseconds until the page shows the first figures for it.
TIME_ONE_CHANGE = """async (rps) => {
  const load = document.querySelector("[name=load]"), start = performance.now();
  load.value = rps;
  load.dispatchEvent(new Event("input", {bubbles: true}));
  while (document.body.dataset.stage === "asking") await new Promise((r) => setTimeout(r, 2));
  return performance.now() - start;
}"""
#: Changes the load every 0 to 200 ms, so that simulations are canceled at different points.
MAKE_RAPID_CHANGES = """async (count) => {
  const load = document.querySelector("[name=load]");
  for (let i = 0; i < count; i++) {
    load.value = 100 + i % 150;
    load.dispatchEvent(new Event("input", {bubbles: true}));
    await new Promise((r) => setTimeout(r, i % 11 * 20));
  }
}"""


def read_resident_mib(pid: int) -> float:
    """Return the resident memory of a process in MiB."""
    return int(re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def main() -> None:
    """Print the ratio of the times, and the memory after each batch of changes."""
    with open_what_if_page(QUICKSTART_PATH) as (page, pid):
        pairs_s = []
        for index in range(ROUNDS):
            wait_for_stage(page, "final")
            start_s = time.perf_counter()
            subprocess.run([sys.executable, "-m", "netsim", "run", "-q", QUICKSTART_PATH])
            run_s = time.perf_counter() - start_s
            pairs_s.append((page.evaluate(TIME_ONE_CHANGE, 200 + 10 * index) / 1000, run_s))
        page_s, run_s = map(statistics.median, zip(*pairs_s, strict=True))
        print(f"First figures: {page_s:.3f} s, {page_s / run_s:.3f} of netsim run ({run_s:.1f} s)")
        for batch in range(4):
            wait_for_stage(page, "final")
            print(f"After {batch * CHANGES_PER_BATCH} changes: {read_resident_mib(pid):.0f} MiB")
            if batch < 3:
                page.evaluate(MAKE_RAPID_CHANGES, CHANGES_PER_BATCH)


if __name__ == "__main__":
    main()
