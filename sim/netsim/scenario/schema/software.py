"""The value of the `software` key, and the record of which preset values were applied."""

from functools import cache
from importlib.resources import files
from typing import Annotated, Any, NamedTuple

from netsim.core.units import UnitError
from netsim.scenario.schema.types import (
    ValueParser,
    make_preset_name_parser,
)

#: The name that turns presets off, regardless of the image name.
DISABLED_PRESET_NAME = "unknown"


@cache
def list_presets() -> tuple[str, ...]:
    """Return the sorted names of the presets in `data/software`."""
    names = (file.name for file in (files("netsim") / "data" / "software").iterdir())
    return tuple(sorted(name.removesuffix(".yaml") for name in names if name.endswith(".yaml")))


PresetName = Annotated[
    str,
    make_preset_name_parser(
        lambda: (*list_presets(), DISABLED_PRESET_NAME), "the name of a software preset"
    ),
]


def _parse_option_value(value: Any) -> str:
    if not isinstance(value, (str, int)):
        raise UnitError("WRONG_TYPE", "a whole number or a word")
    return str(value).lower() if isinstance(value, bool) else str(value)


OptionValue = Annotated[
    str, ValueParser(_parse_option_value, {"type": ["string", "integer", "boolean"]})
]


class PresetValue(NamedTuple):
    """One default of a software preset.

    Attributes:
        key: The key path below the service, such as `work.backlog`.
        value: The value as it is shown to the user.
        source: Where the value comes from: a measurement or the program's documentation.
    """

    key: str
    value: str
    source: str
    is_assumed: bool = False  # Whether it stands in for a value that only the user knows.


class AppliedPreset(NamedTuple):
    """The defaults that a service or container took from a software preset.

    Attributes:
        endpoint: The name of the service or container.
        description: The program that the preset describes, such as "nginx as a reverse proxy".
        is_explicit: True if `software` names the preset, false if the image name selected it.
        values: The defaults that were applied.
    """

    endpoint: str
    description: str
    is_explicit: bool
    values: tuple[PresetValue, ...]
