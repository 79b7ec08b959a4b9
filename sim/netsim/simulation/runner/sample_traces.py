"""Repeats the first run of a simulation to record a sample of its requests in detail."""

from __future__ import annotations

from dataclasses import replace

from netsim.core.interrupt import catch_first_ctrl_c
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.attempt_trace import RequestTrace
from netsim.results.result import ResultData
from netsim.simulation.dataplane.measurement.request_tracer import RequestTracer
from netsim.simulation.run import SimulationRun

#: The expected number of requests in a sample.
SAMPLED_REQUEST_COUNT = 500


def sample_request_traces(model: Model, result: ResultData) -> list[RequestTrace]:
    """Return a random sample of the requests in the first run of a result.

    The run is simulated again with the same random numbers, so that ordinary runs need not record
    anything. Bulk transfers and datagrams are not sampled.

    Args:
        model: The model that `result` was simulated from.
        result: The result, which gives the seed and the number of requests.

    Raises:
        KeyboardInterrupt: Ctrl-C was pressed.
    """
    manifest = result.manifest
    load = model.scenario.load
    names = [name for name, spec in load.items() if not spec.bulk and not spec.datagram]
    sent = sum(result.workload_metrics[name].sent for name in names) / manifest.runs
    if not sent:
        return []
    if manifest.precision and manifest.precision.stopped_by == "decided":  # Maybe shorter runs.
        times_s = {"duration": result.setup.duration_s, "warmup": result.setup.warmup_s}
        times_ps = {key: round(time_s * PS_PER_S) for key, time_s in times_s.items()}
        model = replace(model, scenario=model.scenario.model_copy(update=times_ps))
    engine = "reference" if manifest.engine == "reference" else "fast"
    index = manifest.command.first_run - 1 if manifest.command else 0
    with catch_first_ctrl_c() as interrupt:
        run = SimulationRun(
            model, manifest.seed, index, engine=engine, progress=lambda _: interrupt.is_set()
        )
        assert run.data_plane is not None
        tracer = RequestTracer(run.data_plane.memory, min(1.0, SAMPLED_REQUEST_COUNT / sent))
        run.run()
    if tracer.error is not None or interrupt.is_set():
        raise tracer.error or KeyboardInterrupt
    return tracer.traces
