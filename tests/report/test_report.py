"""What the report tells, and that it stands alone and trusts no text."""

from __future__ import annotations

import copy
import re
import subprocess
import sys
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path
from xml.etree import ElementTree

import pytest

from netsim.analysis.loading import loads
from netsim.analysis.run import run
from netsim.report.html.data import parts
from netsim.report.html.figures import FIGURES, figure
from netsim.report.html.glossary import ERRORS, stage_text
from netsim.report.html.pages import render, write_report
from netsim.report.html.palette import stage_colours
from netsim.report.html.svg import latency_svg
from netsim.results.metrics.resource_columns import ResourceColumns
from netsim.results.result import Result
from tests.report.answers import answered
from tests.report.large import large
from tests.results.fake_results import make_result

NEVER = {"code": "no_majority", "where": "managers", "text": "redis was never replaced"}
EXPECT = ("users.latency.p99 < 1s", "users.errors > 50%", "failover.recovery_time < 20s")


class Page(HTMLParser):
    """Tags, what they load, and the visible text."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.loads: list[str] = []
        self.words: list[str] = []
        self._hidden = 0
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self._hidden += tag in ("script", "style")
        self.loads += [
            value or "" for key, value in attrs if key in ("src", "href", "srcset", "data")
        ]

    def handle_endtag(self, tag: str) -> None:
        self._hidden -= tag in ("script", "style")

    def handle_data(self, data: str) -> None:
        if not self._hidden:
            self.words.append(data)

    @property
    def text(self) -> str:
        return " ".join(" ".join(self.words).split())


@pytest.fixture(scope="module")
def page() -> Page:
    found = answered(large(5, faults=1))
    found.data["failovers"][0] |= {"outcome": "never", "lost": 10, "cause": NEVER}
    found.data["expectations"] = make_result(*EXPECT, errors=30).data["expectations"][:2]
    return Page(render(found))


def test_it_loads_nothing_from_elsewhere(page: Page) -> None:
    assert page.loads
    assert all(target.startswith(("#", "data:text/csv;")) for target in page.loads)
    assert "link" not in page.tags
    assert "img" not in page.tags
    assert "iframe" not in page.tags
    text = render(make_result())
    style = "".join(re.findall(r"<style>(.*?)</style>", text, re.S))
    assert "url(" not in style
    assert "@import" not in style
    assert "newPlot" in text


def test_a_newcomer_finds_everything(page: Page) -> None:
    for words in (
        "It carries this load and 1.4 times as much.",
        "1.4 times this load (1.33 to 1.47)",
        "What limits it the cores of worker-1 are busy all the time",
        "3 worker nodes (now 2) carries 1.4 × → 2.1 × p99 in normal times 325 ms → 121 ms try it --set nodes.worker.count=3",
        "never recovers crash worker-1 at 2 s : 10 requests lost",
        "Why: redis was never replaced",
        "fail users.errors > 50%",
        "pass the other one",
        "poisson arrivals, 100/s",
        "no answer in time",
        "p99.9",
        "round-robin per connection",
        "t interval across replications",
        "3 replications, seed 1",
    ):
        assert words in page.text, words


def test_no_station_is_called_by_its_name(page: Page) -> None:
    """People read of the workers of web, not of web.1/workers."""
    names = re.findall(r"\S+/(?:cpu|workers|eth0)\S*|switch/\S+", page.text)
    assert names == []


def test_every_link_of_the_page_has_its_target() -> None:
    text = render(make_result(*EXPECT))
    for target in re.findall(r'href="#([^"]+)"', text):
        assert f'id="{target}"' in text


def test_no_text_of_the_user_becomes_markup() -> None:
    evil = "<script>alert(1)</script><b>x</b>"
    hurt = copy.deepcopy(make_result(*EXPECT))
    data = hurt.data
    data["scenario"]["name"] = evil
    data["setup"]["description"] = evil
    data["setup"]["assumptions"].append(evil)
    data["manifest"]["warnings"].append(evil)
    data["expectations"][0]["text"] = evil
    data["workloads"][evil] = data["workloads"].pop("users")
    data["workloads"][evil]["attribution"]["p99"][evil] = {"value": 1.0, "low": None, "high": None}
    hurt.series_rows[:] = [replace(row, workload=evil) for row in hurt.series_rows]
    stations = {
        evil if name == "worker-1/cpu" else name: one for name, one in hurt.stations_all.items()
    }
    hurt.stations_all = ResourceColumns.of(stations)
    data["bottleneck"]["station"] = evil
    text = render(hurt)
    assert evil not in text
    assert "<b>x</b>" not in text
    assert len(re.findall(r"<script", text)) == len(
        re.findall(r"<script", render(make_result(*EXPECT)))
    )
    picture = latency_svg(hurt)
    assert evil not in picture
    ElementTree.fromstring(picture)


def test_parts_sum_to_the_whole_and_small_ones_are_together() -> None:
    split = {
        f"s{k}": {"value": v, "low": None, "high": None} for k, v in enumerate((50, 49.2, 0.5, 0.3))
    }
    found = parts(split)
    assert [part.stage for part in found] == ["s0", "s1", "other"]
    assert sum(part.seconds for part in found) == pytest.approx(100)
    assert sum(part.share for part in found) == pytest.approx(1)
    assert parts({}) == []


@pytest.mark.parametrize("name", FIGURES)
def test_figures(name: str) -> None:
    drawn = answered(large(5, faults=2)).figure(name)
    assert len(drawn.data) > 0


def test_an_unknown_figure() -> None:
    with pytest.raises(ValueError, match="expected one of curve"):
        figure(make_result(), "pie")


def test_too_few_requests_for_a_p99_still_make_a_report() -> None:
    found = make_result(*EXPECT)
    found.data["workloads"]["users"]["latency_s"]["p99"].update(value=None, low=None, high=None)
    found.data["workloads"]["users"]["latency_s"]["p999"].update(value=None, low=None, high=None)
    assert "users: half is answered within" in Page(render(found)).text
    ElementTree.fromstring(latency_svg(found))


def test_nothing_completed_and_no_load_still_make_a_report() -> None:
    none_done = make_result()
    users = none_done.data["workloads"]["users"]
    for estimate in users["latency_s"].values():
        estimate.update(value=None, low=None, high=None)
    users["attribution"] = {"p50": {}, "p99": {}}
    users["completed"] = 1  # a single bulk transfer: too few for any quantile
    assert "Too few requests completed" in latency_svg(none_done)
    users["completed"] = 0
    assert "users: nothing is answered" in Page(render(none_done)).text
    assert "No request completed" in latency_svg(none_done)
    empty = make_result()
    empty.data["workloads"] = {}
    empty.data["setup"]["loads"] = []
    bare = Result(empty.data)
    assert "What users felt" not in Page(render(bare)).text


def test_picture_is_a_drawing_of_the_numbers() -> None:
    root = ElementTree.fromstring(latency_svg(make_result()))
    words = [element.text for element in root.iter() if element.text]
    assert "p99" in words
    assert "the application's own processor time" in words
    assert "waiting for a core" in words
    width = float(root.get("width", "0"))
    for element in root.iter("{http://www.w3.org/2000/svg}rect"):
        assert float(element.get("x", "0")) + float(element.get("width", "0")) <= width


def test_report_of_a_folder(tmp_path: Path) -> None:
    make_result(*EXPECT).save(tmp_path / "run")
    before = (tmp_path / "run" / "report.html").read_text()
    paths = write_report(tmp_path / "run", tmp_path / "else")
    assert [Path(p).name for p in paths] == ["report.html", "latency.svg"]
    again = (tmp_path / "else" / "report.html").read_text()
    assert Page(again).text == Page(before).text


def test_words_for_all_names() -> None:
    from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS
    from netsim.results.records.run_record import REQUEST_OUTCOMES

    assert set(ERRORS) == set(REQUEST_OUTCOMES[1:])
    assert all(
        stage_text(stage)
        for stage in [*STAGE_DESCRIPTIONS, "app.work", "wire", "switch", "queue:cpu", "queue:x"]
    )
    colours = stage_colours(["other", "app.work", "queue:cpu", "app.work", "wire"])
    assert list(colours)[-1] == "other"
    assert len(set(colours.values())) == 4


def test_the_data_of_a_report_needs_no_plotting() -> None:
    code = "import sys, netsim.report.html.data, netsim.report.html.figures; sys.exit('plotly' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_a_load_that_nobody_ever_answers_has_a_report() -> None:
    text = """netsim: 1
duration: 1s
nodes: {manager: {role: manager}, worker: {count: 2}}
networks: {shop: {}}
services: {web: {networks: [shop], ports: ["80:80"], work: {cpu: 10ms, workers: 1, io_wait: 1h}}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 50/s}}}
"""
    found = run(loads(text), runs=1, advice="quick")
    told = found.data["answer"]["text"]
    assert told.startswith("It fails at any load")
    assert "".join(told.split()) in "".join("".join(Page(render(found)).words).split())
