"""Replaces netsim's node names (GROUP-NUMBER) by the hostnames that the scenario gives.

The simulation keeps its own names, because they key the random streams.
"""

from __future__ import annotations

import re
from enum import Enum
from typing import Any, TypeVar

from pydantic import BaseModel

from netsim.results.metrics.resource_columns import ColumnarResourceMetrics
from netsim.results.result import ResultData
from netsim.results.schema.manifest import RunCommand, ScenarioIdentity

UNNAMED_NODE = "a node"

ResultT = TypeVar("ResultT", bound=ResultData)


def copy_result_with_node_hostnames(
    result: ResultT, *, names_assumed_nodes: bool = False
) -> ResultT:
    """Return a copy of a result with the user's hostnames in place of generated node names.

    The copy is for display only. Names such as `worker-1` are also replaced in keys, in resource
    names such as `worker-1/cpu` and in messages. The command and the `--set` options of
    recommendations are left as they are. A node that netsim made up has no name to show,
    except with `names_assumed_nodes`.
    """
    hostnames = result.summary.hostnames
    if "nodes" in result.summary.unknowns and not names_assumed_nodes:
        hostnames = (
            dict.fromkeys(result.node_metrics.keys() - {UNNAMED_NODE}, UNNAMED_NODE) | hostnames
        )
    if not hostnames:
        return result
    pattern = re.compile(rf"(?<![\w-])(?:{'|'.join(map(re.escape, hostnames))})(?![\w-])")

    def rename(value: Any) -> Any:
        if isinstance(value, str) and not isinstance(value, Enum):
            return pattern.sub(lambda match: hostnames[match[0]], value)
        if isinstance(value, BaseModel) and not isinstance(value, (RunCommand, ScenarioIdentity)):
            return value.model_copy(
                update={k: rename(v) for k, v in value if k not in ("set", "diff")}
            )
        if isinstance(value, dict):
            return {rename(key): rename(item) for key, item in value.items()}
        if isinstance(value, (list, tuple)):
            return getattr(value, "_make", type(value))(map(rename, value))
        return value

    # Without the mapping, a second call returns at once.
    summary = result.summary.model_copy(update={"hostnames": {}})
    renamed: ResultT = rename(result.model_copy(update={"summary": summary}))
    resources = ColumnarResourceMetrics(lambda: rename(result.all_resources.columns))
    return renamed.with_tables(resources, result.series, result.source)
