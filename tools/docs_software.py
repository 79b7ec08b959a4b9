"""The page ``docs/software.md``: the habits of all known programs. ``python -m tools.docs_software``."""

from __future__ import annotations

from netsim.scenario.schema.software import list_presets
from netsim.scenario.software_presets import habit as habit_of
from netsim.scenario.software_presets import load_preset

HEAD = """# Habits of well-known software

What a service does that says no more than its program: `software: nginx`, or an image of that name (`software: unknown` takes
nothing on). Any word that the scenario says itself counts before these; the assumptions of a report name what was taken on. Measured values were found with the
program as it is delivered. This page is made from `sim/netsim/data/software` by `python -m tools.docs_software`; one more program is one more file there.

Processes that finish what they serve end so long after their last request; as the control plane does not know when that is, ten times the mean
work of a request with its calls stands for it, and a second at least. What concerns several addresses (`discovery`, `passive_check`, `dns`, `retries` of each)
is taken on where a call meets some: with `tasks.NAME` or `endpoint_mode: dnsrr`. What users of six proxies met, beside what the model says, stands in
[Validation](validation.md).
"""


def page() -> str:
    """``docs/software.md``."""
    lines = [HEAD, "| program | word | value | how it is known |", "|---|---|---|---|"]
    for name in list_presets():
        known = load_preset(name)
        first = f"**{name}**: {known['what']}" + (
            f" ({known['measured']})" if "measured" in known else ""
        )
        for word, fact in known.items():
            if "." in word:
                habit = habit_of(word, fact)
                lines.append(f"| {first} | `{habit.word}` | {habit.value} | {habit.how} |")
                first = ""
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    print(page(), end="")
