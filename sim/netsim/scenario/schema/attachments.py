"""Network attachments: a list of network names, or Compose's mapping with options per network."""

import re
from ipaddress import IPv4Address
from typing import Annotated, Any

from pydantic import BeforeValidator, WithJsonSchema

from netsim.scenario.problems import PathTuple, format_yaml_value, suggest_valid_names
from netsim.scenario.schema.types import (
    NAME_PATTERN,
    ValidatedName,
    build_any_of_json_schema,
    build_string_json_schema,
    make_schema_error,
)
from netsim.scenario.validation.compose_hints import UNKNOWN_KEY_HINTS

_ALIAS_PATTERN = r"^[a-zA-Z0-9_]([a-zA-Z0-9_.-]{0,251}[a-zA-Z0-9_])?$"
_NAME_SCHEMA = build_string_json_schema(NAME_PATTERN)
_ATTACHMENT_OPTION_SCHEMAS = {
    "ipv4_address": {"type": "string", "description": "Static address in the network's subnet."},
    "gw_priority": {
        "type": "integer",
        "description": "The network with the highest value provides the default route. Default: 0.",
    },
    "aliases": {
        "type": "array",
        "items": build_string_json_schema(_ALIAS_PATTERN),
        "description": "Additional DNS names on this network.",
    },
}
_ATTACHMENT_MAPPING_SCHEMA = {
    "type": "object",
    "additionalProperties": {
        "type": ["object", "null"],
        "properties": _ATTACHMENT_OPTION_SCHEMAS,
        "additionalProperties": False,
    },
}


class NetworkAttachment(str):
    """The name of a network that a service or container joins, plus options such as a static IP.

    This subclass of `str` can be used wherever a network name is expected. An attachment without
    options is a plain `str`, so read the options with functions such as `get_static_address`.
    """

    ipv4_address: str | None = None
    gw_priority: int = 0
    aliases: tuple[str, ...] = ()


def get_static_address(attachment: str) -> str | None:
    """Return the `ipv4_address` of an attachment, or None if it is assigned dynamically."""
    return getattr(attachment, "ipv4_address", None)


def get_aliases(attachment: str) -> tuple[str, ...]:
    """Return the additional DNS names that an attachment has on its network."""
    return getattr(attachment, "aliases", ())


def get_gateway_priority(attachment: str) -> int:
    """Return the `gw_priority` option of a container's attachment to a network.

    The network with the highest priority provides the container's default gateway.
    """
    return getattr(attachment, "gw_priority", 0)


def _convert_attachment_mapping_to_list(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    return [_parse_attachment(name, options) for name, options in value.items()]


def _expand_single_attachment(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    if len(value) != 1:
        raise make_schema_error("BAD_VALUE", expected="exactly one network", found=str(len(value)))
    return _convert_attachment_mapping_to_list(value)[0]


def _parse_attachment(name: Any, options: Any) -> Any:
    if options in (None, {}) or not isinstance(name, str):
        return name
    if not isinstance(options, dict):
        expected = "a mapping such as {ipv4_address: 10.1.0.9}"
        raise make_schema_error("WRONG_TYPE", expected=expected, at=(name,))
    for key in options:
        if key not in _ATTACHMENT_OPTION_SCHEMAS:
            help = UNKNOWN_KEY_HINTS["NetworkAttachment"].get(key) or suggest_valid_names(
                key, _ATTACHMENT_OPTION_SCHEMAS, "keys"
            )
            raise make_schema_error("UNKNOWN_KEY", f'unknown key "{key}"', help=help, at=(name,))
    attachment = NetworkAttachment(name)
    if "ipv4_address" in options:
        attachment.ipv4_address = _parse_address(options["ipv4_address"], (name, "ipv4_address"))
    attachment.gw_priority = priority = options.get("gw_priority", 0)
    if type(priority) is not int or abs(priority) >= 2**31:
        raise make_schema_error("WRONG_TYPE", expected="an integer", at=(name, "gw_priority"))
    attachment.aliases = _parse_aliases(options.get("aliases", []), (name, "aliases"))
    return attachment


def _parse_aliases(value: Any, path: PathTuple) -> tuple[str, ...]:
    if not isinstance(value, list):
        raise make_schema_error("WRONG_TYPE", expected="a list of names", at=path)
    for index, alias in enumerate(value):
        if not isinstance(alias, str) or not re.fullmatch(_ALIAS_PATTERN, alias):
            expected = "a name of letters, digits, dots, hyphens and underscores"
            found = format_yaml_value(alias)
            raise make_schema_error("BAD_NAME", expected=expected, found=found, at=(*path, index))
    return tuple(dict.fromkeys(value))


def _parse_address(value: Any, path: PathTuple) -> str:
    try:
        return str(IPv4Address(value if isinstance(value, str) else ""))
    except ValueError:
        expected = "an IPv4 address such as 10.1.0.9"
        raise make_schema_error("BAD_ADDRESS", expected=expected, at=path) from None


#: The `networks` of a service or container.
NetworkAttachmentList = Annotated[
    tuple[ValidatedName, ...],
    BeforeValidator(_convert_attachment_mapping_to_list),
    WithJsonSchema(
        build_any_of_json_schema(
            {"type": "array", "items": _NAME_SCHEMA}, _ATTACHMENT_MAPPING_SCHEMA
        )
    ),
]
#: The network of a `connect` operation, with the options of `docker network connect`.
SingleNetworkAttachment = Annotated[
    ValidatedName,
    BeforeValidator(_expand_single_attachment),
    WithJsonSchema(
        build_any_of_json_schema(_NAME_SCHEMA, {**_ATTACHMENT_MAPPING_SCHEMA, "maxProperties": 1})
    ),
]
