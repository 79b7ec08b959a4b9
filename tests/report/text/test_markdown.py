"""Code in the sentences of the summary for CI."""

from __future__ import annotations

import pytest

from netsim.report.text.markdown import _format_sentence


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Run `docker node ls` on *one* node.", r"Run `docker node ls` on \*one\* node."),
        ("A lone ` and <b>", r"A lone \` and \<b>"),
        ("Run `a``<b>` now", r"Run \`a\`\`\<b>\` now"),
    ],
)
def test_only_a_whole_code_span_stays_unescaped(text: str, expected: str) -> None:
    assert _format_sentence(text) == expected
