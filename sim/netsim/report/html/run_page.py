"""The HTML report of a run."""

from netsim.report.html.pages import render

render_run = render
