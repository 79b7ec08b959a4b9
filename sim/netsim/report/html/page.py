"""Rendering of the Jinja templates in `report/templates`, which escape all text by default."""

from __future__ import annotations

import base64
import zlib
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING

import jinja2
from markupsafe import Markup

from netsim.core.prices import format_money
from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.network.model.resource_labels import label_busiest
from netsim.report import messages
from netsim.report.html.charts import (
    create_figure,
    list_data_points,
    name_data_columns,
    shorten_name,
)
from netsim.report.html.network_layers import get_layer_style
from netsim.report.html.run_charts import get_error_label
from netsim.report.html.timeline import lay_out_timeline
from netsim.report.html.utilization import LABEL_BY_GAUGE, format_resource_label, format_utilization
from netsim.report.presentation.phrases import upper_first
from netsim.report.presentation.view import Detail, FailureMatrixRow
from netsim.report.template_cache import open_template_cache
from netsim.report.text.run_sections import drop_repeats
from netsim.report.text.workloads import iter_workload_notes
from netsim.results.figures.workloads import measure_request_rates
from netsim.results.io import format_csv
from netsim.results.metrics.one_run import get_timeline
from netsim.results.versions import get_versions

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_CSV_SIGNIFICANT_DIGITS = 6


def render_page(template: str, charts: Mapping[str, Figure], **context: object) -> str:
    """Render a complete page, with Plotly's script embedded.

    Args:
        template: The file name of a template that extends `base.html.j2`.
        charts: The figures by the name that the template uses. Empty figures are left out.
        **context: The other variables of the template.

    Returns:
        The HTML document.
    """
    return load_template(template).render(
        context,
        charts={name: figure for name, figure in charts.items() if figure.data},
        version=get_versions()["netsim"],
        plotly_js=_load_plotly_script(),
    )


def preload_page(template: str) -> None:
    """Do the slow imports and loading that the first `render_page` of a template would do."""
    create_figure().to_json()
    _load_plotly_script()
    load_template(template)


def load_template(name: str) -> jinja2.Template:
    """Return the template with the given file name."""
    return _create_environment().get_template(name)


def encode_csv_uri(rows: Iterable[Sequence[object]], columns: Sequence[str]) -> str:
    """Return a table as a `data:` URI, so that a page can offer it as a CSV download."""
    text = format_csv(columns, rows, _CSV_SIGNIFICANT_DIGITS)
    return f"data:text/csv;base64,{base64.b64encode(text.encode()).decode()}"


def _encode_matrix_csv_uri(rows: Iterable[FailureMatrixRow]) -> str:
    """Return the failure matrix as the page shows it, with the numbers behind its first figure."""
    columns = ("event", "error_duration", "error_duration_s", "failed_in_30_min", "result", "cause")
    cells = (
        (
            row.label,
            row.errors_for.value,
            None if row.impact.is_ongoing else row.impact.errors_for_s.value,
            row.failed_requests.value,
            row.result,
            row.cause,
        )
        for row in rows
    )
    return encode_csv_uri(cells, columns)


@cache
def _load_plotly_script() -> Markup:
    from plotly.offline import get_plotlyjs

    return Markup(get_plotlyjs().replace("</script", "<\\/script"))


@cache
def _create_environment() -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.PackageLoader("netsim.report"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        bytecode_cache=open_template_cache(__file__),
    )
    environment.filters.update(
        messages.TEMPLATE_FILTERS,
        message=messages.render,
        resource_label=format_resource_label,
        utilization=format_utilization,
        upper_first=upper_first,
        request_rates=measure_request_rates,
        workload_notes=lambda result: list(iter_workload_notes(result)),
        one_run=get_timeline,
        timeline=lay_out_timeline,
        money=format_money,
        label_busiest=label_busiest,
        is_of_task=lambda name: parse_task_name(parse_resource_name(name).place).slot.isdigit(),
        error_label=get_error_label,
        layer_style=get_layer_style,
        gauge_label=LABEL_BY_GAUGE.get,
        compress=lambda html: base64.b64encode(zlib.compress(html.encode())).decode(),
        csv_uri=encode_csv_uri,
        shorten=shorten_name,
        data_points=list_data_points,
        data_columns=name_data_columns,
        matrix_csv_uri=_encode_matrix_csv_uri,
        drop_repeats=drop_repeats,
    )
    environment.tests["detail"] = lambda sentence: isinstance(sentence, Detail)
    environment.tests["failing"] = lambda row: any(cell.startswith("FAIL") for cell in row)
    return environment
