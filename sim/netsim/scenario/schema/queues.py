"""Queues of messages between services."""

from typing import Annotated

from pydantic import Field

from netsim.scenario.schema.types import Name, Strict, choice, whole


class QueueSpec(Strict):
    """A queue of messages at a broker: services publish into it (calls: [{publish: NAME}]), others work it off (consume: NAME)."""

    at: Name = Field(
        description="The service that is the broker, like rabbitmq. Of several tasks each has a part of the messages, as with partitions; size is then that of each."
    )
    size: Annotated[int, whole(1, 10**9)] | None = Field(
        default=None, description="Messages that may wait (count); without it, any number."
    )
    overflow: Annotated[str, choice("reject", "block", "drop")] = Field(
        default="reject",
        description="What happens to a message that finds no room: it is rejected, which its publisher hears; its publisher waits; "
        "or the oldest one is dropped for it.",
    )

    @classmethod
    def what(cls) -> str:
        return "a queue, like {at: rabbitmq, size: 10000, overflow: reject}"
