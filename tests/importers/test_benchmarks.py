"""The figures that are read from the output of iperf3 and sockperf."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.importers.benchmarks import Measurement, read_measurements
from netsim.scenario.problems import ScenarioError

SOCKPERF = "sockperf: Summary: %s 41 usec\npercentile 50.000 =   40.500\n<MIN> observation = 30"


def read(folder: Path, text: str) -> Measurement:
    (file := folder / "output").write_text(text)
    (measurement,) = read_measurements({"overlay": [str(file)]})
    return measurement


def format_iperf3(flows: int = 1, received_bps: float = 9e8, **test: object) -> str:
    start = {"connected": [{}] * flows, "tcp_mss": 1398, "test_start": {"protocol": "TCP"} | test}
    end = {
        "sum_sent": {"bits_per_second": 9.5e8},
        "sum_received": {"bits_per_second": received_bps},
        "cpu_utilization_percent": {"host_total": 70, "remote_total": 20},
    }
    return json.dumps({"start": start, "end": end})


@pytest.mark.parametrize("reverse", [0, 1])
def test_iperf3_gives_the_received_rate_and_its_busier_end(tmp_path: Path, reverse: int) -> None:
    found = read(tmp_path, format_iperf3(reverse=reverse))
    assert (found.value, found.busy_fraction, found.mss_bytes) == (9e8, 0.7, 1398)
    assert (found.network, found.is_one_free_flow) == ("overlay", True)
    assert found.is_sender_busier == (not reverse)


@pytest.mark.parametrize(
    "options", [{"flows": 2}, {"protocol": "UDP"}, {"target_bitrate": 10**9}, {"fqrate": 10**9}]
)
def test_only_one_tcp_flow_without_a_limit_is_free(tmp_path: Path, options: dict) -> None:
    assert not read(tmp_path, format_iperf3(**options)).is_one_free_flow


@pytest.mark.parametrize(("summary", "rtt_s"), [("Latency is", 81e-6), ("Round trip is", 40.5e-6)])
def test_sockperf_gives_a_whole_round_trip(tmp_path: Path, summary: str, rtt_s: float) -> None:
    assert read(tmp_path, SOCKPERF % summary).value == pytest.approx(rtt_s)


def test_run_that_measured_nothing_has_failed(tmp_path: Path) -> None:
    for text in (format_iperf3(received_bps=0), "sockperf: No messages were received"):
        with pytest.raises(ScenarioError, match="FAILED_RUN"):
            read(tmp_path, text)


@pytest.mark.parametrize(
    ("header", "end", "option"),
    [
        ("(10.9.0.2) 56(84) bytes of data.", "", ""),
        ("(10.9.0.2) 30000(30028) bytes of data.", "", "-s 30000"),
        ("(10.9.0.2): 1400 data bytes", "", "-s 1400"),
        ("(10.9.0.2) 56(84) bytes of data.\n.\b \b", ", ipg/ewma 0.071/0.006 ms", "-f or -A"),
    ],
)
def test_ping_is_read_with_its_options(tmp_path: Path, header: str, end: str, option: str) -> None:
    text = f"PING 10.9.0.2 {header}\nrtt min/avg/max/mdev = 0.036/0.062/0.238/0.040 ms{end}"
    assert read(tmp_path, text).option == option


@pytest.mark.parametrize(
    ("write_bytes", "window_bytes", "option"),
    [(131072, 0, ""), (1024, 0, "-l 1024"), (131072, 8192, "-w 8192"), (131072, 2**23, "")],
)
def test_iperf3_is_read_with_its_options(
    tmp_path: Path, write_bytes: int, window_bytes: int, option: str
) -> None:
    document = json.loads(format_iperf3(blksize=write_bytes))
    document["start"]["sock_bufsize"] = window_bytes
    assert read(tmp_path, json.dumps(document)).option == option
