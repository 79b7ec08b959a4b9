"""Message queues between services."""

from typing import Annotated

from pydantic import Field

from netsim.scenario.schema.types import (
    SchemaModel,
    ValidatedName,
    choice,
    make_integer_range_parser,
)


class QueueSpec(SchemaModel):
    """A message queue on a broker.

    Services publish with `calls: [{publish: NAME}]` and consume with `consume: NAME`.
    """

    at: ValidatedName = Field(
        description="Service that acts as the broker, such as `rabbitmq`. If it has several "
        "tasks, the queue is partitioned over them."
    )
    size: Annotated[int, make_integer_range_parser(1, 10**9)] | None = Field(
        default=None,
        description="Maximum number of waiting messages per broker task. Default: no limit.",
    )
    overflow: Annotated[str, choice("reject", "block", "drop")] = Field(
        default="reject",
        description="What happens when the queue is full. `reject` returns an error to the "
        "publisher, `block` makes the publisher wait, and `drop` discards the oldest message.",
    )

    expected_description = "a queue such as {at: rabbitmq, size: 10000, overflow: reject}"
