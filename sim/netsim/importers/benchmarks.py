"""Reads the output of iperf3, sockperf and ping."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import Any, Literal

from netsim.scenario.file_scope import COMMAND_LINE
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.text_files import read_text

_TRUNCATED = "TRUNCATED", "the output ends before its summary"
#: A larger ping measures the cost of its bytes. With smaller writes, windows or segments, iperf3
#: measures system calls, round trips or packets. Linux lets a send buffer grow to this window.
MAX_PING_BYTES = 256
MIN_WRITE_BYTES, MIN_WINDOW_BYTES, MIN_SEGMENT_BYTES = 64 * 2**10, 4 * 2**20, 1000


@dataclass(frozen=True, slots=True)
class Measurement:
    """The result of one run of a benchmark between two machines, or a node's time in softirq.

    Attributes:
        tool: The program that measured it.
        value: For iperf3, the received bit/s. For mpstat, the share of the busiest CPU's time in
            softirq. Otherwise the whole round trip in seconds.
        busy_fraction: For iperf3, the share of a CPU that its busier end used.
        is_one_free_flow: For iperf3, whether it ran one TCP flow without a rate limit.
        mss_bytes: For iperf3, the segment size, or 0 if it is unknown.
        is_sender_busier: For iperf3, whether the busier end is the one that sent.
        option: The option that made it measure something else, such as "-s 30000", if any.
        file: Where it was read from. For mpstat, the scenario with the load of that time.
        network: "host" or "overlay".
    """

    tool: Literal["iperf3", "sockperf", "ping", "mpstat"]
    value: float
    busy_fraction: float | None = None
    is_one_free_flow: bool = True
    mss_bytes: int = 0
    is_sender_busier: bool = False
    option: str = ""
    file: str = ""
    network: str = "host"


def read_measurements(files_by_network: Mapping[str, Sequence[str]]) -> list[Measurement]:
    """Read files of any of the three tools.

    Raises:
        ScenarioError: Files are unknown, truncated or from a failed run. It lists all of them.
    """
    measurements = []
    problems = list[Problem]()
    for network, files in files_by_network.items():
        for file in files:
            try:
                measurement = _parse(read_text(file, COMMAND_LINE, has_colors=True), file)
                measurements.append(replace(measurement, file=file, network=network))
            except ScenarioError as error:
                problems += error.problems
    if problems:
        raise ScenarioError(problems)
    return measurements


def _refuse(file: str, code: str, message: str, line: int = 0) -> ScenarioError:
    help = 'measure again with the commands that "netsim calibrate" prints without files'
    return ScenarioError([Problem(file, line, min(line, 1), code, "", message, help)])


def _parse(text: str, file: str) -> Measurement:
    try:
        if text.lstrip().startswith("{"):
            measurement = _parse_iperf3(text, file)
        elif "sockperf" in text and not text.startswith("PING"):  # A host can have that name.
            measurement = _parse_sockperf(text, file)
        else:
            measurement = _parse_ping(text, file)
    except ScenarioError:
        raise
    except json.JSONDecodeError as error:
        raise _refuse(
            file, "TRUNCATED", "this is not one whole JSON document", error.lineno
        ) from None
    except (AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError):
        message = "this is not the output of iperf3 -J, sockperf ping-pong or ping"
        raise _refuse(file, "UNKNOWN_FORMAT", message) from None
    if not 0 < measurement.value < math.inf:
        raise _refuse(file, "FAILED_RUN", f"{measurement.tool} measured nothing")
    return measurement


def _parse_iperf3(text: str, file: str) -> Measurement:
    document: dict[str, Any]
    if text.startswith('{"event"'):  # --json-stream
        # With --json-stream-full-output, the whole document follows the events.
        lines = filter(str.strip, text.splitlines())
        events = takewhile(lambda line: line.startswith('{"event"'), lines)
        document = {line["event"]: line["data"] for line in map(json.loads, events)}
    else:
        document = json.loads(text)
    if "error" in document:  # iperf3 3.12 exits with 0 all the same.
        raise _refuse(file, "FAILED_RUN", f"iperf3 failed: {document['error']}")
    start = document["start"]
    test = document["start"]["test_start"]
    if not document.get("end"):
        raise _refuse(file, *_TRUNCATED)
    cpu = document["end"]["cpu_utilization_percent"]
    is_limited = any(test.get(key) for key in ("target_bitrate", "fqrate"))
    return Measurement(
        "iperf3",
        float(document["end"]["sum_received"]["bits_per_second"]),  # `sum_sent` includes buffers.
        max(cpu["host_total"], cpu["remote_total"]) / 100,
        test["protocol"] == "TCP" and len(start["connected"]) == 1 and not is_limited,
        int(start.get("tcp_mss", start.get("tcp_mss_default", 0))),
        (cpu["host_total"] > cpu["remote_total"]) != bool(test.get("reverse")),
        _find_limiting_option(start) if test["protocol"] == "TCP" else "",
    )


def _find_limiting_option(start: Mapping[str, Any]) -> str:
    """Return the option that has kept a TCP flow of iperf3 below what the hosts can carry."""
    for option, size_bytes, min_bytes in (
        ("-l", start["test_start"].get("blksize"), MIN_WRITE_BYTES),
        ("-w", start.get("sock_bufsize"), MIN_WINDOW_BYTES),
        ("-M", start.get("tcp_mss"), MIN_SEGMENT_BYTES),
    ):
        if size_bytes and size_bytes < min_bytes:
            return f"{option} {size_bytes}"
    return ""


def _parse_sockperf(text: str, file: str) -> Measurement:
    if error := re.search(r"ERROR: .*|No messages were received", text):
        raise _refuse(file, "FAILED_RUN", f"sockperf failed: {error[0]}")
    median = re.search(r"percentile 50\.0+ = +([\d.]+)", text)
    if median is None or "<MIN>" not in text:
        raise _refuse(file, *_TRUNCATED, len(text.splitlines()))
    is_whole = "Round trip is" in text  # Without --full-rtt, it reports half.
    return Measurement("sockperf", float(median[1]) * 1e-6 * (1 if is_whole else 2))


def _parse_ping(text: str, file: str) -> Measurement:
    if mean := re.search(r"min/avg/max\S* = [\d.]+/([\d.]+)/[\d./]+ ms", text):
        return Measurement("ping", float(mean[1]) * 1e-3, option=_find_ping_option(text))
    if "100% packet loss" in text:
        raise _refuse(file, "FAILED_RUN", "ping got no reply")
    if text.startswith("PING"):
        raise _refuse(file, *_TRUNCATED, len(text.splitlines()))
    raise ValueError


def _find_ping_option(text: str) -> str:
    """Return the option with which ping has not timed a small packet between idle hosts."""
    size = re.search(r"(\d+)(?:\(\d+\) bytes of data| data bytes)", text)
    if size and int(size[1]) > MAX_PING_BYTES:
        return f"-s {size[1]}"
    return "-f or -A" if "ipg/ewma" in text else ""
