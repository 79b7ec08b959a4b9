"""Translation of Pydantic's validation errors to problems with a position in the file."""

from __future__ import annotations

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from netsim.scenario.problems import (
    PathTuple,
    Problem,
    find_closest_name,
    format_expected_vs_found_message,
    format_yaml_value,
    suggest_valid_names,
)
from netsim.scenario.schema.introspection import (
    find_schema_model_at_path,
    format_missing_key_hint,
    list_paths_of_key,
)
from netsim.scenario.validation.compose_hints import UNKNOWN_KEY_HINTS
from netsim.scenario.yaml_tree import YamlNode

MAX_OTHER_PLACES = 2
_EXPECTED_TEXT_BY_ERROR_TYPE = {
    "dict_type": "a mapping of keys to values",
    "tuple_type": "a list",
    "list_type": "a list",
    "string_type": "a string",
}


def translate_schema_errors(
    tree: YamlNode, error: ValidationError, update_path: PathTuple = ()
) -> list[Problem]:
    """Convert each of Pydantic's errors to a problem.

    Args:
        tree: The root node of the scenario.
        error: The exception from validating the scenario or a service update.
        update_path: The key path of the service update that was validated, if it was one.
    """
    return [
        _convert_error_to_problem(tree, details, update_path)
        for details in error.errors(include_url=False)
    ]


def find_error_key_path(tree: YamlNode, error: ErrorDetails, base: PathTuple = ()) -> PathTuple:
    """Return the key path of the YAML value that a Pydantic validation error refers to.

    Pydantic's error location can include parts that are not in the file, such as the names of union
    members. Those parts are left out.
    """
    path = base
    for part in error["loc"]:
        if tree.find((*path, part)) is not None:
            path += (part,)
    return (*path, *error["ctx"]["at"]) if error["type"] == "netsim" else path


def _suggest_other_place(key: str) -> str | None:
    """Return the help line for a key that is valid somewhere else in a scenario."""
    paths = list_paths_of_key(key)[:MAX_OTHER_PLACES]
    places = [f'at "{path}"' if "." in path else "at the top level" for path in paths]
    return f"{format_yaml_value(key)} is valid {' and '.join(places)}" if places else None


def _convert_error_to_problem(tree: YamlNode, error: ErrorDetails, base: PathTuple) -> Problem:
    path = find_error_key_path(tree, error, base)
    of_key = "[key]" in error["loc"]
    schema_base = ("services", "*") if base else ()
    if error["type"] == "extra_forbidden":
        key = str(path[-1])
        model = find_schema_model_at_path((*schema_base, *path[len(base) : -1]))
        help = None
        if model is not None:
            hint = UNKNOWN_KEY_HINTS.get(model.__name__, {}).get(key)
            keys = model.get_fields_by_key()
            help = hint or suggest_valid_names(key, keys, "keys")
            if not hint and not find_closest_name(key, keys):
                help = "; ".join(filter(None, (help, _suggest_other_place(key)))) or None
        text = f"unknown key {format_yaml_value(key)}"
        return tree.create_problem(path, "UNKNOWN_KEY", text, help, of_key=True)
    if error["type"] == "missing":
        text = f'the required key "{error["loc"][-1]}" is missing'
        help = format_missing_key_hint((*schema_base, *error["loc"]))
        if (*base, *error["loc"]) == ("netsim",):
            help = 'add "netsim: 1", the version of the scenario format'
        return tree.create_problem((*base, *error["loc"]), "MISSING", text, help)
    if error["type"] != "netsim":
        expected = _EXPECTED_TEXT_BY_ERROR_TYPE.get(error["type"], "a different type of value")
        text = format_expected_vs_found_message(expected, format_yaml_value(error["input"]))
        return tree.create_problem(path, "WRONG_TYPE", text, of_key=of_key)
    context = error["ctx"]
    node = tree.find(path)
    value = error["input"] if node is None or of_key else node.to_python()
    found = context["found"] or format_yaml_value(value)
    if isinstance(value, float) and node and node.text == f"{found}0":
        found = node.text  # As a version, 29.10 is not 29.1.
    text = context["message"] or format_expected_vs_found_message(context["expected"], found)
    return tree.create_problem(path, context["code"], text, context["help"], of_key=of_key)
