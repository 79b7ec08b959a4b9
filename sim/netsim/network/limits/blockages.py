"""Reports the nodes and networks that drop or refuse traffic which the scenario needs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.path.blockages import list_blockages


@limit_rule
def check_blockages(model: Model) -> Iterator[Limit]:
    """Report each blockage that affects the scenario's traffic, with its first repair."""
    for cause, key_path, repairs, _, is_in_use in list_blockages(model):
        if is_in_use:
            detail = message("limit.sentence", clause=cause.message)
            fix = message("limit.sentence", clause=repairs[0].instruction)
            yield make_limit(cause.code, cause.where, 1, None, key_path, detail, fix)
