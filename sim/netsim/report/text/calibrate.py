"""The wording of `netsim calibrate`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.formatting import (
    format_bit_rate,
    format_duration,
    format_number,
    format_percent,
    join_with_conjunction,
)
from netsim.report.text.layout import format_section
from netsim.report.text.page import FormattedTable, format_command_output, format_notes

if TYPE_CHECKING:
    from netsim.analysis.inputs.host_calibration import CalibratedRow, HostCalibration

INSTRUCTIONS = """Measure two idle machines of the same kind on the same switch.

On the first machine, SERVER:
  iperf3 -s -D
  sockperf server --tcp

On the second machine:
  iperf3 -c SERVER -t 10 -O 2 -J > throughput.json
  sockperf ping-pong --tcp -i SERVER -m 64 -t 10 > latency.txt
  (without sockperf: ping -q -c 100 -i 0.2 SERVER > latency.txt)

Repeat both measurements between two containers on an overlay network, one on each
machine, and save them as overlay.json and overlay.txt. Then run:
  netsim calibrate throughput.json latency.txt \\
    --overlay overlay.json --overlay overlay.txt -o profile.yaml

If one CPU of a node is busy with softirq work under real load, note its %soft:
  mpstat -P ALL 10 1
Then pass it with a scenario that has the same load:
  netsim calibrate --softirq shop.yaml=85% -o profile.yaml"""
LABEL_BY_FACTOR = {
    "idle": "Delay of interrupts and wake-ups",
    "container": "CPU time of bridges, NAT and tunnels",
    "data": "CPU time per packet and byte",
}
FORMAT_BY_TOOL: dict[str, Callable[[float], str]] = {
    "iperf3": format_bit_rate,
    "mpstat": format_percent,
}
NOTE_BY_USE = {
    "link_limited": "iperf3 used only {busy} of a CPU, so the link may have limited it.",
    "distant": "the link limited it, not the CPU. Use small messages, and set fabric.latency for a "
    "long distance.",
    "not_one_flow": "only one TCP flow without a rate limit shows what a CPU can carry.",
    "option": "with {option}, it does not show the usual costs. Measure without that option.",
    "out_of_range": "no plausible factor reproduces it. Measure again on idle machines.",
}


def render_calibration(calibration: HostCalibration, path: str | None) -> str:
    """Render measured against predicted values. `path` is where the profile was written."""
    header = "File", "Network", "Measured", "Predicted", f"With {calibration.base}", "Fitted"
    table = FormattedTable(header, [_format_row(row) for row in calibration.rows])
    return format_command_output(
        f"Host profile based on {calibration.base}",
        format_section("MEASUREMENTS", table.format((2, 3, 4))),
        format_notes(_list_costs(calibration), "FACTORS"),
        format_notes(_list_notes(calibration)),
        verdict=_state_verdict(calibration, path),
    )


def _list_costs(calibration: HostCalibration) -> Iterator[str]:
    for name, factor in calibration.factors.items():
        yield f"{LABEL_BY_FACTOR[name]}: {format_number(factor)}x"
    if tunnel_ns := calibration.tunnel_ns:
        end = "receiver" if calibration.tunnel_end == "decap" and tunnel_ns > 0 else "sender"
        change = f"{format_duration(abs(tunnel_ns) * 1e-9)} {'more' if tunnel_ns > 0 else 'less'}"
        yield f"CPU time of the tunnel per packet: {change}, at the {end}"


def _list_notes(calibration: HostCalibration) -> Iterator[str]:
    for row in calibration.rows:
        if row.measurement.tool == "mpstat":
            yield from _list_softirq_notes(row)
        elif row.use in NOTE_BY_USE:
            role = "is a lower bound" if row.use == "link_limited" else "was not used"
            busy = format_percent(row.measurement.busy_fraction, 2)
            note = NOTE_BY_USE[row.use].format(busy=busy, option=row.measurement.option)
            yield f"{row.measurement.file} {role}: {note}"
    if calibration.link_bps:
        rate = format_bit_rate(calibration.link_bps)
        yield f"The predictions assume a link of {rate}. In a scenario, set it with nic.rate."
    networks = {
        row.measurement.network for row in calibration.rows if row.measurement.tool == "iperf3"
    }
    if networks == {"overlay"}:
        yield "Measure the throughput between the hosts too, to tell the tunnel from the rest."
    if any(row.measurement.tool == "ping" and row.use == "fitted" for row in calibration.rows):
        yield "The kernel answers ping itself, so programs wait longer. Prefer sockperf."


def _list_softirq_notes(row: CalibratedRow) -> Iterator[str]:
    if row.use == "out_of_range":
        yield (
            f"{row.measurement.file} was not used: no plausible cost of bridges, NAT and tunnels "
            "explains the time in softirq. Check its rates, its connections and nic.rx_queues."
        )
        return
    yield "The factor also stands for any packets that the scenario leaves out."
    if row.measurement.value >= SATURATED_UTILIZATION:
        yield "The CPU was full, so the real cost can be higher."


def _state_verdict(calibration: HostCalibration, path: str | None) -> tuple[str, str]:
    if calibration.is_usable:
        return "OK", f"Set profile: {path} for these nodes." if path else "Save it with -o FILE."
    missed = [row.measurement.file for row in calibration.rows if row.is_contradicted]
    if missed:
        return "INCONCLUSIVE", f"No profile also reproduces {join_with_conjunction(missed)}."
    return "INCONCLUSIVE", "No measurement shows the hosts' costs, so there is no profile."


def _format_row(row: CalibratedRow) -> tuple[str, ...]:
    measured = row.measurement
    format_value = FORMAT_BY_TOOL.get(measured.tool, format_duration)
    values = map(format_value, (measured.value, row.after, row.before))
    use = {"fitted": "yes", "link_limited": "as a bound"}.get(row.use, "no")
    return measured.file, measured.network, *values, use
