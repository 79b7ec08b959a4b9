"""The message catalog: the English wording of every `netsim.core.messages.Message`.

Each YAML file in this folder maps names to Jinja templates. The template of the code `limit.ports`
is the entry `ports` in `limit.yaml`. A template can use the message's parameters and the filters
in `TEMPLATE_FILTERS`. A parameter that is itself a message arrives as rendered text.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from importlib.resources import files

import jinja2
import yaml

from netsim.core import formatting
from netsim.core.messages import Message, Param
from netsim.network.model.resource_labels import resource_label
from netsim.report.template_cache import open_template_cache
from netsim.scenario.findings import get_finding_kind
from netsim.scenario.sanitize import sanitize_strings


def render(message: Message) -> str:
    """Return a message in English, as plain text that still has to be escaped for HTML.

    A message that was read from a file keeps the text that it was stored with.

    Raises:
        LookupError: The catalog lacks the message, or its template needs another parameter.
    """
    if message.text:
        return message.text
    params = {name: _render_param(value) for name, value in message.params.items()}
    template = create_environment().get_template(message.code)
    try:
        return template.render(params)
    except jinja2.UndefinedError as error:
        raise LookupError(
            f'the wording of the message "{message.code}" needs a parameter that message() did not '
            f"get: {error}"
        ) from error


def name_resource(name: str) -> str:
    """Return a resource's label, such as `CPU on worker-1` for `worker-1/cpu`."""
    return render(resource_label(name))


#: The formatters that templates can use, as in `{{ timeout_s | duration }}`.
TEMPLATE_FILTERS: dict[str, Callable[..., str]] = {
    "number": formatting.format_number,
    "duration": formatting.format_duration,
    "bit_rate": formatting.format_bit_rate,
    "bytes": formatting.format_bytes,
    "rps": formatting.format_rps,
    "percent": formatting.format_percent,
    "change": formatting.format_signed_percent,
    "quantity": formatting.format_quantity,
    "plural": formatting.format_count,
    "node": formatting.format_group_node,
    "nodes": formatting.format_group_nodes,
    "listed": formatting.join_with_conjunction,
    "resource": name_resource,
    "finding_title": lambda code: get_finding_kind(code).title,
}


def _render_param(value: Param) -> object:
    if isinstance(value, tuple):
        return [_render_param(item) for item in value]
    return render(value) if isinstance(value, Message) else sanitize_strings(value)


@cache
def create_environment() -> jinja2.Environment:
    """Return the Jinja environment in which each message's code is the name of its template."""
    environment = jinja2.Environment(
        loader=jinja2.FunctionLoader(_get_template_source),
        undefined=jinja2.StrictUndefined,
        bytecode_cache=open_template_cache(__file__),
        cache_size=-1,
    )
    environment.filters.update(TEMPLATE_FILTERS)
    return environment


def _get_template_source(code: str) -> str:
    group, _, name = code.partition(".")
    try:
        return load_catalog(group)[name]
    except (FileNotFoundError, KeyError):
        raise LookupError(
            f'the message "{code}" has no wording: add the entry "{name}" to '
            f"netsim/report/messages/{group}.yaml"
        ) from None


@cache
def load_catalog(group: str) -> dict[str, str]:
    """Return the templates in `GROUP.yaml` by name."""
    text = (files(__name__) / f"{group}.yaml").read_text(encoding="utf-8")
    templates: dict[str, str] = yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    return templates
