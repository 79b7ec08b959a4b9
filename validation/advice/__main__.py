"""Score netsim's first recommendation for each case, and print one line of JSON per case.

OUT/NAME receives the scenarios, the report, terminal.txt and score.json. Shards can share OUT.
"""

from __future__ import annotations

import argparse
import json
import re
from collections import defaultdict
from pathlib import Path
from typing import Any

from validation.advice.cases import read_cases
from validation.advice.scoring import score


def summarize(names: list[str], out: Path) -> dict[str, Any]:
    """Return the totals of the saved records, and the names of the cases by outcome."""
    paths = [out / name / "score.json" for name in names]
    records = [json.loads(path.read_text(encoding="utf-8")) for path in paths if path.exists()]
    outcomes = defaultdict(list)
    for record in records:
        outcomes[record["outcome"]].append(record["name"])
    return {
        "cases": len(names),
        "finished": len(records),
        "successes": len(outcomes["thresholds_met"]) + len(outcomes["failures_removed"]),
        "hardware_for_free": [each["name"] for each in records if each.get("hardware_for_free")],
        "invalid": [each["name"] for each in records if not each["valid"]],
        "default_run_cpu_s": round(sum(each.get("default_run_cpu_s", 0) for each in records)),
        "outcomes": outcomes,
    }


def _parse_shard(text: str) -> slice:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError("expected I/N with I from 1 to N, such as 1/2")
    return slice(int(match[1]) - 1, None, int(match[2]))


def main() -> None:
    """Run the command line."""
    parser = argparse.ArgumentParser(prog="python -m validation.advice", description=__doc__)
    parser.add_argument("file", type=Path, help="such as validation/advice/cases.yaml")
    parser.add_argument("names", nargs="*", default=[], help="the cases to run (default: all)")
    parser.add_argument("--out", type=Path, required=True, help="the directory for the results")
    parser.add_argument("--shard", type=_parse_shard, default="1/1", help="part I/N, such as 1/2")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--summary", action="store_true", help="only total the results in OUT")
    mode.add_argument("--verify", action="store_true", help="only check that the cases are valid")
    args = parser.parse_intermixed_args()
    if not args.file.is_file():
        parser.error(f"{args.file} is not a file; try validation/advice/cases.yaml")
    cases = read_cases(args.file)
    if unknown := [name for name in args.names if name not in cases]:
        parser.error(f"no case is called {unknown[0]}; choose from {', '.join(cases)}")
    names = (args.names or list(cases))[args.shard]
    if args.summary:
        print(json.dumps(summarize(names, args.out)))
        return
    for name in names:
        record = score(cases[name], args.out / name, recommends=not args.verify)
        line = json.dumps({"name": name} | record)
        (args.out / name / "score.json").write_text(line + "\n", encoding="utf-8")
        print(line, flush=True)


if __name__ == "__main__":
    main()
