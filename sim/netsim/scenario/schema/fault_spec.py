"""A fault as a scenario writes it: the words of all kinds in one form."""

from typing import Any, ClassVar

from pydantic import create_model

from netsim.scenario.faults.base import Kind
from netsim.scenario.faults.registry import KINDS, verbs_with
from netsim.scenario.schema.events import Event

#: The reference tells these words in this order, and then those of other kinds.
_ORDER = (
    "loss",
    "delay",
    "rate",
    "one_way",
    "cable",
    "share",
    "factor",
    "period",
    "times",
    "mtbf",
    "mttr",
)
_WORDS = {word for kind in KINDS.values() for word in kind.model_fields} - {
    *KINDS,
    *Kind.model_fields,
}
#: Words beside the verbs.
FAULT_WORDS = sorted(
    _WORDS, key=lambda word: (_ORDER.index(word) if word in _ORDER else len(_ORDER), word)
)
_FIELDS = {
    word: KINDS[verbs_with(word)[0]].model_fields[word] for word in ("for_", *KINDS, *FAULT_WORDS)
}
_DEFINED: dict[str, Any] = {word: (field.annotation, field) for word, field in _FIELDS.items()}
_Words: Any = create_model("_Words", __base__=Event, **_DEFINED)


class Fault(_Words, Event):  # type: ignore[misc]
    """Something that breaks. Targets: a name, leader, random(worker), random(web), a label like rack=a."""

    verbs: ClassVar[tuple[str, ...]] = tuple(KINDS)
    example: ClassVar[str] = "{at: 30s, crash: worker-3, for: 60s}"

    @property
    def kind(self) -> Kind:
        """The same as what it is, with its own words alone."""
        kind = KINDS[self.verb]
        return kind.model_construct(**{word: getattr(self, word) for word in kind.model_fields})
