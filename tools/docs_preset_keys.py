"""Generates `docs/preset-keys.md`: `python -m tools.record pages`."""

from __future__ import annotations

from tools.docs_scenario import HEADING_BY_MODEL, PRESET_KEYS, format_table, load_models

INTRO = """<!-- Generated from the schema by `python -m tools.record pages`. Do not edit. -->

# Keys that presets set

These keys describe the inside of one program or library. The [presets](software.md) and the import
of a proxy's configuration set them. A scenario needs them only for a program that has no preset."""


def render_page() -> str:
    """Return the page as Markdown."""
    models = load_models()
    blocks = [INTRO]
    for name, keys in PRESET_KEYS.items():
        heading = HEADING_BY_MODEL[name]
        link = f"scenario.md#{heading.lower().replace(' ', '-')}"
        blocks += [f"## {heading}", f"They go next to the [other keys]({link})."]
        blocks.append(format_table(models[name], keys).replace("](#", "](scenario.md#"))
    return "\n\n".join(blocks) + "\n"


if __name__ == "__main__":
    print(render_page(), end="")
