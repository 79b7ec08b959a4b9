"""The short simulations with which an import checks its draft against the recordings."""

from __future__ import annotations

from netsim.analysis.loading import loads
from netsim.analysis.run import run
from netsim.core.errors import NetsimError
from netsim.core.time_units import PS_PER_S
from netsim.importers.live.calibration import SimulatedLoad
from netsim.results.measured_load import get_client_network_time_s
from netsim.scenario.load_factor import compute_load_factor_for_rate, scale_scenario_load

#: Enough for 30 requests above the p99. Low rates get fewer, to bound the simulated time.
REQUESTS_PER_SIMULATION, MAX_DURATION_S = 3000, 3600.0


def simulate_draft(text: str, rps: float) -> SimulatedLoad | None:
    """Simulate the YAML text of an imported scenario at a total external rate in req/s.

    Returns None if the scenario cannot be simulated. `netsim run` then reports the reason.
    """
    try:
        scenario = loads(text)
        scenario = scale_scenario_load(scenario, compute_load_factor_for_rate(scenario, rps))
        duration_s = min(MAX_DURATION_S, max(1, round(REQUESTS_PER_SIMULATION / rps)))
        scenario = scenario.model_copy(update={"duration": round(duration_s * PS_PER_S)})
        result = run(scenario, runs=1, advice="none")
    except NetsimError:
        return None
    cpu_s = {
        name: (service.cpu.value or 0.0) / service.rps.value
        for name, service in result.services.items()
        if service.rps.value
    }
    name = next(name for name, load in scenario.load.items() if load.from_ == "outside")
    workload, network_s = result.workload_metrics[name], get_client_network_time_s(scenario, name)
    latency_s = {
        route: {key: (each.value or 0.0) - network_s for key, each in metrics.latency_s.items()}
        for route, metrics in {"": workload, **workload.routes}.items()
    }
    return SimulatedLoad(cpu_s, latency_s)
