"""What a notebook shows of a result."""

from __future__ import annotations

import re
from xml.etree import ElementTree

from tests.results.fake_results import result

ANSWER: dict[str, object] = {}


def test_a_result_shows_answer_workloads_and_curve() -> None:
    found = result("users.errors < 1%", errors=30)
    points = [(0.5, 0.02, 0.05), (1.0, 0.03, 0.2), (2.0, 0.9, 3.0)]
    found.data["answer"] = ANSWER | {
        "text": "It does <b>not</b> fit.",
        "curve": [{"factor": x, "p50_s": low, "p99_s": high} for x, low, high in points],
    }
    page = found._repr_html_()
    root = ElementTree.fromstring(
        page.replace("<br>", "<br/>")
    )  # well-formed, with the scenario's own text escaped
    assert "It does &lt;b&gt;not&lt;/b&gt; fit." in page
    assert "services.traefik.work.workers=64" in page
    assert [cell.text for cell in root.iter("td")][0] == "users"
    assert "limit 0.57 ×" in page
    assert "now" in page
    lines = [
        re.findall(r"([\d.]+),([\d.]+)", line.get("points", "")) for line in root.iter("polyline")
    ]
    p50, p99 = ([(float(x), float(y)) for x, y in line] for line in lines)
    assert [x for x, _ in p50] == [x for x, _ in p99] == sorted(x for x, _ in p99)
    assert all(
        high < low for (_, low), (_, high) in zip(p50, p99, strict=True)
    )  # y grows downwards


def test_without_other_loads_there_is_no_drawing() -> None:
    page = result()._repr_html_()
    assert "<svg" not in page
    assert "users" in page
