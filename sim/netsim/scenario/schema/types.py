"""Value types and base classes of the scenario schema."""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from ipaddress import IPv4Network
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Self

from pydantic import (
    BaseModel,
    ConfigDict,
    GetCoreSchemaHandler,
    GetJsonSchemaHandler,
    model_validator,
)
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema, PydanticCustomError, core_schema

from netsim.core import units
from netsim.core.prices import (
    PRICE_PATTERN,
    TRAFFIC_PRICE_PATTERN,
    Price,
    TrafficPrice,
    parse_price,
    parse_traffic_price,
)
from netsim.core.units import UnitError
from netsim.scenario.problems import PathTuple, format_yaml_value, join_quoted, suggest_closest_name
from netsim.scenario.schema.effects import KeyUse, find_declared_use

JsonSchema = dict[str, Any]

NAME_PATTERN = r"^[a-zA-Z0-9]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9])?$"
NAME_REGEX = re.compile(NAME_PATTERN)
LABEL_PATTERN = r"^[a-zA-Z0-9_]([a-zA-Z0-9_./-]{0,253}[a-zA-Z0-9_])?$"
DURATION_PATTERN = r"^([0-9]+(\.[0-9]+)? *(ps|ns|us|µs|μs|ms|s|m|h|d) *)+$"
_NUMBER_PATTERN = r"^[0-9]+(\.[0-9]+)?"
SIZE_PATTERN = _NUMBER_PATTERN + r" *(B|kB|KB|MB|GB|TB|KiB|MiB|GiB|TiB)$"
PER_SECOND_PATTERN = _NUMBER_PATTERN + r" */ *(s|m|h)$"
_MEMORY_PATTERN = _NUMBER_PATTERN + r" *([kKmMgGtT]([iI]?[bB])?|[bB])$"
_RESTART_POLICY_PATTERN = r"^(no|always|unless-stopped|on-failure(:[1-9][0-9]{0,5})?)$"
_RESERVED_ZERO_SUBNET = IPv4Network("0.0.0.0/8")  # Not valid for hosts (RFC 1122, 3.2.1.3).
MAX_TEXT_CHARS = 1000


def make_schema_error(
    code: str,
    message: str | None = None,
    *,
    expected: str | None = None,
    found: str | None = None,
    help: str | None = None,
    at: PathTuple = (),
) -> PydanticCustomError:
    """Create the error that a validator raises. The loader turns it into a `Problem`.

    Args:
        code: The problem's code.
        message: What is wrong. If None, the message is "expected ..., got ...".
        expected: A description of the valid values.
        found: A description of the actual value. Defaults to the value as it is written.
        help: What to do about it.
        at: The path of the offending value, relative to the value being validated.
    """
    context = {"message": message, "expected": expected, "found": found, "help": help}
    return PydanticCustomError("netsim", "{code}", {"code": code, "at": at, **context})


@dataclass(frozen=True, slots=True, eq=False)
class ValueParser:
    """A Pydantic field annotation that validates the field with a custom function.

    `parse` converts the input and raises `UnitError` if it is invalid. `json_schema` describes the
    inputs that `parse` accepts.
    """

    parse: Callable[[Any], Any]
    json_schema: JsonSchema

    def __get_pydantic_core_schema__(
        self, source: Any, handler: GetCoreSchemaHandler
    ) -> CoreSchema:
        return core_schema.no_info_plain_validator_function(self._validate)

    def __get_pydantic_json_schema__(
        self, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> JsonSchema:
        return dict(self.json_schema)

    def _validate(self, value: Any) -> Any:
        try:
            return self.parse(value)
        except UnitError as error:
            raise make_schema_error(
                error.code, expected=error.expected, found=error.found, help=error.help
            ) from None


def build_string_json_schema(pattern: str) -> JsonSchema:
    """Return the JSON Schema of a string that matches a regular expression."""
    return {"type": "string", "pattern": pattern}


def build_any_of_json_schema(*schemas: JsonSchema) -> JsonSchema:
    """Return the JSON Schema of a value that matches at least one of the given schemas."""
    return {"anyOf": list(schemas)}


def make_integer_range_parser(low: int, high: int) -> ValueParser:
    """Return the parser of an integer from `low` to `high`, inclusive."""
    schema = {"type": "integer", "minimum": low, "maximum": high}
    return ValueParser(partial(units.parse_integer, low=low, high=high), schema)


def make_number_range_parser(low: float, high: float) -> ValueParser:
    """Return the parser of a unitless number from `low` to `high`, inclusive."""
    schema = {"type": "number", "minimum": low, "maximum": high}
    return ValueParser(partial(units.parse_number, low=low, high=high), schema)


def choice(*options: str) -> ValueParser:
    """Return the parser of a string that must be one of the options."""

    def parse(value: Any) -> str:
        if isinstance(value, str) and value in options:
            return value
        raise UnitError(
            "BAD_VALUE", join_quoted(options, "or"), suggest_closest_name(value, options)
        )

    return ValueParser(parse, {"type": "string", "enum": list(options)})


def make_preset_name_parser(
    list_names: Callable[[], Collection[str]], expected: str
) -> ValueParser:
    """Return a parser for the name of a data file. `list_names` is called only when needed."""

    def parse(value: Any) -> str:
        names = list_names()
        if isinstance(value, str) and value in names:
            return value
        help = suggest_closest_name(value, names) or f"valid names: {', '.join(names)}"
        raise UnitError("BAD_VALUE", expected, help)

    return ValueParser(parse, NONEMPTY_STRING_SCHEMA)


def make_name_parser(pattern: str, expected: str, max_chars: int = MAX_TEXT_CHARS) -> ValueParser:
    """Return a field validator for names that must match the regular expression `pattern`.

    `expected` describes a valid name in error messages.
    """

    def parse(value: Any) -> str:
        if not isinstance(value, str):
            raise UnitError("WRONG_TYPE", expected)
        if len(value) > max_chars or not re.fullmatch(pattern, value):
            raise UnitError("BAD_NAME", expected)
        return value

    return ValueParser(parse, build_string_json_schema(pattern))


def wrap_in_list(value: Any) -> Any:
    """Wrap a single value in a list. A list or tuple is returned unchanged."""
    return value if isinstance(value, (list, tuple)) else [value]


def parse_text(value: Any) -> str:
    """Accept a string that is neither blank nor very long. Raises `UnitError` otherwise."""
    if not isinstance(value, str):
        help = "put the number in quotes" if isinstance(value, float) else None
        raise UnitError("WRONG_TYPE", "a string", help)
    if not value.strip() or len(value) > MAX_TEXT_CHARS:
        raise UnitError("BAD_VALUE", f"a string of 1 to {MAX_TEXT_CHARS} characters")
    return value


def _parse_threshold_text(value: Any) -> str:
    """Return the text of one entry in a scenario's `thresholds` list.

    YAML reads an unquoted `baseline: +5%` as a mapping, so such a mapping is converted back to
    text.
    """
    if not isinstance(value, dict):
        return parse_text(value)
    if set(value) != {"baseline"} or not isinstance(value["baseline"], (str, int, float)):
        found = f'a mapping with the key "{next(iter(value))}"' if value else None
        expected = 'a threshold such as "users.latency.p99 < 50ms" or "baseline: +5%"'
        raise UnitError("WRONG_TYPE", expected, found=found)
    return f"baseline: {value['baseline']}"


def _parse_label_value(value: Any) -> str:
    return format_yaml_value(value) if isinstance(value, int) else parse_text(value)


def _parse_option_value(value: Any) -> str | int | bool:
    if value is None or (isinstance(value, str) and len(value) <= MAX_TEXT_CHARS):
        return value or ""
    if isinstance(value, int):
        return value
    raise UnitError("WRONG_TYPE", "a string, an integer, true or false")


def _parse_flag(value: Any) -> bool:
    if isinstance(value, bool):
        return value
    meant = {"yes": "true", "on": "true", "no": "false", "off": "false"}.get(str(value).lower())
    raise UnitError("WRONG_TYPE", "true or false", meant and f'write {meant} instead of "{value}"')


def _parse_one_way(value: Any) -> bool | str:
    if value == "in" or isinstance(value, bool):
        return value  # type: ignore[no-any-return]
    help = 'write true for outgoing packets, or "in" for incoming ones'
    raise UnitError("BAD_VALUE", 'true, false or "in"', help)


def _parse_restart_policy(value: Any) -> str:
    """Parse a policy of `docker run --restart`. YAML 1.1 reads an unquoted `no` as false."""
    if value is False:
        return "no"
    if isinstance(value, str) and re.fullmatch(_RESTART_POLICY_PATTERN, value):
        return value
    policies = ("no", "always", "unless-stopped", "on-failure")
    code = "BAD_VALUE" if isinstance(value, str) else "WRONG_TYPE"
    raise UnitError(
        code,
        join_quoted([*policies, "on-failure:N"], "or"),
        suggest_closest_name(value, policies),
    )


def _parse_cpus(value: Any) -> float:
    """Parse a number of cores, which Compose files often quote: `cpus: "0.50"`."""
    expected = "a positive number of cores, such as 0.5"
    if isinstance(value, str) and re.fullmatch(r"[0-9]{1,9}(\.[0-9]{1,9})?", value):
        value = float(value)
    cores = units.parse_number(value, expected=expected)
    if not 0 < cores <= 1024:
        raise UnitError("OUT_OF_RANGE", "more than 0 and at most 1024 cores")
    return cores


def _parse_subnet(value: Any) -> str:
    expected = "an IPv4 subnet such as 10.1.0.0/24"
    if not isinstance(value, str):
        raise UnitError("WRONG_TYPE", expected)
    try:
        network = IPv4Network(value, strict=False)
    except ValueError:
        help = "only IPv4 is simulated; remove the IPv6 subnet" if "::" in value else None
        raise UnitError("BAD_SUBNET", expected, help) from None
    if "/" not in value:
        raise UnitError("BAD_SUBNET", expected, f"write {value}/24")
    if str(network) != value:
        raise UnitError(
            "BAD_SUBNET", "a subnet that starts at its network address", f"write {network}"
        )
    if network.prefixlen > 31:  # The driver checks know which engine versions accept a /31.
        help = "a network needs addresses for its gateway and at least one container"
        raise UnitError("BAD_SUBNET", "a prefix length of at most 31", help)
    if (
        network.is_multicast
        or network.is_loopback
        or network.network_address in _RESERVED_ZERO_SUBNET
    ):
        help = "multicast, loopback and 0.0.0.0/8 addresses cannot be assigned to containers"
        raise UnitError("BAD_SUBNET", "a unicast subnet such as 10.1.0.0/24", help)
    return value


def _parse_mtu(value: Any) -> int:
    size_bytes = units.parse_size(value) if isinstance(value, str) else value
    return units.parse_integer(size_bytes, low=576, high=65535, noun="an MTU in bytes")


def _parse_polling_interval(value: Any) -> int:
    if (interval_ps := units.parse_duration(value, positive=True)) < units.DURATION_UNITS["ms"]:
        raise UnitError("OUT_OF_RANGE", "an interval of at least 1ms")
    return interval_ps


def _parse_signed_duration(value: Any) -> int:
    is_negative = isinstance(value, str) and value.startswith("-")
    return -units.parse_duration(value[1:]) if is_negative else units.parse_duration(value)


def _make_quantity_parser(parse: Callable[..., Any], pattern: str, **options: bool) -> ValueParser:
    return ValueParser(partial(parse, **options), build_string_json_schema(pattern))


_PERCENT_SCHEMA = build_string_json_schema(_NUMBER_PATTERN + r" *%$")
NONEMPTY_STRING_SCHEMA = {"type": "string", "minLength": 1}
_BASELINE_THRESHOLD_SCHEMA = {
    "type": "object",
    "properties": {"baseline": build_string_json_schema(r"^\+?[0-9]+(\.[0-9]+)? *%$")},
    "required": ["baseline"],
    "additionalProperties": False,
}

#: Picoseconds.
DurationPs = Annotated[int, _make_quantity_parser(units.parse_duration, DURATION_PATTERN)]
SignedDurationPs = Annotated[
    int, _make_quantity_parser(_parse_signed_duration, "^-?" + DURATION_PATTERN[1:])
]
PositiveDurationPs = Annotated[
    int, _make_quantity_parser(units.parse_duration, DURATION_PATTERN, positive=True)
]
#: A time that is never simulated, and so can exceed the range of the clock.
LongDurationPs = Annotated[
    int,
    _make_quantity_parser(
        partial(units.parse_duration, max_ps=10_000 * units.MAX_DURATION_PS),
        DURATION_PATTERN,
        positive=True,
    ),
]
#: The period of a timer that does nothing but wait, so that a tiny one would stall the run.
PollingIntervalPs = Annotated[int, _make_quantity_parser(_parse_polling_interval, DURATION_PATTERN)]
#: Bits per second.
BitsPerSecond = Annotated[
    int, _make_quantity_parser(units.parse_bit_rate, _NUMBER_PATTERN + r" *(|k|M|G|T)bit(/s)?$")
]
#: Bytes.
SizeBytes = Annotated[int, _make_quantity_parser(units.parse_size, SIZE_PATTERN)]
PositiveSizeBytes = Annotated[
    int, _make_quantity_parser(units.parse_size, SIZE_PATTERN, positive=True)
]
#: Bytes, in Docker's notation: M, MB and MiB all mean 1024 * 1024.
MemoryBytes = Annotated[
    int, _make_quantity_parser(units.parse_memory, _MEMORY_PATTERN, positive=False)
]
PositiveMemoryBytes = Annotated[int, _make_quantity_parser(units.parse_memory, _MEMORY_PATTERN)]
RatePerSecond = Annotated[
    float, _make_quantity_parser(units.parse_events_per_second, PER_SECOND_PATTERN)
]
PricePerVolume = Annotated[
    TrafficPrice, _make_quantity_parser(parse_traffic_price, TRAFFIC_PRICE_PATTERN)
]
MachinePrice = Annotated[Price, _make_quantity_parser(parse_price, PRICE_PATTERN)]
#: A fraction from 0 to 1.
ZeroToOneFraction = Annotated[
    float,
    ValueParser(
        units.parse_fraction,
        build_any_of_json_schema(make_number_range_parser(0, 1).json_schema, _PERCENT_SCHEMA),
    ),
]
RelativePrecision = Annotated[
    float,
    ValueParser(
        units.parse_relative_precision,
        build_any_of_json_schema(
            {"type": "number", "exclusiveMinimum": 0, "exclusiveMaximum": 1}, _PERCENT_SCHEMA
        ),
    ),
]
Mtu = Annotated[
    int,
    ValueParser(
        _parse_mtu,
        build_any_of_json_schema(
            make_integer_range_parser(576, 65535).json_schema,
            build_string_json_schema(SIZE_PATTERN),
        ),
    ),
]
CpuCores = Annotated[
    float,
    ValueParser(
        _parse_cpus,
        build_any_of_json_schema(
            {"type": "number", "exclusiveMinimum": 0}, build_string_json_schema(_NUMBER_PATTERN)
        ),
    ),
]
ContainerRestartPolicy = Annotated[
    str, ValueParser(_parse_restart_policy, build_string_json_schema(_RESTART_POLICY_PATTERN))
]
StrictBoolean = Annotated[bool, ValueParser(_parse_flag, {"type": "boolean"})]
OneWay = Annotated[
    bool | str,
    ValueParser(
        _parse_one_way,
        build_any_of_json_schema({"type": "boolean"}, {"type": "string", "enum": ["in"]}),
    ),
]
NonEmptyText = Annotated[str, ValueParser(parse_text, NONEMPTY_STRING_SCHEMA)]
ThresholdText = Annotated[
    str,
    ValueParser(
        _parse_threshold_text,
        build_any_of_json_schema(NONEMPTY_STRING_SCHEMA, _BASELINE_THRESHOLD_SCHEMA),
    ),
]
DriverOptionValue = Annotated[
    str | int | bool,
    ValueParser(_parse_option_value, {"type": ["string", "integer", "boolean", "null"]}),
]
LabelValue = Annotated[
    str, ValueParser(_parse_label_value, {"type": ["string", "integer", "boolean"]})
]
ValidatedName = Annotated[
    str,
    make_name_parser(NAME_PATTERN, "a name of up to 63 letters, digits, hyphens and underscores"),
]
LabelName = Annotated[
    str, make_name_parser(LABEL_PATTERN, 'a label name of letters, digits, ".", "-", "/" and "_"')
]
Subnet = Annotated[
    str, ValueParser(_parse_subnet, build_string_json_schema(r"^[0-9]+(\.[0-9]+){3}/[0-9]+$"))
]
PortNumber = Annotated[int, make_integer_range_parser(1, 65535)]


class MissingKey(BaseException):
    """A function has read a key that a reduced scenario lacks. See `netsim.scenario.variants`.

    It is no `Exception`, so that nothing on its way takes it for an error.
    """


class SchemaModel(BaseModel):
    """Base class of the scenario's models, which are immutable and reject unknown keys.

    An empty YAML value stands for a model with all defaults.
    """

    # Deferring saves start-up time: only the root model's validator has to be built.
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    #: The JSON Schema of the short notation that `expand_short_form` accepts, if there is one.
    short_form_json_schema: ClassVar[JsonSchema | None] = None
    #: How errors describe a valid value. If empty, they list the model's first keys.
    expected_description: ClassVar[str] = ""
    #: The use of all keys, in a model where they cannot differ. Otherwise each declares its own.
    shared_use: ClassVar[KeyUse | None] = None
    #: The use of each key, by the name of its field.
    uses: ClassVar[dict[str, KeyUse]] = {}

    @classmethod
    def __pydantic_init_subclass__(cls, **kwargs: Any) -> None:
        """Collect the uses of a new model's keys, and raise `TypeError` if one has none."""
        super().__pydantic_init_subclass__(**kwargs)
        cls.uses = {}
        for name, field in cls.model_fields.items():
            use = find_declared_use(field) or cls.shared_use
            if use is None:
                raise TypeError(
                    f"{cls.__name__}.{name} does not declare its effect on a run: "
                    "define it with declare_key(Effect.STEADY, ...), or with NONE or TIMED"
                )
            cls.uses[name] = use

    if not TYPE_CHECKING:  # A type checker would accept any attribute.

        def __getattr__(self, name: str) -> Any:
            """Return a private attribute, faster than Pydantic does, or raise `MissingKey`."""
            if name in self.__private_attributes__:
                private = self.__pydantic_private__
                if name in private:
                    return private[name]
            elif name not in self.uses:
                return super().__getattr__(name)
            raise MissingKey(name)

    @classmethod
    def defaults(cls) -> Self:
        """Return an instance with all defaults, without building the model's validator."""
        return cls.model_construct()

    @property
    def changed_fields(self) -> set[str]:
        """The fields whose value differs from the default. Writing a default out does not count."""
        return {name for name in self.model_fields_set if not self.is_default(name)}

    def is_default(self, name: str) -> bool:
        """Return whether a field has its default value."""
        default = type(self).model_fields[name].get_default(call_default_factory=True)
        return bool(getattr(self, name) == default)

    def replace(self, **values: Any) -> Self:
        """Return a copy with other values, given in internal units. They are not validated."""
        return self.model_copy(update=values)

    @classmethod
    def get_fields_by_key(cls) -> dict[str, FieldInfo]:
        """Return the model's fields by their YAML keys, such as `from` for the field `from_`."""
        return {field.alias or name: field for name, field in cls.model_fields.items()}

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand a YAML shorthand, such as `8080:80` for a port, to a mapping of the model's keys.

        This default returns the value unchanged. Models that have a shorthand override it.
        """
        return value

    @model_validator(mode="before")
    @classmethod
    def _normalize_input(cls, value: Any) -> Any:
        value = cls.expand_short_form(value)
        if value is None:
            return {}
        if isinstance(value, (dict, cls)):
            return value
        keys = join_quoted(list(cls.get_fields_by_key())[:3])
        expected = cls.expected_description or f"a mapping with keys such as {keys}"
        raise make_schema_error("WRONG_TYPE", expected=expected)

    @classmethod
    def __get_pydantic_json_schema__(
        cls, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> JsonSchema:
        full = handler(schema)
        return (
            full
            if cls.short_form_json_schema is None
            else build_any_of_json_schema(cls.short_form_json_schema, full)
        )


class InputForm(SchemaModel):
    """Base class of YAML notations that are converted to a simpler value after validation."""

    def resolve(self) -> Any:
        """Convert this validated YAML notation to the simpler value that a `Scenario` holds."""
        raise NotImplementedError


def require_single_key(mapping: Mapping[str, Any], valid_keys: Collection[str]) -> None:
    """Raise a schema error unless a mapping has exactly one key and that key is valid."""
    options = join_quoted(valid_keys, "or")
    if len(mapping) != 1:
        found = f"{len(mapping)} keys"
        raise make_schema_error("BAD_VALUE", expected=f"exactly one of {options}", found=found)
    (key,) = mapping
    if key not in valid_keys:
        help = suggest_closest_name(key, valid_keys)
        raise make_schema_error(
            "UNKNOWN_KEY", expected=options, found=format_yaml_value(key), help=help
        )


@dataclass(frozen=True, slots=True)
class ParsedFromInputForm:
    """A Pydantic field annotation for values whose YAML notation differs from their stored form.

    The input is validated with the model `form`, and the field stores the result of that model's
    `resolve` method. Errors and the JSON Schema describe the YAML notation.
    """

    form: type[InputForm]

    def __get_pydantic_core_schema__(
        self, source: Any, handler: GetCoreSchemaHandler
    ) -> CoreSchema:
        return core_schema.no_info_plain_validator_function(
            lambda value: self.form.model_validate(value).resolve()
        )

    def __get_pydantic_json_schema__(
        self, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> JsonSchema:
        full = handler(self.form.__pydantic_core_schema__)
        short = self.form.short_form_json_schema
        return full if short is None or "anyOf" in full else build_any_of_json_schema(short, full)
