"""Every scheduler by name: the built-in ones, and those of installed packages.

A package adds one with an entry point of the group ``netsim.schedulers`` that names a module or an object with
``schedule(tables, service, packet)``, which answers with the ``dest_id`` of a destination or -1:

    [project.entry-points."netsim.schedulers"]
    nearest = "my_package.nearest"

``service`` and ``packet`` are rows of `netsim.network.linux.ipvs.layout`, whose ``dest_at(tables, dest_id)`` gives a destination. If it keeps a state,
it has ``CELLS`` numbers of its own, which `netsim.core.jit.records.view_ints_at` gives (``list_at(tables, service.sched_data)``), and is told what happens by ``changed(tables, service, dest_id, what)``.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from importlib.metadata import entry_points
from typing import Any

from netsim.network.linux.ipvs import dispatch

GROUP = "netsim.schedulers"


class SchedulerError(RuntimeError):
    """An installed package's scheduler cannot be used; the text says which and why."""


@cache
def installed() -> dict[str, Any]:
    """Schedulers of installed packages by name. Raises `SchedulerError`."""
    loaded: dict[str, Any] = {}
    for point in entry_points(group=GROUP):
        if point.name in dispatch.NAMES:
            raise SchedulerError(
                f"the scheduler {point.name} of {point.value} has the name of a built-in one"
            )
        try:
            loaded[point.name] = point.load()
        except Exception as error:  # what somebody else's module raises is not for us to know
            raise SchedulerError(
                f"the scheduler {point.name} of {point.value} cannot be loaded: {error}"
            ) from error
        if not callable(getattr(loaded[point.name], "schedule", None)):
            raise SchedulerError(
                f"the scheduler {point.name} of {point.value} has no schedule(tables, service, packet)"
            )
    return loaded


def names() -> Iterator[str]:
    """What a scenario may name."""
    yield from dispatch.NAMES
    yield from installed()
