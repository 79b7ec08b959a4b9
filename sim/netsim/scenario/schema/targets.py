"""Targets of calls and workloads that stand for several services."""

from __future__ import annotations


class MultiServiceTarget(str):
    """The `to` of a call or workload that names a replica set, or a name that services share.

    Its value is the target that the first of the services would have, such as `mongo1:27017`, so
    code that needs only one representative can treat it like any other target.

    Attributes:
        name: The name as the user wrote it.
        targets: The target of each service.
        is_replica_set: True if only the primary gets requests. Otherwise, DNS returns the addresses
            of all the services.
    """

    name: str
    targets: tuple[str, ...]
    is_replica_set: bool

    @classmethod
    def create(cls, name: str, targets: list[str], *, is_replica_set: bool) -> MultiServiceTarget:
        """Create a target from the values of its attributes."""
        group = cls(targets[0])
        group.name, group.targets, group.is_replica_set = name, tuple(targets), is_replica_set
        return group


def list_targets(target: str) -> tuple[str, ...]:
    """Return one target for each service that can serve a call or workload with this `to`."""
    return target.targets if isinstance(target, MultiServiceTarget) else (target,)


def get_replica_set_name(target: str) -> str | None:
    """Return the replica set that the `to` of a call or workload names, or None."""
    return target.name if isinstance(target, MultiServiceTarget) and target.is_replica_set else None
