"""Faults and operations: ``{at: T, VERB: TARGET, for: T}``."""

from typing import Annotated, Any, ClassVar

from pydantic import Field

from netsim.scenario.problems import find_closest_name, format_yaml_value
from netsim.scenario.schema.attachments import Joined
from netsim.scenario.schema.types import Duration, Name, Strict, Text, fail, whole

OPERATION_VERBS = (
    "drain",
    "pause",
    "activate",
    "scale",
    "update",
    "rollback",
    "promote",
    "demote",
    "unlock",
    "connect",
    "disconnect",
)


def _one_verb(value: Any, verbs: tuple[str, ...], other: set[str], example: str) -> Any:
    """Exactly one verb has to be there."""
    if not isinstance(value, dict):
        raise fail("WRONG_TYPE", f"a mapping like {example}")
    given = [verb for verb in verbs if verb in value]
    if len(given) == 1:
        if value[given[0]] is None:
            raise fail("WRONG_TYPE", f"a value for {given[0]}, as in {example}", at=(given[0],))
        return value
    if given:
        raise fail("BAD_VALUE", "one verb", found=" and ".join(given))
    unknown = [key for key in value if key not in other]
    close = find_closest_name(unknown[0], verbs) if unknown else None
    raise fail(
        "BAD_VALUE",
        f"a verb, as in {example}",
        found=format_yaml_value(unknown[0]) if unknown else "none",
        help=f"did you mean {close}?" if close else f"verbs: {', '.join(verbs)}",
    )


class ScheduledEvent(Strict):
    """Something that happens at a time."""

    at: Duration = Field(default=0, description="When (duration after t = 0).")

    verbs: ClassVar[tuple[str, ...]] = ()
    example: ClassVar[str] = ""

    @classmethod
    def short_form(cls, value: Any) -> Any:
        other = {field.alias or name for name, field in cls.model_fields.items()} - set(cls.verbs)
        return _one_verb(value, cls.verbs, other, cls.example)

    @property
    def verb(self) -> str:
        """The verb that is given."""
        return next(verb for verb in self.verbs if getattr(self, verb) is not None)


class OperationSpec(ScheduledEvent):
    """Something that an operator does."""

    verbs: ClassVar[tuple[str, ...]] = OPERATION_VERBS
    example: ClassVar[str] = "{at: 20s, scale: {web: 60}}"

    drain: Text | None = Field(default=None, description="A node gives up its tasks.")
    pause: Text | None = Field(default=None, description="A node gets no new tasks.")
    activate: Text | None = Field(default=None, description="A node takes tasks again.")
    promote: Text | None = Field(default=None, description="A worker becomes a manager.")
    demote: Text | None = Field(default=None, description="A manager becomes a worker.")
    unlock: Text | None = Field(
        default=None,
        description="Somebody types the key of a manager that is locked (swarm.autolock).",
    )
    scale: dict[Name, Annotated[int, whole(0, 100_000)]] | None = Field(
        default=None, description="New numbers of replicas by service."
    )
    update: dict[Name, dict[str, Any]] | None = Field(
        default=None, description="Changed words of services, by service."
    )
    rollback: Text | None = Field(
        default=None, description="A service goes back to its previous form."
    )
    connect: dict[Name, Joined] | None = Field(
        default=None,
        description="Containers that join a network: its name, or {NAME: {gw_priority: 1, ipv4_address: 10.1.0.9}}.",
    )
    disconnect: dict[Name, Name] | None = Field(
        default=None, description="Containers that leave a network."
    )

    def new_networks(self) -> list[tuple[str, tuple[str, ...]]]:
        """Services whose networks an update changes, and what they are then, as far as it is a list or a mapping."""
        changes = [
            (name, words["networks"])
            for name, words in (self.update or {}).items()
            if "networks" in words
        ]
        return [
            (name, tuple(map(str, new))) for name, new in changes if isinstance(new, (list, dict))
        ]
