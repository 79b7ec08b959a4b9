"""`netsim schema`: print a JSON Schema."""

from __future__ import annotations

import json
from typing import Annotated

from netsim.cli import options
from netsim.cli.errors import UsageError
from netsim.cli.options import declare_option
from netsim.cli.output import write_output

SCHEMA_HELP_HEADING = "Schema options"


def print_schema(
    *,
    result: Annotated[
        bool, declare_option("--result", "Print the schema of result.json.", SCHEMA_HELP_HEADING)
    ] = False,
    sweep: Annotated[
        bool, declare_option("--sweep", "Print the schema of sweep files.", SCHEMA_HELP_HEADING)
    ] = False,
    out: options.OutFileOption = None,
) -> None:
    """Print the JSON Schema of scenario files, sweep files or results.

    Prints the scenario schema by default. Editors use it for completion and validation.

    Examples:
        netsim schema -o netsim.schema.json
    """
    if result and sweep:
        raise UsageError("--result and --sweep cannot be used together")
    if result:
        from netsim.results.io import build_json_schema

        schema = build_json_schema()
    elif sweep:
        from netsim.analysis.sweep.json_schema import build_sweep_schema

        schema = build_sweep_schema()
    else:
        from netsim.scenario.json_schema import read_shipped_schema

        schema = json.loads(read_shipped_schema())
    write_output(json.dumps(schema, indent=1, ensure_ascii=False), out)
