"""The short simulations with which an import checks its draft against the recordings."""

from __future__ import annotations

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.inputs.loading import loads
from netsim.analysis.inputs.measured_fit import (
    choose_duration_ps,
    fit_to_measurements,
    remove_client_latency,
)
from netsim.analysis.run import run
from netsim.core.errors import NetsimError
from netsim.importers.live.work_fit import CalibrationRunResult
from netsim.scenario.load_factor import compute_load_factor_for_rate
from netsim.scenario.measurement_fit import MeasurementFit, has_measured_limits
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.root import Scenario


def choose_total_duration_ps(scenario: Scenario, rps: float) -> int:
    """Return how long to simulate a total request rate, in whole seconds."""
    rates = get_peak_rates(scenario)
    return choose_duration_ps(scenario, {max(rates, key=rates.__getitem__): rps})


def fit_imported_scenario(text: str) -> MeasurementFit:
    """Fit the assumed waits in the YAML text of an imported scenario to its measurements.

    The fit is empty if the scenario cannot be simulated. `netsim run` then reports the reason.
    """
    try:
        scenario = loads(text)
        if has_measured_limits(scenario):
            return fit_to_measurements(scenario, is_import=True)
    except NetsimError:
        pass
    return MeasurementFit()


def simulate_imported_scenario(text: str, rps: float) -> CalibrationRunResult | None:
    """Simulate the YAML text of an imported scenario at a total external rate in req/s.

    Returns None if the scenario cannot be simulated. `netsim run` then reports the reason.
    """
    try:
        scenario = remove_client_latency(loads(text))
        experiment = Experiment(scenario, load_factor=compute_load_factor_for_rate(scenario, rps))
        result = run(
            experiment.with_duration(choose_total_duration_ps(scenario, rps)).build(),
            runs=1,
            effort="verdict",
        )
    except NetsimError:
        return None
    cpu_s = {
        name: (service.cpu.value or 0.0) / service.rps.value
        for name, service in result.services.items()
        if service.rps.value
    }
    name = next(name for name, load in scenario.load.items() if load.from_ == "outside")
    workload = result.workload_metrics[name]
    latency_s = {
        route: {key: each.value or 0.0 for key, each in metrics.latency_s.items()}
        for route, metrics in {"": workload, **workload.routes}.items()
    }
    return CalibrationRunResult(cpu_s, latency_s)
