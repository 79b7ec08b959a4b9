"""The name of a known program."""

from functools import cache
from importlib.resources import files
from typing import Annotated, Any

from netsim.core.units import UnitError
from netsim.scenario.problems import suggest
from netsim.scenario.schema.types import Value

#: Takes nothing on, whatever the image is called.
UNKNOWN = "unknown"


@cache
def list_presets() -> tuple[str, ...]:
    """The programs whose habits are known, by name."""
    names = (one.name for one in (files("netsim") / "data" / "software").iterdir())
    return tuple(sorted(name.removesuffix(".yaml") for name in names if name.endswith(".yaml")))


def _software(value: Any) -> str:
    if isinstance(value, str) and value in (UNKNOWN, *list_presets()):
        return value
    help = (
        suggest(value, list_presets(), "programs")
        or f"programs: {', '.join(list_presets())}; or {UNKNOWN}"
    )
    raise UnitError("BAD_VALUE", "the name of a known program", help=help)


Software = Annotated[str, Value(_software, {"type": "string", "minLength": 1})]
