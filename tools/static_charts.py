"""Replaces the charts of a report with SVG pictures, so that it needs neither Plotly nor a network.

Plotly draws each chart in a browser, once for a desktop and once for a phone. A media query shows
one of the two.
"""

from __future__ import annotations

import re

from playwright.sync_api import Page
from plotly.offline import get_plotlyjs

SCREEN_WIDTHS_PX = {"wide": 1300, "narrow": 400}
_CHART_PATTERN = re.compile(
    r'(<div class="chart" [^>]*?) style="[^"]*" data-figure="[^"]*">.*?</div>'
)
_STYLE = """<style>
.chart > svg { display: block; width: 100%; height: auto; }
@media (min-width: 701px) { .chart > svg.narrow { display: none; } }
@media (max-width: 700px) { .chart > svg.wide { display: none; } }
#summary .chart:has(> svg) { max-height: none !important; }
</style>"""
# The text gets a color that nothing else has, which is then replaced by that of the page's theme.
_DRAW_SCRIPT = """async (name) => {
  const closed = document.querySelectorAll("details:has(.chart)");
  for (const each of closed) each.open = true;
  const pictures = [];
  for (const chart of document.querySelectorAll(".chart")) {
    const figure = JSON.parse(chart.dataset.figure);
    figure.layout.font.color = "rgb(1, 2, 3)";
    const options = { format: "svg", imageDataOnly: true, ...size(chart) };
    const svg = await Plotly.toImage(figure, options);
    pictures.push(svg.replace("main-svg", name).replaceAll("rgb(1, 2, 3)", "var(--muted)"));
  }
  return pictures;
}"""


def make_charts_static(page: Page, html: str) -> str:
    """Return a report with pictures in place of its charts, and without its copy of Plotly.

    Args:
        page: A browser page that shows the report. Its size changes.
        html: The report.
    """
    layouts = []
    for name, width_px in SCREEN_WIDTHS_PX.items():
        page.set_viewport_size({"width": width_px, "height": 1000})
        layouts.append(page.evaluate(_DRAW_SCRIPT, name))
    embedded = get_plotlyjs().replace("</script", "<\\/script")
    before, after = html.split(f"<script>{embedded}</script>")
    for chart, *pictures in zip(_CHART_PATTERN.finditer(before), *layouts, strict=True):
        before = before.replace(chart[0], f"{chart[1]}>{''.join(pictures)}</div>", 1)
    return before.replace("</head>", f"{_STYLE}</head>", 1) + after
