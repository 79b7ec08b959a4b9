"""``report.html``: one file with everything in it, that a browser opens without a network."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import Any

import jinja2
from jinja2 import Environment, FileSystemBytecodeCache, PackageLoader, StrictUndefined
from markupsafe import Markup, escape

from netsim.core.cache_dir import get_cache_dir
from netsim.report.html.context import page
from netsim.report.html.drawing import Drawing
from netsim.report.html.figures import FIGURES, figure
from netsim.report.html.figures_stages import attribution, way
from netsim.report.html.request_path import ways
from netsim.report.html.style import unbroken
from netsim.report.html.svg import latency_svg
from netsim.results.io import REPORT_FILE, load_result, write_texts
from netsim.results.result import Result
from netsim.scenario.schema.work import UNLIMITED_WORKERS

PICTURE = "latency.svg"
#: Names that a line would end in the middle of; longer ones have to break somewhere.
_HYPHENED = re.compile(r"(?<![^\s(])[\w.]+-[\w.-]{1,24}(?![^\s),:;])")


def render(result: Result) -> str:
    """The report as text. Equal results give equal reports."""
    content = page(result)
    return rendered(
        "report.html.j2",
        result.data["manifest"]["versions"]["netsim"],
        **content,
        figures=_figures(result, content["charts"]),
    )


def rendered(template: str, version: str | None = None, **shown: Any) -> str:
    """A page from its template, with Plotly in it. ``version`` is that of the netsim that simulated, if it is known."""
    import netsim

    made = environment().get_template(template)
    return made.render(**shown, version=version or netsim.__version__, plotly_js=plotly_js())


def write_report(
    directory: str | os.PathLike[str], out: str | os.PathLike[str] | None = None
) -> list[str]:
    """Render the result in ``directory`` again: ``report.html`` and ``latency.svg``, there or in ``out``.

    Returns the paths. Raises `ResultError` or ``OSError``.
    """
    result = load_result(directory)
    source = Path(directory)
    folder = Path(out) if out is not None else source if source.is_dir() else source.parent
    return write_texts(folder, {REPORT_FILE: render(result), PICTURE: latency_svg(result)})


def _figures(result: Result, charts: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Each chart's figure, those of workloads by their number."""
    workloads = list(result.data["workloads"])
    drawings: dict[str, Drawing] = {}
    for key in charts:
        if key.startswith("attribution-"):
            drawings[key] = attribution(result, workloads[int(key.removeprefix("attribution-"))])
        elif key.startswith("way-"):
            drawings[key] = way(result, ways(result)[int(key.removeprefix("way-"))])
        elif key in FIGURES:
            drawings[key] = figure(result, key)
    return embedded(drawings)


def embedded(figures: Mapping[str, Drawing]) -> dict[str, dict[str, Any]]:
    """Each figure as JSON that may stand in a page, and its height (px); none where there is nothing to draw."""
    return {
        key: {"json": drawn.to_json().replace("<", "\\u003c"), "height": drawn.layout["height"]}
        for key, drawn in figures.items()
        if drawn.data
    }


@cache
def plotly_js() -> str:
    """Plotly's script, safe to put into a page."""
    from plotly.offline import get_plotlyjs

    return str(get_plotlyjs()).replace("</script", "<\\/script")


@cache
def environment() -> Environment:
    """Where the pages' templates are."""
    # Jinja tells changed templates apart by itself, but not its own options, which stand here.
    known = hashlib.blake2b(
        Path(__file__).read_bytes() + jinja2.__version__.encode(), digest_size=8
    )
    folder = get_cache_dir(f"pages-{known.hexdigest()}")
    made = Environment(
        loader=PackageLoader("netsim.report"),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        bytecode_cache=FileSystemBytecodeCache(folder) if folder else None,
    )
    made.filters["tight"] = _tight
    made.filters["limit"] = _limit
    return made


def _tight(text: str) -> Markup:
    """The same with numbers and their units on one line, and names like worker-1 too."""
    return Markup(_HYPHENED.sub(r'<span class="whole">\g<0></span>', str(escape(unbroken(text)))))


def _limit(workers: int) -> str:
    """Workers of a task in words."""
    return "no limit" if workers >= UNLIMITED_WORKERS else str(workers)
