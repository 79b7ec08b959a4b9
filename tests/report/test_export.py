"""Exports a run as traces and metrics, and reads them with independent parsers."""

from __future__ import annotations

import json
import shutil
import subprocess
from base64 import b64encode
from collections import Counter
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from google.protobuf.json_format import ParseDict
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from prometheus_client.openmetrics.parser import text_string_to_metric_families

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.cli.export import ExportFormat, write_exports
from netsim.network.build import build_model
from netsim.report.export.openmetrics import format_openmetrics
from netsim.report.export.otlp import format_otlp_lines
from netsim.simulation.dataplane.measurement.request_tracer import RequestTracer
from netsim.simulation.run import SimulationRun
from netsim.simulation.runner import sample_traces
from tests.cli.helpers import invoke
from tests.importers.traces.helpers import count_calls, import_files

SCENARIO = """
netsim: 1
name: shop
duration: 1s
runs: 1
nodes: {node: {count: 3, role: manager, cores: 2}}
networks: {back: {}}
queues: {mail: {at: broker}}
services:
  web:
    networks: [back]
    ports: ["80:80"]
    work: {cpu: 1ms}
    routes:
      /buy:
        calls:
          - {to: api/stock, count: 2, parallel: true}
          - {to: slow, timeout: 5ms, retries: 1, optional: true}
          - {publish: mail}
      /view: {calls: [{to: api/price, wait: false}]}
  api:
    networks: [back]
    replicas: 2
    work: {cpu: 1ms, io_wait: 3ms, workers: 1}
    routes: {/stock: {}, /price: {}}
  slow: {networks: [back], work: {io_wait: 20ms}}
  broker: {networks: [back]}
  mailer: {networks: [back], consume: mail, calls: [{to: api/price, client: grpc}]}
load:
  users: {from: outside, to: "web:80", rate: 30/s, connection: new}
"""


@pytest.fixture(scope="module")
def result() -> netsim.Result:
    return netsim.run(loads(SCENARIO), effort="verdict", engine="fast")


@pytest.fixture(scope="module")
def out(tmp_path_factory: pytest.TempPathFactory, result: netsim.Result) -> Path:
    folder = tmp_path_factory.mktemp("export")
    model = build_model(loads(SCENARIO))
    write_exports(list(ExportFormat), model, result, folder)
    return folder


def read_spans(out: Path) -> list[dict[str, Any]]:
    return [
        span
        for line in (out / "traces.jsonl").read_text().splitlines()
        for resource in json.loads(line)["resourceSpans"]
        for span in resource["scopeSpans"][0]["spans"]
    ]


def get_duration_ns(span: dict[str, Any]) -> int:
    return int(span["endTimeUnixNano"]) - int(span["startTimeUnixNano"])


@pytest.mark.slow
def test_traces_import_back_to_the_same_call_graph(out: Path) -> None:
    imported = import_files(out / "traces.jsonl")

    assert count_calls(imported) == {
        "web/buy": {"api/stock": 2, "slow/": 1, "mailer/process-mail": 1},
        "web/view": {"api/price": 1},
        "api/stock": {},
        "api/price": {},
        "slow/": {},
        "mailer/process-mail": {"api/price": 1},
    }
    web = loads(imported.to_yaml()[0]).services["web"]
    stock, slow, mail = web.routes["/buy"].calls or ()
    assert (stock.parallel, slow.optional, slow.timeout, mail.publish) == (True, True, 5e9, "mail")
    assert [call.wait for call in web.routes["/view"].calls or ()] == [False]
    assert imported.draft.queues == {"mail": {"at": "broker"}}


@pytest.mark.slow
def test_traces_have_the_latencies_of_the_reported_run(out: Path, result: netsim.Result) -> None:
    users = result.workload_metrics["users"]

    roots_ns = [get_duration_ns(span) for span in read_spans(out) if "parentSpanId" not in span]

    assert len(roots_ns) == users.sent
    assert sum(roots_ns) / len(roots_ns) / 1e9 == pytest.approx(users.latency_s["mean"].value, 1e-4)


@pytest.mark.slow
def test_layer_and_server_spans_add_up_to_each_successful_call(out: Path) -> None:
    spans = read_spans(out)
    children_ns: Counter[tuple[str, str]] = Counter()
    for span in spans:
        children_ns[span["traceId"], span.get("parentSpanId", "")] += get_duration_ns(span)

    calls = [span for span in spans if span["kind"] == 3 and "status" not in span]

    assert {span["name"] for span in spans} >= {
        "NIC",
        "VXLAN",
        "NAT",
        "IPVS",
        "Waiting for a worker",
    }
    assert [children_ns[span["traceId"], span["spanId"]] for span in calls] == pytest.approx(
        list(map(get_duration_ns, calls)), abs=2
    )


@pytest.mark.slow
def test_traces_follow_the_protobuf_schema_of_otlp(out: Path) -> None:
    document = json.loads((out / "traces.jsonl").read_text().splitlines()[0])
    for resource in document["resourceSpans"]:
        for span in resource["scopeSpans"][0]["spans"]:
            for key in span.keys() & {"traceId", "spanId", "parentSpanId"}:
                span[key] = b64encode(bytes.fromhex(span[key])).decode()  # OTLP JSON uses hex.

    span = ParseDict(document, TracesData()).resource_spans[0].scope_spans[0].spans[0]

    assert (len(span.trace_id), len(span.span_id)) == (16, 8)


@pytest.mark.slow
def test_metrics_merge_the_slices_of_one_second(out: Path, result: netsim.Result) -> None:
    families = text_string_to_metric_families((out / "metrics.txt").read_text())
    samples = {each.name.removeprefix("netsim_"): each.samples for each in families}

    (started,) = samples["started_requests_per_second"]
    (p99,) = samples["latency_p99_seconds"]

    assert len(result.series) > 1
    assert started.value == pytest.approx(result.workload_metrics["users"].sent)
    assert p99.value == max(row.p99_s or 0 for row in result.series)


@pytest.mark.slow
@pytest.mark.parametrize("step_s", [0.25, 1, 2])
def test_metrics_have_one_sample_per_whole_second(result: netsim.Result, step_s: float) -> None:
    row = result.series[0]
    series = [row._replace(t_s=i * step_s, failed_per_s=int(i * step_s)) for i in range(8)]

    text = format_openmetrics(SimpleNamespace(series=series, scenario=result.scenario), 100)  # type: ignore[arg-type]

    samples = [line.split()[1:] for line in text.splitlines() if line.startswith("netsim_failed")]
    seconds = sorted({int(each.t_s) for each in series})
    assert samples == [[f"{t_s}.0", str(100 + t_s)] for t_s in seconds]


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("promtool") is None, reason="needs promtool")
def test_promtool_accepts_and_stores_every_sample(out: Path) -> None:
    lines = (out / "metrics.txt").read_text().splitlines()
    create = ["promtool", "tsdb", "create-blocks-from", "openmetrics", "metrics.txt", "blocks"]

    subprocess.run(
        ["promtool", "check", "metrics"], input="\n".join([*lines, ""]), text=True, check=True
    )
    table = subprocess.check_output(create, cwd=out, text=True).splitlines()

    stored = sum(int(row.split()[4]) for row in table[1:])
    assert stored == sum(not line.startswith("#") for line in lines)


@pytest.mark.slow
def test_shortened_run_ends_at_the_time_of_the_export(
    result: netsim.Result, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("netsim.cli.export.time", SimpleNamespace(time=lambda: 1000))
    longer = build_model(loads(SCENARIO.replace("duration: 1s", "duration: 60s")))

    write_exports([ExportFormat.OPENMETRICS], longer, result, tmp_path)

    families = text_string_to_metric_families((tmp_path / "metrics.txt").read_text())
    assert 999 <= max(float(x.timestamp) for each in families for x in each.samples) <= 1000


def test_export_requires_an_output_directory(tmp_path: Path) -> None:
    (tmp_path / "shop.yaml").write_text(SCENARIO)

    assert invoke(f"run {tmp_path}/shop.yaml --export otlp").exit_code == 2


@pytest.mark.full
def test_sampled_traces_import_back_to_the_full_rate(tmp_path: Path) -> None:
    scenario = loads(SCENARIO.replace("duration: 1s", "duration: 100s"))
    model = build_model(scenario)
    traces = sample_traces.sample_request_traces(model, netsim.run(model, effort="verdict"))
    (tmp_path / "traces.jsonl").write_text(format_otlp_lines(traces, "shop", 10**9))

    rate = import_files(tmp_path / "traces.jsonl").draft.external_rps

    assert len(traces) == pytest.approx(500, rel=0.15)  # Three standard deviations.
    assert rate == pytest.approx(30, rel=0.15)


@pytest.mark.slow
@pytest.mark.sample("fast")
@pytest.mark.parametrize("engine", ["fast", "reference"])
def test_tracing_through_a_crash_changes_no_request(engine: str) -> None:
    faults = "faults: [{at: 500ms, crash: node-2}]\n"
    model = build_model(loads(SCENARIO.replace("new}", "new, timeout: 200ms}") + faults))
    plain = SimulationRun(model, 1, 0, keep_requests=True).run().workloads["users"].log
    run = SimulationRun(model, 1, 0, engine=engine)
    assert run.data_plane is not None
    tracer = RequestTracer(run.data_plane.memory, 1.0)

    run.run()

    assert tracer.error is None
    ends_ps = sorted(trace.attempts[-1].end_ps or 0 for trace in tracer.traces)
    assert ends_ps == sorted(plain.finish_ps.tolist())
    assert '"code":2' in format_otlp_lines(tracer.traces, "shop", 10**9)
