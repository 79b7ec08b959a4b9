"""Records scenarios on real daemons, or compares a recording with netsim.

    DOCKERD_FLAGS= daemons.sh 2 python -m validation.swarm_lab.routing topologies 1 15 > FILE
    DOCKERD_FLAGS= daemons.sh 1 python -m validation.swarm_lab.routing subnets 1 20 > FILE
    DOCKERD_FLAGS= daemons.sh 2 python -m validation.swarm_lab.routing transfers > FILE
    python -m validation.swarm_lab.routing compare FILE...

The numbers are the first and the last seed. `DOCKERD_FLAGS=--userland-proxy=false` records
topologies without docker-proxy.
"""

from __future__ import annotations

import argparse
import json
import os
from collections.abc import Iterator
from pathlib import Path

from validation.swarm_lab.routing import deploy, generate, predict, record


def _record(options: argparse.Namespace) -> Iterator[generate.Data]:
    if options.command == "transfers":
        return record.record_transfers(generate.iter_mtu_cases())
    seeds = range(options.first, options.last + 1)
    if options.command == "subnets":
        return record.record_subnet_layouts(map(generate.draw_subnet_layout, seeds))
    has_proxy = "--userland-proxy=false" not in os.environ.get("DOCKERD_FLAGS", "")
    scenarios = (generate.draw_topology(seed, has_userland_proxy=has_proxy) for seed in seeds)
    return record.record_topologies(scenarios)


def _compare(files: list[Path]) -> None:
    for file in files:
        rows = predict.read_recording(file)
        comparisons = [each for row in rows for each in predict.compare(row)]
        for kind in dict.fromkeys(each.kind for each in comparisons):
            matches = [each.agrees for each in comparisons if each.kind == kind]
            print(f"{file.name}: {sum(matches)} of {len(matches)} {kind} agree")
        for each in comparisons:
            if not each.agrees:
                print(f"  {each.subject}: Docker {each.observed}, netsim {each.predicted}")


def main() -> None:
    """Run the command that the arguments name."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    commands = parser.add_subparsers(dest="command", required=True)
    for name in ("topologies", "subnets"):
        command = commands.add_parser(name)
        command.add_argument("first", type=int)
        command.add_argument("last", type=int)
    commands.add_parser("transfers")
    commands.add_parser("compare").add_argument("files", type=Path, nargs="+")
    options = parser.parse_args()
    if options.command == "compare":
        _compare(options.files)
        return
    engine = deploy.connect_to(generate.NODES[0]).version()["Version"]
    for row in _record(options):
        print(json.dumps({"engine": engine, **row}, separators=(",", ":")), flush=True)


if __name__ == "__main__":
    main()
