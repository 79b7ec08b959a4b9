"""Every kind of fault by its verb: the classes of all modules in this folder, in the order of names and lines."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules

from netsim.scenario.faults.base import Kind

_MODULES = [
    import_module(f"netsim.scenario.faults.{name}")
    for _, name, _ in iter_modules([str(Path(__file__).parent)])
    if name != "registry"
]
KINDS: dict[str, type[Kind]] = {
    kind.verbs[0]: kind
    for module in _MODULES
    for kind in vars(module).values()
    if isinstance(kind, type) and issubclass(kind, Kind) and kind is not Kind
}


def verbs_with(word: str) -> list[str]:
    """The verbs beside which a word may stand, first the one whose class describes it."""
    fields = {
        verb: kind.model_fields[word] for verb, kind in KINDS.items() if word in kind.model_fields
    }
    return sorted(fields, key=lambda verb: (fields[verb].description is None, verb))
