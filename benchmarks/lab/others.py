"""What other work on the lab's machine does to answers: the recorded shop and forum with the spread that their requests really have, without any imported
wait, and beside other threads on each core.

``python benchmarks/lab/others.py`` prints the table of docs/validation.md. How many other threads there are is fitted to how late a thread was done that
works for 3 ms at random times (``late_s`` of ``happened.json``), and to nothing that the application did.
"""

from __future__ import annotations

import json
import re
from itertools import product
from pathlib import Path
from statistics import fmean
from typing import Any

import numpy as np

from netsim.analysis.loading import loads
from netsim.analysis.run import run
from netsim.analysis.verify import get_client_network_time_s
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.scenario.load_factor import scale_load
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

RECORDED = Path(__file__).resolve().parents[2] / "tests" / "data" / "lab" / "forecasts"
#: Standard deviation over mean of the work that shop.py and forum.py do for a request.
DIFFER = {
    "shop": {"api": 0.36, "store": 0.36, "web": 0.36},
    "forum": {"people": 0.05, "posts": 0.95, "web": 0.3},
}
#: What is tried: how long another thread computes (ms), and which part of a core all of them take.
LENGTHS_MS, SHARES = (4, 8, 16), (0.08, 0.16, 0.28)
PROBE_S, LEAST_S = 0.003, 2e-4
TOLD = ("p50", "p90", "p99")


def beside_others(name: str, length_ms: float, share: float) -> Scenario:
    """The imported swarm with two services more: other threads, and the one whose lateness is known."""
    known = read_recording(RECORDED / name)
    text = import_swarm(known.swarm, traffic=known.traffic).text("")[0]
    for service, differ in DIFFER[name].items():
        text = re.sub(
            rf"(\n  {service}:.*?cv: )[\d.]+", rf"\g<1>{differ}", text, count=1, flags=re.DOTALL
        )
    text = re.sub(r", wait: \{lognormal: \{[^}]*\}\}", "", text)
    service = "mode: global, networks: {back: }, endpoint_mode: dnsrr"
    more = f"""
  others: {{{service}, ports: [{{target: 1, published: 9001, mode: host}}], work: {{cpu: {{exponential: {{mean: {length_ms}ms}}}}}}}}
  probe: {{{service}, ports: [{{target: 1, published: 9002, mode: host}}], work: {{cpu: {PROBE_S * 1000:g}ms}}}}
load:
  others: {{from: outside, to: "others:9001", rate: {2000 * share / length_ms:g}/s, connection: {{pool: 100}}}}
  probe: {{from: outside, to: "probe:9002", rate: 10/s, connection: {{pool: 20}}}}"""
    words = Overrides({"duration": "40s", "runs": "16"}, {}, 1.0)
    return loads(text.replace("\nload:", more, 1), overrides=words)


def answers(scenario: Scenario) -> tuple[list[float], list[float]]:
    """Quantiles of users' answers, and of how late the probe was done (s)."""
    said: Any = run(scenario, advice="none").to_dict()["workloads"]
    users, probe = (
        [
            said[name]["latency_s"][key]["value"] - get_client_network_time_s(scenario, name)
            for key in TOLD
        ]
        for name in ("users", "probe")
    )
    return users, [value - PROBE_S for value in probe]


def off(late: list[float], wanted: list[float]) -> float:
    """How unlike they are, each by its logarithm; less than LEAST_S is nothing."""
    both = (np.log(np.maximum(one, LEAST_S)) for one in (late, wanted))
    return float((np.subtract(*both) ** 2).sum())


def tell(name: str) -> None:
    """The rows of one application."""
    happened = json.loads((RECORDED / name / "happened.json").read_text())
    tried = {one: beside_others(name, *one) for one in product(LENGTHS_MS, SHARES)}
    length_ms, share = min(
        tried, key=lambda one: off(answers(tried[one])[1], happened["light"]["late_s"])
    )
    log: Any = read_recording(RECORDED / name).traffic
    rows = [(1.0, "log", [log.latency[key] for key in TOLD])]
    for factor in dict.fromkeys(one["factor"] for one in happened["loads"]):
        same = [one["latency_s"] for one in happened["loads"] if one["factor"] == factor]
        rows.append((factor, "clients", [fmean(one[key] for one in same) for key in TOLD]))
    for factor, who, seen in rows:
        scenario = tried[length_ms, share]
        model, _ = answers(scale_load(scenario, factor, ["users"]) if factor > 1 else scenario)
        cells = (f"{1000 * a:.1f}, {1000 * b:.1f}" for a, b in zip(model, seen, strict=True))
        print(
            f"| {name}, {share:.0%} of a core in turns of {length_ms} ms | {factor:g} | {who} | {' | '.join(cells)} |",
            flush=True,
        )


if __name__ == "__main__":
    print(
        "| beside others | times the load | seen by | p50, ms: model, real | p90 | p99 |\n|---|---:|---|---:|---:|---:|"
    )
    for application in DIFFER:
        tell(application)
