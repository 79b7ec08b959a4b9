"""Decides from the command of a health check whether it sends a request to the service."""

from __future__ import annotations

import re
from functools import cache

from netsim.core.data_files import load_data_table

#: What may precede the name of a program: Docker's keywords, a shell, `timeout` and a directory.
_PREFIX = r"""(?:[\s'"(!]|CMD-SHELL|CMD|\S*sh -c|timeout \d\S*)*(?:/(?:\w+/)*)?"""


@cache
def health_command_sends_request(test: str | tuple[str, ...]) -> bool:
    """Return whether a health check's `test` needs a reply from the service, as curl does.

    `data/health_commands.yaml` has the rules. An unknown command is assumed to need one.
    """
    command = test if isinstance(test, str) else " ".join(test)
    rules = load_data_table("health_commands.yaml")
    clients, local = ("|".join(rules[kind]["patterns"]) for kind in ("calls_service", "local"))
    if re.search(rf"(?<![\w-])(?:{clients})(?![\w.-])", command):
        return True
    parts = filter(str.strip, re.split(r";|&&|\|\|?", command))
    return not all(re.match(rf"{_PREFIX}(?:{local})(?![\w./-])", part) for part in parts)
