"""Fits a host profile to benchmarks between two idle machines.

Throughput between the hosts sets the cost of `data`, their round trip the `idle` delays, and a
round trip over an overlay the cost of the `container` devices. Throughput over an overlay sets the
`tunnel`'s own cost for each packet. The time in softirq under a known load also sets the cost of
the `container` devices. See `data/host_calibration.yaml`.

A large ping, a flood ping, and iperf3 with small writes, windows or segments measure something
else, and are not used. If iperf3 used little CPU time, the link may have limited it, so its figure
is a lower bound. That does not hold for an overlay that is slower than its hosts. A softirq share
of 100% is a lower bound too, and its factor also stands for traffic that the scenario lacks.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, replace
from functools import cache, partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Literal

import yaml
from scipy.optimize import brentq

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import RunPeriod, estimate_settling_ps
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import load, loads
from netsim.analysis.inputs.measured_fit import choose_duration_ps
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_NS, PS_PER_S
from netsim.importers.benchmarks import Measurement
from netsim.network.build import build_model
from netsim.network.devices.vxlan import VxlanTunnel
from netsim.network.linux.host_profile import TIME_FIELD_BY_KEY, load_profile
from netsim.network.model.entities import Model
from netsim.network.path.trace import trace
from netsim.network.path_builder import TCP_IP_HEADER_BYTES
from netsim.results.metrics.resources import ResourceStatistics
from netsim.scenario.problems import format_key_path

RULES = extract_data_table_values(load_data_table("host_calibration.yaml"))
_LOG_FACTOR_BOUNDS = -math.log(RULES["max_factor"]), math.log(RULES["max_factor"])
PING_BYTES = 64
#: The Ethernet header, checksum, preamble and gap of a frame.
FRAME_OVERHEAD_BYTES = 38
STANDARD_MTU_BYTES, MAX_MTU_BYTES = 1500, 9000
#: Chance decides whether a flow's thread shares a core with its interrupts.
BULK_RUNS = 3
#: A transfer is simulated for this time, or for this many bits if it is slow, after half as much.
MIN_BULK_DURATION_S, MIN_BULK_BITS = 0.04, 3e8
#: A link that is too fast to be the limit.
UNLIMITED_LINK_BPS = 400 * 10**9
SCENARIO = """netsim: 1
start: cold
nodes: {n: {count: 2, role: manager, cores: 4}}
networks: {overlay: {driver: overlay, attachable: true}}
containers: {a: {node: n-1}, b: {node: n-2}}
load: {flow: {from: a, to: b, bulk: 1TB}}
"""
PING_PONG = """
{from: a, to: b, users: 1, request_size: 64B, response_size: 64B, connection: {pool: 1}}
"""
#: Whether a measurement has set a cost, or else why not. `link_limited` makes it a lower bound.
Use = Literal[
    "fitted", "compared", "link_limited", "distant", "not_one_flow", "option", "out_of_range"
]


@dataclass(frozen=True, slots=True)
class HostCosts:
    """How the costs of a machine differ from those of a built-in profile.

    Attributes:
        base: The name of that profile.
        factors: The factors for groups of its costs.
        tunnel_ns: The time that a tunnel takes for each packet in addition. It is negative for a
            tunnel that is cheaper than the base's, and None if no measurement shows it.
        tunnel_end: Where that time is spent: "encap" or "decap".
        has_busy_wakeup: Whether the wake-up was timed without pauses. It then takes that long
            after any idle time, as on a virtual CPU that halts.
    """

    base: str = "stock"
    factors: Mapping[str, float] = field(default_factory=dict)
    tunnel_ns: float | None = None
    tunnel_end: str = "decap"
    has_busy_wakeup: bool = False

    def format_profile(self) -> str:
        """Return the text of a profile file with the costs that differ from the base."""
        times_ns: dict[str, dict[str, float]] = {}
        for name, factor in self.factors.items():
            for stage in RULES["factors"][name]["stages"]:
                for key in RULES["factors"][name]["keys"]:
                    if time_ns := self.get_base_ns(stage, key):
                        times_ns.setdefault(stage, {})[key] = factor * time_ns
        if self.has_busy_wakeup and "core.wake" in times_ns:
            times_ns["core.wake"]["shallow"] = times_ns["core.wake"]["fixed"]
        if self.tunnel_ns is not None:
            for tunnel in RULES["tunnels"]:
                stage = f"{tunnel}.{self.tunnel_end if self.tunnel_ns > 0 else 'encap'}"
                own = times_ns.setdefault(stage, {})
                usual_ns = own.get("per_packet", self.get_base_ns(stage, "per_packet"))
                own["per_packet"] = max(0.0, usual_ns + self.tunnel_ns)
        stages: dict[str, dict[str, Any]] = {}
        for stage, own in times_ns.items():
            stages[stage] = {key: float(f"{time_ns:.4g}") for key, time_ns in own.items()}
            stages[stage] |= {"unit": "ns", "source": "netsim calibrate"}
        document = {"base": self.base, "stages": stages}
        return yaml.safe_dump(document, sort_keys=False, default_flow_style=None, width=100)

    def get_base_ns(self, stage: str, key: str) -> float:
        """Return a time of the base profile, such as the "per_packet" of "nic.rx"."""
        name, per_ps = TIME_FIELD_BY_KEY[key]
        return float(getattr(load_profile(self.base).cost(stage), name) / per_ps / PS_PER_NS)


@dataclass(frozen=True, slots=True)
class CalibratedRow:
    """A measurement, and what the base profile and the fitted one predict, in its unit.

    `is_contradicted` says that the fitted profile does not reproduce it.
    """

    measurement: Measurement
    use: Use
    before: float
    after: float
    is_contradicted: bool = False


@dataclass(frozen=True, slots=True)
class HostCalibration(HostCosts):
    """The fitted costs, with each measurement and its prediction.

    Attributes:
        rows: The measurements.
        link_bps: The rate of the link, if it limited the hosts. The predictions use it.
    """

    rows: Sequence[CalibratedRow] = ()
    link_bps: int | None = None

    @property
    def is_usable(self) -> bool:
        """Whether the measurements show a cost, and the profile contradicts none of them."""
        has_costs = bool(self.factors) or self.tunnel_ns is not None
        return has_costs and not any(row.is_contradicted for row in self.rows)


def calibrate(measurements: Sequence[Measurement], base: str = "stock") -> HostCalibration:
    """Fit each cost for which there are usable measurements to their median."""
    uses: dict[Measurement, Use] = {each: _classify(each, measurements) for each in measurements}
    link_bps = _infer_link_bps(uses)
    has_busy_wakeup = any(each.tool == "sockperf" and uses[each] == "compared" for each in uses)
    fitter = _Fitter(uses, link_bps, HostCosts(base, has_busy_wakeup=has_busy_wakeup))
    for _ in range(min(2, len(uses))):  # Each cost has a small effect on the other figures.
        fitter.fit_factors()
        fitter.fit_tunnel()
    costs = fitter.costs
    after = {each: _predict(each, costs, link_bps) for each in uses}
    contradicted = _find_contradicted(uses, after)
    rows = [
        CalibratedRow(
            each, use, _predict(each, HostCosts(base), link_bps), after[each], each in contradicted
        )
        for each, use in uses.items()
    ]
    return HostCalibration(**asdict(costs), rows=rows, link_bps=link_bps)


def _classify(measurement: Measurement, measurements: Sequence[Measurement]) -> Use:
    if measurement.tool == "mpstat":
        return "compared"
    if measurement.option:
        return "option"
    if measurement.busy_fraction is None:
        return "distant" if measurement.value * PS_PER_S > RULES["max_host_rtt_ps"] else "compared"
    if not measurement.is_one_free_flow:
        return "not_one_flow"
    if _is_cpu_bound(measurement):
        return "compared"
    # iperf3 counts only its own CPU time, and not that of the kernel on another CPU. So an overlay
    # is limited by its link only if the hosts are no faster.
    hosts = _select_host_throughputs(measurements)
    if measurement.network == "host" or not hosts:
        return "link_limited"
    fastest = max(hosts, key=_compute_wire_bps)
    is_slower = _compute_wire_bps(measurement) < RULES["full_link"] * _compute_wire_bps(fastest)
    is_free = fastest.is_one_free_flow and _is_cpu_bound(fastest)
    return "compared" if is_slower or is_free else "link_limited"


def _select_host_throughputs(measurements: Iterable[Measurement]) -> list[Measurement]:
    return [x for x in measurements if x.tool == "iperf3" and x.network == "host" and not x.option]


def _is_cpu_bound(measurement: Measurement) -> bool:
    return bool((measurement.busy_fraction or 0) >= RULES["min_busy_fraction"])


def _get_mtu_bytes(measurement: Measurement) -> int:
    """Return the MTU of the link that a measurement's segments need."""
    packet_bytes = measurement.mss_bytes + _count_header_bytes(measurement)
    return min(MAX_MTU_BYTES, max(STANDARD_MTU_BYTES, packet_bytes))


def _count_header_bytes(measurement: Measurement) -> int:
    is_tunneled = measurement.network == "overlay"
    return TCP_IP_HEADER_BYTES + (VxlanTunnel.header_bytes if is_tunneled else 0)


def _compute_wire_bps(measurement: Measurement) -> float:
    """Return the rate that a throughput takes on the link, with all headers."""
    mtu_bytes = _get_mtu_bytes(measurement)
    payload_bytes = mtu_bytes - _count_header_bytes(measurement)
    return measurement.value * (mtu_bytes + FRAME_OVERHEAD_BYTES) / payload_bytes


def _infer_link_bps(uses: Mapping[Measurement, Use]) -> int | None:
    if "link_limited" not in uses.values():
        return None
    return round(max(_compute_wire_bps(each) for each in uses if each.tool == "iperf3"))


def _find_contradicted(
    uses: Mapping[Measurement, Use], predicted: Mapping[Measurement, float]
) -> set[Measurement]:
    """Return the measurements of each kind whose median the profile misses."""
    contradicted = {each for each, use in uses.items() if use == "out_of_range"}
    judged = [each for each, use in uses.items() if use in ("fitted", "link_limited")]
    for own in group_by_key(((each.tool, each.network), each) for each in judged).values():
        ratio = median(predicted[each] / each.value for each in own)
        is_bound = all(uses[each] == "link_limited" for each in own)
        if ratio < 1 - RULES["tolerance"] or (ratio > 1 + RULES["tolerance"] and not is_bound):
            contradicted.update(own)
    return contradicted


@dataclass(slots=True)
class _Fitter:
    """Improves `costs`, and records in `uses` what became of each measurement."""

    uses: dict[Measurement, Use]
    link_bps: int | None
    costs: HostCosts

    def fit_factors(self) -> None:
        for name in RULES["factors"]:
            evidence = self._select_evidence(name)
            if evidence:
                self._fit(evidence, partial(_scale, self.costs, name), _LOG_FACTOR_BOUNDS)
        if not self._select_evidence("data"):
            self._satisfy_bounds()

    def _satisfy_bounds(self) -> None:
        """Lower the cost of data if the CPUs could not carry what was measured."""
        has_host = bool(_select_host_throughputs(self.uses))
        network = "host" if has_host else "overlay"
        uses: Sequence[Use] = (
            ["link_limited"] if has_host else ["link_limited", "compared", "fitted"]
        )
        bounds = self._select("iperf3", network, uses)
        if not bounds:
            return
        fastest = max(bounds, key=lambda each: each.value)
        if _predict(fastest, self.costs, None) < RULES["full_link"] * fastest.value:
            scale = partial(_scale, self.costs, "data")
            self.costs = _solve([fastest], scale, _LOG_FACTOR_BOUNDS, None)

    def fit_tunnel(self) -> None:
        """Fit the tunnel's cost for each packet to the throughput of the overlay."""
        evidence = self._select("iperf3", "overlay")
        bounds = self._select("iperf3", "overlay", ["link_limited"])
        has_host = bool(_select_host_throughputs(self.uses))
        if not (evidence or (bounds and has_host)):
            return
        is_sender = all(each.is_sender_busier and _is_cpu_bound(each) for each in evidence)
        costs = replace(self.costs, tunnel_end="encap" if is_sender else "decap", tunnel_ns=0.0)
        usual_ns = costs.get_base_ns("vxlan.encap", "per_packet") * costs.factors.get("data", 1)

        def add(log_ratio: float) -> HostCosts:
            # Starting from a tunnel that costs nothing, small and large times are equally precise.
            return replace(costs, tunnel_ns=round(usual_ns * (math.expm1(log_ratio) - 1), 1))

        if evidence:
            highest = math.log(RULES["max_tunnel_ps"] / PS_PER_NS / usual_ns)
            self._fit(evidence, add, (0.0, highest))
            if self.uses[evidence[0]] == "out_of_range":
                self._share_error(evidence, add(0.0))
        else:
            fastest = max(bounds, key=lambda each: each.value)
            is_enough = _predict(fastest, costs, None) >= fastest.value
            self.costs = costs if is_enough else _solve([fastest], add, (0, math.log(2)), None)

    def _share_error(self, overlay: Sequence[Measurement], free_tunnel: HostCosts) -> None:
        """Make data cheaper for both paths, if even a free tunnel leaves the overlay too slow."""
        host = self._select_evidence("data")
        if not host:
            return
        scale = partial(_scale, free_tunnel, "data")
        costs = _solve([host[0], overlay[0]], scale, _LOG_FACTOR_BOUNDS, self.link_bps)
        errors = (_compute_log_error(each, costs, self.link_bps) for each in (host, overlay))
        if all(abs(math.expm1(error)) <= RULES["tolerance"] for error in errors):
            self.costs = costs
            self.uses.update((each, "fitted") for each in overlay)

    def _fit(
        self,
        evidence: Sequence[Measurement],
        build: Callable[[float], HostCosts],
        bounds: tuple[float, float],
    ) -> None:
        costs = _solve(evidence, build, bounds, self.link_bps)
        error = _compute_log_error(evidence, costs, self.link_bps)
        is_close = abs(math.expm1(error)) <= RULES["tolerance"]
        self.uses.update((each, "fitted" if is_close else "out_of_range") for each in evidence)
        if is_close:
            self.costs = costs

    def _select(
        self, tool: str, network: str, uses: Sequence[Use] = ("compared", "fitted", "out_of_range")
    ) -> list[Measurement]:
        usable = (each for each, use in self.uses.items() if use in uses)
        return [each for each in usable if (each.tool, each.network) == (tool, network)]

    def _select_evidence(self, name: str) -> list[Measurement]:
        """Return the best measurements of a factor. Unlike sockperf, ping wakes no server."""
        if name == "data":
            return self._select("iperf3", "host")
        host = self._select("sockperf", "host") or self._select("ping", "host")
        overlay = self._select("sockperf", "overlay") or self._select("ping", "overlay")
        if name == "idle":
            return host or overlay
        # An overlay's own share is known only as the difference from the hosts' round trip.
        round_trips = overlay if host and "idle" in self.costs.factors else []
        return self._select("mpstat", "host") or round_trips


def _scale(costs: HostCosts, name: str, log_factor: float) -> HostCosts:
    return replace(costs, factors={**costs.factors, name: round(math.exp(log_factor), 3)})


def _compute_log_error(
    evidence: Sequence[Measurement], costs: HostCosts, link_bps: int | None
) -> float:
    ratios = (_predict(each, costs, link_bps) / _get_target(each) for each in evidence)
    return median(map(math.log, ratios))


def _get_target(measurement: Measurement) -> float:
    """Return the figure to reproduce. Any higher cost also fills a CPU, so the lowest is fitted."""
    if measurement.tool == "mpstat":
        return min(measurement.value, SATURATED_UTILIZATION)
    return measurement.value


def _solve(
    evidence: Sequence[Measurement],
    build: Callable[[float], HostCosts],
    bounds: tuple[float, float],
    link_bps: int | None,
) -> HostCosts:
    """Return the costs that `build` makes of a value within bounds, closest to the measurements."""

    @cache
    def compute_error(value: float) -> float:
        return _compute_log_error(evidence, build(value), link_bps)

    if compute_error(bounds[0]) * compute_error(bounds[1]) > 0:
        return build(min(bounds, key=lambda each: abs(compute_error(each))))
    return build(brentq(compute_error, *bounds, xtol=0.005))


def _predict(measurement: Measurement, costs: HostCosts, link_bps: int | None) -> float:
    """Predict a measurement from the same profile file that the user would get."""
    if measurement.tool == "mpstat":
        return _predict_softirq(measurement.file, costs)
    mtu_bytes = _get_mtu_bytes(measurement)
    is_bulk = measurement.tool == "iperf3"
    duration_s = max(MIN_BULK_DURATION_S, MIN_BULK_BITS / measurement.value if is_bulk else 0)
    duration_ms = round(1000 * min(duration_s, 60))
    period = f"duration: {duration_ms}ms\nwarmup: {duration_ms // 2}ms\n"
    with _write_profile(costs) as profile:
        overrides = {
            "nodes.n.profile": profile,
            "nodes.n.nic": {"rate": f"{link_bps or UNLIMITED_LINK_BPS}bit", "mtu": mtu_bytes},
            "networks.overlay.mtu": mtu_bytes - VxlanTunnel.header_bytes,
            **{f"containers.{name}.networks": [measurement.network] for name in "ab"},
        }
        if not is_bulk:
            overrides["load.flow"] = PING_PONG
        scenario = loads(SCENARIO + period, overrides=overrides)
        model = build_model(scenario)
    if measurement.tool == "ping":  # Its pauses leave the CPUs idle, unlike those of sockperf.
        return float(trace(model, "a", "b", PING_BYTES)["total_ns"]) * 1e-9
    evidence = _simulate(Experiment(scenario), model, BULK_RUNS)
    if not is_bulk:
        return evidence.workloads["flow"].latency_s["p50"].value or math.inf
    runs = (each.workloads["flow"] for each in evidence.records)
    goodput_bytes = max(1, median(run.goodput_bytes_in_period for run in runs))
    return goodput_bytes * 8 * PS_PER_S / scenario.duration


def _predict_softirq(file: str, costs: HostCosts) -> float:
    """Return the utilization of the busiest receive queue under the load of a scenario file."""
    with _write_profile(costs) as profile:
        paths = (format_key_path(("nodes", group, "profile")) for group in load(file).nodes)
        scenario = load(file, dict.fromkeys(paths, profile))
        rates = {name: each.rate.peak_per_s for name, each in scenario.load.items() if each.rate}
        duration_ps = min(scenario.duration, choose_duration_ps(scenario, rates))
        period = RunPeriod(max(duration_ps, estimate_settling_ps(scenario)), duration_ps)
        experiment = Experiment(scenario, event="none", thresholds=(), period=period)
        evidence = _simulate(experiment, build_model(scenario), runs=1)
    resources = ResourceStatistics(evidence.records, brief=True)
    return max(1e-9, resources.measure_busiest(resources.list_by_kind("nic_rx")).mean)


@contextmanager
def _write_profile(costs: HostCosts) -> Iterator[str]:
    with TemporaryDirectory() as folder:
        profile = Path(folder, "profile.yaml")
        profile.write_text(costs.format_profile(), encoding="utf-8")
        yield str(profile)


def _simulate(experiment: Experiment, model: Model, runs: int) -> Evidence:
    with open_runner(Execution(jobs=1), 1, "fast") as runner:
        runner.models.add(model)  # Its profile file may be gone by now.
        return runner.decide(experiment, StoppingRule.exactly(runs))
