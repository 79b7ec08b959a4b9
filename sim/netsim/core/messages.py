"""Messages as data: a code with parameters, which only `netsim.report` turns into English.

Findings, warnings, causes and recommendations are created far below the code that shows them.
Each is a `Message`, so that other code can read its fields and its wording can change freely. The
wording is in the catalog under `netsim/report/messages/`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from pydantic import BaseModel, ConfigDict, Field, SerializationInfo, field_serializer
from typing_extensions import TypeAliasType

Param = TypeAliasType("Param", "bool | int | float | str | None | Message | tuple[Param, ...]")


class Message(BaseModel):
    """A user-facing message, stored as a template code and its parameter values."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    code: str = Field(description="Identifies the kind of message, as GROUP.NAME.")
    params: dict[str, Param] = Field(
        default_factory=dict,
        description="The names and numbers in the message. A name ends with its unit, if any.",
    )
    text: str = Field(
        default="",
        description="The message in English. The wording can change between releases.",
    )

    @field_serializer("text")
    def _render_text(self, text: str, info: SerializationInfo) -> str:
        """Fill in the English text during serialization, if the context provides a renderer."""
        return info.context(self) if callable(info.context) else text

    def inherit(self, other: Message, names: Sequence[str]) -> Message:
        """Return a copy with another message's values for the named parameters that both have."""
        shared = {x: other.params[x] for x in names if x in self.params and x in other.params}
        return self.model_copy(update={"params": self.params | shared})

    def __hash__(self) -> int:
        """Hash the code and parameters, so that duplicates can be removed with a set."""
        return hash((self.code, frozenset(self.params.items())))

    def __eq__(self, other: object) -> bool:
        """Compare the code and parameters. The text is derived from them."""
        return isinstance(other, Message) and (self.code, self.params) == (other.code, other.params)


#: Turns a message into English. Lower packages that write text files receive one from `api`.
MessageRenderer = Callable[[Message], str]


def message(code: str, /, **params: Param | Sequence[Param]) -> Message:
    """Create a message.

    Args:
        code: `GROUP.NAME`: the entry NAME in `netsim/report/messages/GROUP.yaml`. Write it as a
            literal, so that a test can check the call against the catalog.
        **params: Raw values, never formatted text. Numbers are in base units, and their names
            say which: `timeout_s`, `size_bytes`, `rate_bps`.

    Returns:
        The message, without text.
    """
    return Message.model_validate({"code": code, "params": params})
