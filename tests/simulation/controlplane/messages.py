"""Assertions on the codes and parameters of nested messages."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.report.messages import render


def iter_messages(value: object) -> Iterator[Message]:
    """Yield every message in a cause, message or tuple, including nested messages."""
    if isinstance(value, Cause):
        yield from iter_messages(value.message)
    elif isinstance(value, Message):
        yield value
        yield from iter_messages(tuple(value.params.values()))
    elif isinstance(value, tuple):
        for item in value:
            yield from iter_messages(item)


def assert_contains_message(value: object, code: str, /, **params: object) -> None:
    """Assert that a cause or message contains a renderable message with this code and values."""
    by_code = {message.code: message for message in iter_messages(value)}
    assert code in by_code
    assert {name: by_code[code].params[name] for name in params} == params
    assert render(by_code[code])
