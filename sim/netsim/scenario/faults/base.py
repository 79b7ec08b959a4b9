"""What a kind of fault is: words of a scenario, what of them is checked, what happens, and how it is told."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import Field

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.events import Event
from netsim.scenario.schema.types import PositiveDuration
from netsim.scenario.validation.targets import check_nodes

if TYPE_CHECKING:
    from collections.abc import Generator

    import simpy

    from netsim.scenario.validation.collector import ProblemCollector
    from netsim.simulation.controlplane.faults.injection import Faults

    Steps = Generator[simpy.Event, object, None]


class Kind(Event):
    """Its first field is its verb, and says what it is aimed at; the others are words beside it. Where several kinds have a
    word, one describes it."""

    #: What happened, to stand after "after" or before a colon.
    noun: ClassVar[str]
    #: Whether its target is a node.
    of_nodes: ClassVar[bool] = True
    #: Whether nodes run on that others do not reach.
    unreachable: ClassVar[bool] = False
    #: Whether it strikes again and again as long as it lasts.
    again: ClassVar[bool] = False

    for_: PositiveDuration | None = Field(
        default=None, alias="for", description="How long; without it, until the end."
    )

    @classmethod
    def __pydantic_init_subclass__(cls, **_: Any) -> None:
        cls.verbs = tuple(cls.model_fields)[len(Kind.model_fields) :][:1]

    @property
    def target(self) -> Any:
        """What it is aimed at."""
        return getattr(self, self.verb)

    @property
    def told(self) -> str:
        """``crash worker-3``; a target that is chosen at run time is named as it was written."""
        return f"{self.verb} {self.target}" if isinstance(self.target, str) else self.verb

    @property
    def away(self) -> str | None:
        """The target, if the managers miss its nodes as long as it lasts."""
        return None

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        """Adds the problems of its words; ``path`` leads to the fault."""
        check_nodes(finder, (*path, self.verb), self.target)

    def strike(self, faults: Faults) -> Steps:
        """It begins, waits for its end, and mends."""
        raise NotImplementedError
