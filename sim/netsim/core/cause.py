"""The cause of a failure, an outage or a capacity limit."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict, Field, SerializationInfo, field_serializer

from netsim.core.messages import Message


class Cause(BaseModel):
    """Why something failed or what limits the load.

    Causes are hashable, and equal if their code, location and message are equal.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    code: str = Field(description="The kind of cause, such as cpu or no_majority.")
    where: str = Field(
        description="The service, workload, network, node or node group concerned, or managers."
    )
    message: Message = Field(description="The explanation, as a code with parameters.")
    text: str = Field(
        default="",
        description="The explanation in English. The wording can change between releases.",
    )

    @field_serializer("text")
    def _render_text(self, text: str, info: SerializationInfo) -> str:
        """Fill in the English text during serialization, if the context provides a renderer."""
        return info.context(self.message) if callable(info.context) else text

    def __hash__(self) -> int:
        """Hash everything but the text, which is derived from the message."""
        return hash((self.code, self.where, self.message))

    def __eq__(self, other: object) -> bool:
        """Compare everything but the text, which is derived from the message."""
        return isinstance(other, Cause) and (self.code, self.where, self.message) == (
            other.code,
            other.where,
            other.message,
        )
