"""Queries Docker daemons for the swarm's state and samples container statistics, read-only."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from importlib.util import find_spec
from typing import Any

from netsim.core.formatting import format_count
from netsim.importers.live.api_models import (
    RecordedContainer,
    RecordedSwarm,
    add_running_tasks,
    build_swarm,
    parse_container_response,
    parse_stats_response,
)
from netsim.importers.live.errors import SwarmReadError

#: Heavily loaded nodes have been seen to take 50 s to respond.
DEFAULT_TIMEOUT_S = 60.0
#: Concurrent requests per daemon. Each statistics request takes one to two seconds.
MAX_CONCURRENT_REQUESTS = 8
_HOST_NETWORK = "host", {"external": True, "name": "host"}


@dataclass(slots=True)
class DaemonConnection:
    """A connection to one Docker daemon, with the data collected from that daemon.

    `error` is empty until a request to the daemon fails.
    """

    host: str
    client: Any = None
    name: str = ""
    kernel: str = ""
    is_manager: bool = False
    containers: list[RecordedContainer] = field(default_factory=list)
    error: str = ""

    @property
    def display_name(self) -> str:
        """The node's name and the daemon's address, for messages."""
        return f"{self.name} ({self.host})" if self.name else self.host


def record_swarm(
    hosts: Sequence[str],
    duration_s: float,
    interval_s: float = 0.0,
    timeout_s: float = DEFAULT_TIMEOUT_S,
    on_status: Callable[[str], None] = lambda _: None,
) -> RecordedSwarm:
    """Read the state of a swarm and sample the statistics of its containers.

    Args:
        hosts: Daemon addresses or Docker context names. If empty, the Docker CLI's default is used.
        duration_s: How long to sample.
        interval_s: The time between samples. With 0, only the start and the end are sampled.
        timeout_s: The timeout of each API request.
        on_status: Receives a progress message when the sampling starts.

    Raises:
        SwarmReadError: No manager with services responds.
    """

    def connect(engine: DaemonConnection) -> None:
        with _store_errors(engine):
            _connect_to_daemon(engine, timeout_s)

    default = os.environ.get("DOCKER_HOST") or os.environ.get("DOCKER_CONTEXT") or ""
    engines = [DaemonConnection(item) for item in hosts or [default]]
    with ThreadPoolExecutor(len(engines)) as pool:
        list(pool.map(connect, engines))
        swarm = _read_swarm_state(engines)
        daemon_count = format_count(sum(not item.error for item in engines), "Docker daemon")
        on_status(f"sampling {daemon_count} for {duration_s:g} s")
        count = max(1, int(duration_s / interval_s)) if interval_s else 1
        begun = time.monotonic()
        for k in range(count + 1):
            time.sleep(max(0.0, begun + k * duration_s / count - time.monotonic()))
            list(pool.map(_sample_container_stats, [item for item in engines if not item.error]))
            begun = time.monotonic() if k == 0 else begun  # The first responses can be slow.
    kernels = {item.name: item.kernel for item in engines}
    for node in swarm.nodes:
        node.kernel = kernels.get(node.hostname, "")
    for item in engines:
        swarm.containers += item.containers
        if item.error:
            samples = max((len(container.samples) for container in item.containers), default=0)
            when = f"after {samples} samples" if samples > 1 else "before CPU usage was measured"
            swarm.missing.append(f"{item.display_name} stopped responding {when}: {item.error}")
        if item.client is not None:
            item.client.close()
    if not swarm.missing and not any(len(container.samples) > 1 for container in swarm.containers):
        swarm.missing.append(f"No CPU usage was measured in {duration_s:g} s; increase --duration")
    swarm.containers.sort(key=lambda container: (container.service, container.name, container.id))
    return swarm


def _connect_to_daemon(engine: DaemonConnection, timeout_s: float) -> None:
    from docker import APIClient
    from docker.context import ContextAPI
    from docker.utils import kwargs_from_env

    settings: dict[str, Any]
    if "://" in engine.host:
        settings = kwargs_from_env({**os.environ, "DOCKER_HOST": engine.host})
        if not engine.host.startswith(("tcp://", "https://")):
            settings.pop("tls", None)
    else:
        context = ContextAPI.get_context(engine.host or None)
        if context is None:
            raise SwarmReadError(
                f"the Docker context {engine.host} does not exist: see `docker context ls`"
            )
        settings = {"base_url": context.Host, "tls": context.TLSConfig or False}
        engine.host = context.Host
    ssh = str(settings["base_url"]).startswith("ssh://")
    if ssh and find_spec("paramiko") is None:
        raise SwarmReadError(
            "connecting to Docker over SSH needs the ssh extra: pip install '.[ssh]'"
        )

    class Client(APIClient):  # type: ignore[misc]
        """A client that uses the daemon's CA even if REQUESTS_CA_BUNDLE is set."""

        trust_env = property(lambda self: not settings.get("tls"), lambda self, value: None)

    engine.client = Client(version="auto", timeout=timeout_s, use_ssh_client=ssh, **settings)
    about = engine.client.info()
    engine.name = about.get("Name", "")
    engine.kernel = about.get("KernelVersion", "")
    engine.is_manager = bool((about.get("Swarm") or {}).get("ControlAvailable"))
    containers = [
        parse_container_response(item, engine.name) for item in engine.client.containers()
    ]
    engine.containers = sorted(containers, key=lambda container: container.id)


def _read_swarm_state(engines: Sequence[DaemonConnection]) -> RecordedSwarm:
    """Query a swarm manager for the swarm's nodes, services and networks.

    The managers among `engines` are tried in order until one returns nodes and services. Raises
    `SwarmReadError` if none does.
    """
    for engine in engines:
        if engine.is_manager and not engine.error:
            with _store_errors(engine):
                client = engine.client
                nodes, networks, services = client.nodes(), client.networks(), client.services()
                # A service names the host network by an ID that the daemon does not list.
                swarm = build_swarm(nodes, services, networks, lambda _: _HOST_NETWORK)
                add_running_tasks(swarm, client.tasks(), services)
                if swarm.nodes and swarm.services:
                    return swarm
    reasons = "; ".join(
        f"{item.display_name}: {item.error or 'not a manager, or no services'}" for item in engines
    )
    raise SwarmReadError(f"cannot reach a swarm manager ({reasons}). Select one with --host")


def _sample_container_stats(engine: DaemonConnection) -> None:
    """Record the current CPU, memory and network counters of a Docker daemon's containers."""
    from docker.errors import APIError
    from requests.exceptions import JSONDecodeError

    def take_sample(container: RecordedContainer) -> None:
        if engine.error:
            return
        # These two errors mean that the container is stopping, or has stopped.
        with _store_errors(engine), suppress(APIError, JSONDecodeError):
            sample = parse_stats_response(engine.client.stats(container.id, stream=False))
            if sample and all(sample.time_s > last.time_s for last in container.samples[-1:]):
                container.samples.append(sample)

    with ThreadPoolExecutor(MAX_CONCURRENT_REQUESTS) as pool:
        list(pool.map(take_sample, engine.containers))


@contextmanager
def _store_errors(engine: DaemonConnection) -> Iterator[None]:
    """Store the error of a request that fails. Its daemon is then not queried again."""
    try:
        yield
    except SwarmReadError:
        raise
    except Exception as error:
        is_from_client = type(error).__module__.startswith(("docker.", "paramiko", "urllib3"))
        if not (is_from_client or isinstance(error, (OSError, ValueError, KeyError, TypeError))):
            raise
        engine.error = engine.error or describe_connection_error(error)


def describe_connection_error(error: BaseException) -> str:
    """Describe the root cause of a connection error in a few words.

    The HTTP and Docker libraries wrap the original exception in several others.
    """
    chain = list(_iter_exception_causes(error))
    for item in chain:
        if "Timeout" in type(item).__name__ or isinstance(item, TimeoutError):
            return "the request timed out"
        if isinstance(item, OSError) and item.strerror:
            return item.strerror.lower()
    for item in chain:
        status = getattr(getattr(item, "response", None), "status_code", None)
        if status is not None:
            return f"HTTP status {status}"
    if isinstance(chain[0], (KeyError, TypeError, ValueError)) and not isinstance(
        chain[0], OSError
    ):
        return "the response is not from a Docker daemon"
    return "the connection was closed"


def _iter_exception_causes(error: object, depth: int = 8) -> Iterator[BaseException]:
    if isinstance(error, BaseException) and depth >= 0:
        reason = getattr(error, "reason", None)
        for inner in (*error.args, reason, error.__cause__, error.__context__):
            yield from _iter_exception_causes(inner, depth - 1)
        yield error
