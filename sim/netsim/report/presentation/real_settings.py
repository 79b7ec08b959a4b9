"""Translates the keys of a recommendation into the settings of the real system."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase

from netsim.core.data_files import load_data_table
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.problems import format_key_path


def list_real_settings(overrides: Mapping[str, str]) -> list[str]:
    """Return the stack file keys, commands and directives for some `--set` options.

    Example:
        >>> list_real_settings({"services.db.restart_policy.delay": "1s"})
        ['db: deploy.restart_policy.delay: 1s']
    """
    templates = load_data_table("changes.yaml")["real_settings"]
    settings = []
    for text, value in overrides.items():
        patterns = (x for x in templates if fnmatchcase(f"{text}={value}" if "=" in x else text, x))
        if pattern := next(patterns, None):
            _, name, *rest = parse_key_path(text)
            key = format_key_path(tuple(rest))
            settings.append(templates[pattern].format(name=name, key=key, value=value))
    return list(dict.fromkeys(settings))
