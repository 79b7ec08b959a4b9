"""Takes the calls that a scenario cannot have out of an import, and leaves a finding for each.

The importer only proposes calls. The scenario's validation, with the network drivers, accepts them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from netsim.core.messages import message
from netsim.importers.stack.host_names import list_aliases
from netsim.importers.stack.importer import ImportedStack
from netsim.scenario.findings import FINDING_DROPPED_INPUT, make_finding
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.yaml_tree import YamlNode, parse_yaml

_FILE = "<import>"


def remove_invalid_calls(imported: ImportedStack, load: Callable[..., object]) -> bool:
    """Change an import until none of its calls is invalid, and return whether one was.

    `load` is `netsim.analysis.inputs.loading.loads`.
    """
    source = imported.stack.files[0]
    files = [*imported.stack.files, *imported.env_files]
    before = len(imported.draft.findings)
    while True:
        text = imported.to_plain_yaml(imported.stack.folder)
        try:
            load(text, _FILE, source=source, given_files=files)
            break
        except ScenarioError as error:
            tree = parse_yaml(text, _FILE, [])
            problems = [each for each in error.problems if each.file == _FILE]
        # A removal shifts the later calls of its service, so it starts with the last.
        found = {key: x for x in problems for key in _iter_culprits(imported, tree, x)}
        for (name, key), problem in sorted(found.items(), key=lambda x: x[0], reverse=True):
            _remove(imported, name, key, problem)
        if not found:
            break
    return len(imported.draft.findings) > before


def _iter_culprits(
    imported: ImportedStack, tree: YamlNode, problem: Problem
) -> Iterator[tuple[str, int | str]]:
    """Yield the service, and the index of the call or the name of the route, of a problem."""
    position = problem.line, problem.col
    if problem.code == "CALL_CYCLE" and "calls" not in problem.path:
        # The importer has left out the cycles of plain names.
        aliases = list_aliases(imported.stack)
        for name, calls in imported.draft.calls.items():
            shared = (i for i, call in enumerate(calls) if call.shared_name or call.to in aliases)
            yield from ((name, index) for index in shared)
    for pattern in (("calls", "*", "to"), ("routes", "*", "calls", "*", "to")):
        for path, node in tree.find_all("services", "*", *pattern):
            if any((each.line, each.col) == position for each in _list_nodes(node)):
                yield str(path[1]), path[3]


def _list_nodes(target: YamlNode) -> list[YamlNode]:
    return [target, *(leaf for _, leaf in target.iter_leaves())]


def _remove(imported: ImportedStack, name: str, key: int | str, problem: Problem) -> None:
    draft = imported.draft
    location = imported.stack.files[0], 0
    if isinstance(key, int):
        callee = draft.calls[name].pop(key).to
    else:
        callee = key.removeprefix("/")
        del draft.services[name]["routes"][key]
    for call in list(imported.service_calls):
        if (imported.names[call.source], imported.names[call.to]) == (name, callee):
            location = call.file, call.line
            # A saved scenario then takes it for a call that it lacks.
            imported.service_calls.remove(call)
    detail = message("imported.invalid_call", caller=name, callee=callee, problem=problem.message)
    fix = message("imported.fix_invalid_call", caller=name)
    finding = make_finding(FINDING_DROPPED_INPUT, location, detail, fix)
    draft.findings.append(finding)
    imported.findings.append(finding)
