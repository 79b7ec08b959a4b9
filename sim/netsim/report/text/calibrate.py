"""The wording of `netsim calibrate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.core.formatting import format_bit_rate, format_duration, format_number, format_percent
from netsim.report.text.layout import format_section
from netsim.report.text.page import FormattedTable, format_command_output, format_notes

if TYPE_CHECKING:
    from netsim.analysis.host_calibration import CalibratedRow, HostCalibration

INSTRUCTIONS = """Measure two idle machines of the same kind on the same switch.

On the first machine, SERVER:
  iperf3 -s -D
  sockperf server --tcp

On the second machine:
  iperf3 -c SERVER -t 10 -O 2 -J > throughput.json
  sockperf ping-pong --tcp -i SERVER -m 64 -t 10 > latency.txt
  (without sockperf: ping -q -c 100 -i 0.2 SERVER > latency.txt)

Optionally, repeat the latency measurement between two containers on an overlay
network, one on each machine, and save it as overlay.txt. Then run:
  netsim calibrate throughput.json latency.txt --overlay overlay.txt -o profile.yaml"""
LABEL_BY_FACTOR = {
    "idle": "Delay of interrupts and wake-ups",
    "container": "CPU time of bridges, NAT and tunnels",
    "data": "CPU time per packet and byte",
}
NOTE_BY_USE = {
    "link_limited": "the link limited it, not the CPU (iperf3 used {busy} of one). If that is the "
    "real bandwidth, set nic.rate.",
    "distant": "the link limited it, not the CPU. Use small messages, and set fabric.latency for a "
    "long distance.",
    "not_one_flow": "only one TCP flow without a rate limit shows what a CPU can carry.",
    "out_of_range": "no plausible factor reproduces it. Measure again on idle machines.",
}


def render_calibration(calibration: HostCalibration, path: str | None) -> str:
    """Render measured against predicted values. `path` is where the profile was written."""
    header = "File", "Network", "Measured", "Predicted", f"With {calibration.base}", "Fitted"
    table = FormattedTable(header, [_format_row(row) for row in calibration.rows])
    factors = (f"{LABEL_BY_FACTOR[x]}: {format_number(n)}x" for x, n in calibration.factors.items())
    notes = [
        f"{row.measurement.file} was not used: "
        + NOTE_BY_USE[row.use].format(busy=format_percent(row.measurement.busy_fraction, 2))
        for row in calibration.rows
        if row.use in NOTE_BY_USE
    ]
    if any(row.measurement.tool == "ping" and row.use == "fitted" for row in calibration.rows):
        notes.append("The kernel answers ping itself, so programs wait longer. Prefer sockperf.")
    verdict = "OK", f"Set profile: {path} for these nodes." if path else "Save it with -o FILE."
    if not calibration.factors:
        verdict = "INCONCLUSIVE", "No measurement shows the hosts' costs, so there is no profile."
    return format_command_output(
        f"Host profile based on {calibration.base}",
        format_section("MEASUREMENTS", table.format((2, 3, 4))),
        format_notes(factors, "FACTORS"),
        format_notes(notes),
        verdict=verdict,
    )


def _format_row(row: CalibratedRow) -> tuple[str, ...]:
    measured = row.measurement
    format_value = format_bit_rate if measured.tool == "iperf3" else format_duration
    values = map(format_value, (measured.value, row.after, row.before))
    return measured.file, measured.network, *values, "yes" if row.use == "fitted" else "no"
