"""What becomes of the CPU counters that a daemon reports."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest
from docker.errors import APIError
from requests.exceptions import JSONDecodeError

from netsim.analysis.inputs.loading import loads
from netsim.importers.live import docker_client
from netsim.importers.live.api_models import ContainerStatsSample, RecordedContainer
from netsim.importers.stack.importer import import_stack
from netsim.importers.traces.work import set_measured_cpu_time
from tests.importers.stack.helpers import write_services


def test_repeated_reading_of_a_container_is_kept_once(monkeypatch: pytest.MonkeyPatch) -> None:
    container = RecordedContainer("1", "app.1", "app", "n1", [])
    readings = iter([ContainerStatsSample(time_s, 0, 0, 0, 0) for time_s in (1, 1, 2)])
    client = SimpleNamespace(stats=lambda *_, **__: next(readings))
    monkeypatch.setattr(docker_client, "parse_stats_response", lambda sample: sample)
    daemon = docker_client.DaemonConnection("host", client, containers=[container])

    for _ in range(3):
        docker_client._sample_container_stats(daemon)

    assert [each.time_s for each in container.samples] == [1, 2]


@pytest.mark.parametrize("error", [APIError("500"), JSONDecodeError("empty", "", 0)])
def test_container_without_statistics_does_not_end_the_sampling(error: Exception) -> None:
    containers = [RecordedContainer(key, key, "app", "n1", []) for key in ("gone", "running")]

    def stats(key: str, **_: object) -> dict:
        if key == "gone":
            raise error
        return {"read": "2027-01-01T00:00:00Z", "cpu_stats": {"cpu_usage": {"total_usage": 1}}}

    daemon = docker_client.DaemonConnection("host", SimpleNamespace(stats=stats))
    daemon.containers = containers
    docker_client._sample_container_stats(daemon)

    assert (daemon.error, [len(each.samples) for each in containers]) == ("", [0, 1])


def test_cpu_time_is_the_usage_divided_by_the_traced_rate(tmp_path: Path) -> None:
    imported = import_stack(write_services(tmp_path, "web: {image: a, ports: ['80:80']}"))
    imported.draft.remove_assumptions("services.web.work")

    set_measured_cpu_time(imported.draft, "web", cpus=0.6, rate=20)

    assert loads(imported.to_yaml()[0]).services["web"].work.cpu.mean == 30 * 10**9
