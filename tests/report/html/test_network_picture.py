"""What the picture of the network shows at first, and the edges of the service map."""

from __future__ import annotations

import base64
import zlib
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.html.run_page import render_run
from netsim.results.schema.network import NetworkMetrics
from tests.network_limits import simulate_limit
from tests.report.hostile_results import MARKUP, make_hostile
from tests.report.html.parsed_page import ParsedPage
from tests.report.simulated_results import simulate

pytestmark = pytest.mark.slow


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "device", "reason", "has_drops"),
    [
        ("nic", "Link of store-1", "Responses of photos", False),
        ("uplink", "Uplinks of rack c", "Responses of store", True),
        ("encryption", "app-1: RX queue", "Decryption", False),
        ("conntrack", "edge-1: conntrack", "120 s", True),
        ("nat-ports", "egress-1: NAT ports", "300 NAT ports", True),
        ("hot-backend", ": CPU 93%", "balances connections", False),
    ],
)
def test_only_the_limit_stands_out(name: str, device: str, reason: str, *, has_drops: bool) -> None:
    page = ParsedPage(render_run(simulate_limit(name)))

    (selected,) = page.get_attributes(".topology button[aria-pressed]", "title")
    assert device in selected
    assert page.get_attributes(".topology button:is(.u3, .u4)", "title") == [selected]
    assert page.get_attributes(".topology button.drops", "title") == [selected] * has_drops
    assert page.get_texts(".inspector h4")[0].startswith(selected.partition(":")[0])
    assert reason in page.get_texts(".limit")[0]


def test_result_without_a_bottleneck_has_a_picture_but_no_limit() -> None:
    result = simulate_limit("nic")
    unnamed = result.bottleneck.model_copy(update={"resource": None})

    page = ParsedPage(render_run(result.model_copy(update={"bottleneck": unnamed})))

    assert page.get_texts(".topology button")
    assert not page.get_texts(".limit")


@pytest.mark.full
def test_every_part_has_details_in_which_markup_is_escaped(tmp_path: Path) -> None:
    page = ParsedPage(render_run(make_hostile(simulate_limit("uplink"), tmp_path)))
    (packed,) = page.get_attributes(".network", "data-details")
    html = zlib.decompress(base64.b64decode(packed)).decode()

    keys = set(page.get_attributes("[data-select]", "data-select"))
    assert keys == set(ParsedPage(html).get_attributes("template", "id"))
    assert "onerror" in html
    assert MARKUP not in html


def test_result_without_a_network_section_has_no_picture() -> None:
    result = simulate_limit("conntrack").model_copy(update={"network": NetworkMetrics()})

    assert ParsedPage(render_run(result)).count(".network") == 0


def test_edges_of_the_service_map_have_rates_and_errors() -> None:
    healthy, failing = (
        ParsedPage(render_run(simulate_limit(name))) for name in ("hot-backend", "nat-ports")
    )

    assert healthy.get_texts(".service-map .rate") == ["93 req/s"] * 2
    assert failing.count(".service-map .rate.flag") == failing.count(".service-map .call") == 3


def test_tile_shows_the_workload_and_percentile_that_decide_the_verdict() -> None:
    scenario = loads("""
netsim: 1
duration: 3s
warmup: 1s
nodes: {node: {role: manager}}
services: {fast: {ports: ["80:80"]}, slow: {ports: ["81:80"], work: {io_wait: 300ms}}}
load:
  many: {from: outside, to: "fast:80", rate: 200/s}
  few: {from: outside, to: "slow:81", rate: 100/s}
thresholds: [many.latency.p95 < 1s, few.latency.p50 < 1s, few.latency.p95 < 100ms]
""")
    result = netsim.run(scenario, runs=2, effort="verdict")

    assert result.summary.workload == "few"
    assert ParsedPage(render_run(result)).get_texts(".tile.fail dt") == ["p95 latency (few)"]


def test_flow_engine_shows_its_full_links() -> None:
    scenario = loads("""
netsim: 1
duration: 2s
nodes: {a: {role: manager, nic: {rate: 100Mbit}}, b: {}}
services:
  db: {placement: {constraints: [node.role == manager]}}
  store: {placement: {constraints: [node.role == worker]}}
load: {backup: {from: db, to: store, bulk: 1GiB}}
""")
    result = netsim.run(scenario, runs=1, effort="verdict", engine="flow")

    assert result.table("links").rate_bps.max() == pytest.approx(1e8, rel=0.02)
    assert ParsedPage(render_run(result)).count("[data-node=a-1] .nic.u4[aria-pressed]") == 1


def test_network_has_the_same_figure_for_the_busiest_cpu_as_the_summary() -> None:
    result = simulate("steady")
    network = result.network.model_copy(update={"bottleneck_utilization": 0.11})

    page = ParsedPage(render_run(result.model_copy(update={"network": network})))

    assert page.count(".network .strip") == 1
    assert page.get_texts(".limit .toned") == [f"{result.bottleneck.utilization.value:.0%}"]


@pytest.mark.parametrize(("resource", "count"), [("web.2/cpu_limit", 1), ("worker-1/cpu", 0)])
def test_figure_of_one_task_is_marked_as_such(resource: str, count: int) -> None:
    result = simulate("steady")
    bottleneck = result.bottleneck.model_copy(update={"resource": resource, "tied": ()})

    page = ParsedPage(render_run(result.model_copy(update={"bottleneck": bottleneck})))

    assert page.count(".limit .task") == count
