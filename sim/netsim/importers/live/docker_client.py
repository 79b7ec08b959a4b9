"""Queries Docker daemons for the swarm's state and samples container statistics, read-only."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from importlib.util import find_spec
from typing import Any

from netsim.core.formatting import format_count
from netsim.importers.live.api_models import (
    Container,
    Swarm,
    read_container,
    read_look,
    read_namespaces,
    read_networks,
    read_nodes,
    read_running,
    read_services,
)
from netsim.importers.live.errors import LiveError

#: Heavily loaded nodes have been seen to take 50 s to respond.
PATIENCE = 60.0
#: Concurrent requests per daemon. Each statistics request takes one to two seconds.
AT_ONCE = 8


@dataclass(slots=True)
class Engine:
    """A connection to one Docker daemon. `error` is set once it stops responding."""

    host: str
    client: Any = None
    name: str = ""
    kernel: str = ""
    manager: bool = False
    containers: list[Container] = field(default_factory=list)
    lost: str = ""

    @property
    def called(self) -> str:
        """The node's name and the daemon's address, for messages."""
        return f"{self.name} ({self.host})" if self.name else self.host


def ask(
    hosts: Sequence[str],
    seconds: float,
    every: float = 0.0,
    patience: float = PATIENCE,
    tell: Callable[[str], None] = lambda _: None,
) -> Swarm:
    """Read the state of a swarm and sample the statistics of its containers.

    Args:
        hosts: Daemon addresses or Docker context names. If empty, the Docker CLI's default is used.
        duration_s: How long to sample.
        interval_s: The time between samples. With 0, only the start and the end are sampled.
        timeout_s: The timeout of each API request.
        on_status: Receives a progress message when the sampling starts.

    Raises:
        LiveError: No manager with services responds.
    """
    engines = [Engine(one) for one in hosts or [_usual_host()]]
    with ThreadPoolExecutor(len(engines)) as pool:
        list(pool.map(lambda one: _guard(one, lambda: _connect(one, patience)), engines))
        swarm = _structure(engines)
        daemon_count = format_count(sum(not one.lost for one in engines), "Docker daemon")
        tell(f"sampling {daemon_count} for {seconds:g} s")
        count = max(1, int(seconds / every)) if every else 1
        begun = time.monotonic()
        for k in range(count + 1):
            time.sleep(max(0.0, begun + k * seconds / count - time.monotonic()))
            list(pool.map(_look, [one for one in engines if not one.lost]))
            begun = time.monotonic() if k == 0 else begun  # The first responses can be slow.
    kernels = {one.name: one.kernel for one in engines}
    for node in swarm.nodes:
        node.kernel = kernels.get(node.hostname, "")
    for one in engines:
        swarm.containers += one.containers
        if one.lost:
            looks = max((len(box.looks) for box in one.containers), default=0)
            when = f"after {looks} samples" if looks > 1 else "before CPU usage was measured"
            swarm.missing.append(f"{one.called} stopped responding {when}: {one.lost}")
        if one.client is not None:
            one.client.close()
    if not swarm.missing and not any(len(box.looks) > 1 for box in swarm.containers):
        swarm.missing.append(f"No CPU usage was measured in {seconds:g} s; increase --duration")
    swarm.containers.sort(key=lambda box: (box.service, box.name, box.id))
    return swarm


def _usual_host() -> str:
    return os.environ.get("DOCKER_HOST") or os.environ.get("DOCKER_CONTEXT") or ""


def _connect(engine: Engine, patience: float) -> None:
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
            raise LiveError(
                f"the Docker context {engine.host} does not exist: see `docker context ls`"
            )
        settings = {"base_url": context.Host, "tls": context.TLSConfig or False}
        engine.host = context.Host
    ssh = str(settings["base_url"]).startswith("ssh://")
    if ssh and find_spec("paramiko") is None:
        raise LiveError("connecting to Docker over SSH needs the ssh extra: pip install '.[ssh]'")

    class Client(APIClient):  # type: ignore[misc]
        """A client that uses the daemon's CA even if REQUESTS_CA_BUNDLE is set."""

        trust_env = property(lambda self: not settings.get("tls"), lambda self, value: None)

    engine.client = Client(version="auto", timeout=patience, use_ssh_client=ssh, **settings)
    about = engine.client.info()
    engine.name = about.get("Name", "")
    engine.kernel = about.get("KernelVersion", "")
    engine.manager = bool((about.get("Swarm") or {}).get("ControlAvailable"))
    boxes = [read_container(one, engine.name) for one in engine.client.containers()]
    engine.containers = sorted(boxes, key=lambda box: box.id)


def _structure(engines: Sequence[Engine]) -> Swarm:
    """Read nodes, services and networks from the first manager that returns them."""
    for engine in engines:
        if engine.manager and not engine.lost:
            swarm = Swarm()
            _guard(engine, lambda engine=engine, swarm=swarm: _ask_manager(engine.client, swarm))  # type: ignore[misc]
            if swarm.nodes and swarm.services:
                return swarm
    reasons = "; ".join(
        f"{one.called}: {one.lost or 'not a manager, or no services'}" for one in engines
    )
    raise LiveError(f"cannot reach a swarm manager ({reasons}). Select one with --host")


def _ask_manager(client: Any, swarm: Swarm) -> None:
    nodes, networks, services = client.nodes(), client.networks(), client.services()
    swarm.nodes = read_nodes(nodes)
    known = read_networks(networks)
    swarm.services = read_services(services, known)
    used = {name for one in swarm.services.values() for name in one.get("networks", ())}
    swarm.networks = {
        name: words
        for name, words in sorted(known.values(), key=lambda pair: pair[0])
        if name in used
    }
    swarm.namespaces = read_namespaces(services)
    swarm.running_tasks = read_running(client.tasks(), services)


def _look(engine: Engine) -> None:
    """Take one more sample of each running container on a daemon."""

    def one(box: Container) -> None:
        from docker.errors import NotFound

        if engine.lost:
            return
        try:
            look = read_look(engine.client.stats(box.id, stream=False))
        except NotFound:
            return
        if look is not None and (not box.looks or look.at > box.looks[-1].at):
            box.looks.append(look)

    with ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(lambda box: _guard(engine, lambda: one(box)), engine.containers))


def _guard(engine: Engine, question: Callable[[], None]) -> None:
    """Run a request and record its failure, after which the daemon is not queried again."""
    from requests.exceptions import RequestException

    try:
        question()
    except LiveError:
        raise
    except (OSError, RequestException, ValueError, KeyError, TypeError) as error:
        engine.lost = engine.lost or _why(error)
    except Exception as error:
        if not type(error).__module__.startswith(("docker.", "paramiko", "urllib3")):
            raise
        engine.lost = engine.lost or _why(error)


def _why(error: BaseException) -> str:
    """Return the root cause of an error in a few words. Libraries wrap it several times."""
    chain = list(_causes(error))
    for one in chain:
        if "Timeout" in type(one).__name__ or isinstance(one, TimeoutError):
            return "the request timed out"
        if isinstance(one, OSError) and one.strerror:
            return one.strerror.lower()
    for one in chain:
        status = getattr(getattr(one, "response", None), "status_code", None)
        if status is not None:
            return f"HTTP status {status}"
    if isinstance(chain[0], (KeyError, TypeError, ValueError)) and not isinstance(
        chain[0], OSError
    ):
        return "the response is not from a Docker daemon"
    return "the connection was closed"


def _causes(error: BaseException, depth: int = 0) -> Iterable[BaseException]:
    if depth < 8:
        for inner in (
            *error.args,
            getattr(error, "reason", None),
            error.__cause__,
            error.__context__,
        ):
            if isinstance(inner, BaseException):
                yield from _causes(inner, depth + 1)
    yield error
