"""Why something is as it is: one form for all who find causes, tell them, or try what would mend them."""

from __future__ import annotations

from typing import NamedTuple


class Cause(NamedTuple):
    """``code``: a word of the list in docs/report.md, like ``no_majority``; ``where``: the service, network or node that it is
    about, or ``managers``; ``text``: what a person acts on, as ``WHAT: WHY``, like
    "redis was never replaced: 1 of 2 managers is no majority"."""

    code: str
    where: str
    text: str

    def of(self, what: str) -> Cause:
        """The cause of something that is named now; until then the text is the why alone."""
        return Cause(self.code, self.where, f"{what}: {self.text}")

    def to_dict(self) -> dict[str, str]:
        """As in ``result.json``."""
        return {"code": self.code, "where": self.where, "text": self.text}


def why(text: str) -> str:
    """The part of a cause's text that says why."""
    return text.partition(": ")[2] or text
