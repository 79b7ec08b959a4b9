"""The catalogue of machines, ``data/machines.yaml``: cores, memory, card, burst credit and price by name.

``python -m netsim.scenario.instance_types`` prints the page ``docs/machines.md``.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table

INTRO = """# Machines by name

A group of nodes may name a machine; what it does not say itself is then taken from here. This page is made from
`sim/netsim/data/machines.yaml` by `python -m netsim.scenario.instance_types`; a test holds it equal.

```yaml
nodes:
  worker: {count: 6, machine: aws/c5.xlarge}
```

Credit and baseline are a token bucket for each direction of the card: bytes pass at the line rate while credit is left,
which comes back at the baseline. Where a value is of low confidence, the report says so. Packets per second are not
published by any of these clouds: set `nic.pps` from a measurement of your own. Prices change: set `price` to yours.

"""


class MachineProperty(NamedTuple):
    """A value as a scenario writes it, where it is from, and how much it can be trusted."""

    value: Any
    source: str
    confidence: str


@cache
def load_machine_catalog() -> dict[str, dict[str, MachineProperty]]:
    """Facts by machine: ``cores``, ``rate``, and where they are known ``processor``, ``memory``, ``baseline``, ``credit``,
    ``offloads`` and ``price``."""
    data = load_data_table("machines.yaml")
    sources = data["sources"]
    return {
        name: {
            word: MachineProperty(value, sources[key], confidence)
            for word, (value, key, confidence) in facts.items()
        }
        for name, facts in data["machines"].items()
    }


def apply_machine_defaults(
    words: Mapping[Any, Any], facts: Mapping[str, MachineProperty]
) -> dict[Any, Any]:
    """The words of a group of nodes with those of its machine below them."""
    values = {
        word: facts[word].value
        for word in ("cores", "cpu_model", "memory", "price")
        if word in facts
    } | dict(words)
    nic = values.get("nic")
    if nic is None or isinstance(nic, dict):
        card = {word: facts[word].value for word in ("rate", "offloads") if word in facts}
        if "baseline" in facts:
            card["burst"] = {word: facts[word].value for word in ("baseline", "credit")}
        values["nic"] = card | (nic or {})
    return values


def page() -> str:
    """``docs/machines.md``."""
    lines = [
        "| machine | cores | processor | memory | line rate | baseline | credit | price | offloads |",
        "|---|---|---|---|---|---|---|---|---|",
    ]
    for name, facts in load_machine_catalog().items():
        cells = [
            _cell(facts.get(word))
            for word in (
                "cores",
                "cpu_model",
                "memory",
                "rate",
                "baseline",
                "credit",
                "price",
                "offloads",
            )
        ]
        lines.append(f"| `{name}` | {' | '.join(cells)} |")
    told = dict.fromkeys(
        fact.source for facts in load_machine_catalog().values() for fact in facts.values()
    )
    return (
        INTRO
        + "\n".join(lines)
        + "\n\n## Sources\n\n"
        + "\n".join(f"- {source}" for source in told)
        + "\n"
    )


def _cell(fact: MachineProperty | None) -> str:
    if fact is None:
        return "-"
    if isinstance(fact.value, list):
        return ", ".join(fact.value)
    return str(fact.value) if fact.confidence == "high" else f"{fact.value} ({fact.confidence})"


if __name__ == "__main__":
    print(page(), end="")
