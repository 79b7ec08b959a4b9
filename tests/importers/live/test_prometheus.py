"""Tests of reading container usage and request counters from recorded Prometheus responses."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

from netsim.cli.main import main
from netsim.importers.live.api_models import Node, Swarm
from netsim.importers.live.errors import LiveError
from netsim.importers.live.prometheus import add_from_prometheus, requests_counted
from netsim.importers.live.usage import use_of_nodes, use_of_services
from tests.helpers import ROOT
from tests.importers.live.engines import engines, recording

ANSWERS = json.loads((ROOT / "tests" / "data" / "prometheus" / "cadvisor.json").read_text())[
    "answers"
]


COUNTED = json.loads((ROOT / "tests" / "data" / "prometheus" / "requests.json").read_text())
COUNTER = 'traefik_entrypoint_requests_total{entrypoint="web"}'


class _Prometheus(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        query = parse_qs(urlsplit(self.path).query)["query"][0]
        if query.startswith("traefik"):
            good = query.startswith(f"{COUNTER}[")
            self.send_response(200 if good else 400)
            self.end_headers()
            self.wfile.write(json.dumps(COUNTED["answer" if good else "refused"]).encode())
            return
        assert query.endswith(
            ('{container_label_com_docker_swarm_service_name!=""}[10s]', '""}[1s]')
        )
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(ANSWERS[query.partition("{")[0]]).encode())

    def log_message(self, *args: object) -> None:
        pass


@pytest.fixture
def url() -> Iterator[str]:
    server = ThreadingHTTPServer(("127.0.0.1", 0), _Prometheus)
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_samples_are_looks(url: str) -> None:
    node = Node("kn7dne0mjr6z23ltrkxaa47uh", "worker-1", "worker", 2, 0, "20.10.24")
    swarm = Swarm([node], running_tasks={"shop_api": 2, "shop_web": 1})
    assert add_from_prometheus(swarm, url, 10) == 2
    uses = use_of_services(swarm)
    assert uses["shop_api"].cores == pytest.approx(0.4, rel=0.01)  # Two tasks run, one was sampled.
    assert uses["shop_web"].cores == pytest.approx(0.2, rel=0.01)
    # The sum of four interfaces.
    assert uses["shop_web"].received_per_s == pytest.approx(40_000, rel=0.01)
    assert use_of_nodes(swarm)["worker-1"].cores == pytest.approx(0.4, rel=0.01)
    assert add_from_prometheus(swarm, url, 10) == 0  # Known tasks are not added again.


def test_what_is_no_prometheus_is_told() -> None:
    with pytest.raises(LiveError, match="connection refused"):
        add_from_prometheus(Swarm(), "http://127.0.0.1:1", 10)


def test_a_counter_tells_requests(url: str) -> None:
    """The rate was 40 req/s, then 60 req/s, and 5% of the responses were 502s."""
    found = requests_counted(url, COUNTER, 40)
    rates = [count / found.step for count in found.counts]
    assert found.step == 2
    assert rates[0] == pytest.approx(40, abs=1)
    assert rates[-1] == pytest.approx(60, abs=1)
    assert found.errors == pytest.approx(found.requests / 20, abs=2)
    assert found.covers(found.start, found.start + 38)
    assert found.size is None


def test_a_counter_that_is_none_is_told(url: str) -> None:
    with pytest.raises(
        LiveError,
        match="invalid parameter",
    ):
        requests_counted(url, "traefik_entrypoint_requests_total{entrypoint=", 40)


def test_a_counter_is_named_like_a_file(
    url: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    out = tmp_path / "shop.yaml"
    with engines(tmp_path, recording("29.7.2")) as servers:
        asked = [
            "import",
            "--live",
            "--host",
            servers[0].url,
            "--for",
            "10ms",
            "--prometheus",
            url,
            "-o",
            str(out),
        ]
        assert main([*asked, "--requests", COUNTER]) == 0
        assert "Prometheus" in out.read_text()
        assert main([*asked, "--requests", "traefik_entry.log"]) == 2
        assert "traefik_entry.log" in capsys.readouterr().err
