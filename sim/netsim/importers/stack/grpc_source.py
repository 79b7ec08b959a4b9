"""Finds the gRPC calls between the services of a stack in the source code of their repository.

A file belongs to the service that is built from the nearest folder above it. If several are, or
none, it belongs to the one whose name comes first in its path. A service calls those that implement
a gRPC service whose stub it uses. If no service is known to implement it, the callee is the one
that is named like it.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.importers.repository.files import Location
from netsim.importers.repository.grpc_stubs import StubUse, find_stub_uses, simplify_name
from netsim.importers.stack.conventions import is_one_shot
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import infer_service_role
from netsim.importers.stack.service import StackService


class SourceCall(NamedTuple):
    """The stub with which a service calls one of `callees`. A wrapper of one is not `is_clear`."""

    caller: str
    callees: Sequence[str]
    location: Location
    is_clear: bool


class GrpcSource(NamedTuple):
    """What the source code shows.

    Attributes:
        servers: The services that implement gRPC.
        calls: The calls to them.
        balancing: The services whose code, or a library that all share, names `round_robin`.
    """

    servers: frozenset[str]
    calls: Sequence[SourceCall]
    balancing: frozenset[str] = frozenset()


def read_grpc_source(stack: Stack) -> GrpcSource:
    """Read the projects of a stack's applications."""
    apps = [
        each
        for each in stack.services.values()
        if infer_service_role(each) in ("app", "worker", "proxy", "pages")
        if each.has_tasks and not is_one_shot(each)
    ]
    if not apps[1:]:
        return GrpcSource(frozenset(), ())
    owners = _Owners(stack, apps)
    uses = []
    for project, same in group_by_key((_find_project(each), each) for each in apps).items():
        folders = (folder for each in same for folder in _list_folders(each))
        is_apart = not all(folder.is_relative_to(project) for folder in folders)
        uses += find_stub_uses(same[0].files.repository, everywhere=is_apart)
    served = group_by_key(
        (use.name, name) for use in uses if use.role == "serves" for name in owners.find(use)
    )
    servers = frozenset(name for names in served.values() for name in names)
    everyone = [each.name for each in apps]
    policies = (use for use in uses if use.role == "balances")
    balancing = frozenset(name for use in policies for name in owners.find(use) or everyone)
    return GrpcSource(servers, list(_iter_calls(uses, owners, served)), balancing)


def _iter_calls(
    uses: Sequence[StubUse], owners: _Owners, served: Mapping[str, Sequence[str]]
) -> Iterator[SourceCall]:
    known = {use.name for use in uses if use.role in ("serves", "declares")}
    for use in uses:
        if use.role != "calls" or use.name not in known:
            continue
        callees = list(dict.fromkeys(served.get(use.name) or owners.by_name.get(use.name, ())))
        is_clear = use.names_library and use.name in served
        for caller in owners.find(use):
            # A server's folder often has a client for trying it out.
            others = [each for each in callees if each not in owners.find(use)]
            if others:
                yield SourceCall(caller, others, use.location, is_clear)


class _Owners:
    """Finds the services whose code a file is."""

    def __init__(self, stack: Stack, apps: Sequence[StackService]) -> None:
        self._tops = {_find_project(each) for each in apps}
        self._tops |= {Path(os.path.abspath(each.files.repository.root)) for each in apps}
        self._by_folder = group_by_key((folder, x) for x in apps for folder in _list_folders(x))
        self.by_name = group_by_key((_simplify_own_name(stack, x.name), x.name) for x in apps)

    def find(self, use: StubUse) -> Sequence[str]:
        path = Path(os.path.abspath(use.location[0]))
        known = (x for x in path.parents if x in self._by_folder or x in self._tops)
        folder = next(known, path.parent)
        built = self._by_folder.get(folder, [])
        if len(built) == 1 and folder not in self._tops:
            return [built[0].name]
        for part in path.relative_to(folder).with_suffix("").parts:
            if named := self.by_name.get(simplify_name(part)):
                return named
        serving = [each for each in built if infer_service_role(each) != "worker"]
        is_one_program = len(set(map(_identify_program, serving))) == 1
        return [each.name for each in serving] if is_one_program else []


def _find_project(service: StackService) -> Path:
    return Path(os.path.abspath(service.files.repository.project))


def _list_folders(service: StackService) -> set[Path]:
    """Return the folders of the repository from which a service is built, or which it mounts."""
    folders = [each.source for each in service.files.layers]
    if build := service.build:
        folders += [build.context, os.path.dirname(build.dockerfile) or "."]
    is_folder = service.files.repository.is_folder
    return {Path(os.path.abspath(each)) for each in folders if each and is_folder(each)}


def _identify_program(service: StackService) -> tuple[str, ...]:
    build = service.build
    recipe = (build.dockerfile, build.target, *build.arguments.values()) if build else ()
    return *recipe, service.command_text, service.process.workdir


def _simplify_own_name(stack: Stack, name: str) -> str:
    prefix = next((x for x, part in stack.parts.items() if part is stack.origins[name]), "")
    return simplify_name(name.removeprefix(f"{prefix}_"))
