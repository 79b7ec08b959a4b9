"""Engines are asked what runs on them, and looked at several times. Only questions: nothing is changed on any of them."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from importlib.util import find_spec
from typing import Any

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

#: Very busy nodes were seen to take 50 s for an answer (s).
PATIENCE = 60.0
#: Questions to one engine at the same time (count): each about use takes it one to two seconds.
AT_ONCE = 8


@dataclass(slots=True)
class Engine:
    """One that is asked. ``lost``: why it gives no more answers."""

    host: str
    client: Any = None
    name: str = ""
    kernel: str = ""
    manager: bool = False
    containers: list[Container] = field(default_factory=list)
    lost: str = ""

    @property
    def called(self) -> str:
        """Its node's name, with the address by which it is asked."""
        return f"{self.name} ({self.host})" if self.name else self.host


def ask(
    hosts: Sequence[str],
    seconds: float,
    every: float = 0.0,
    patience: float = PATIENCE,
    tell: Callable[[str], None] = lambda _: None,
) -> Swarm:
    """What runs in a swarm, with looks at its containers over ``seconds``, two or one ``every`` so many seconds.

    ``hosts``: addresses or names of contexts; without any, what `docker` itself would ask. Raises `LiveError` if no manager answers.
    """
    engines = [Engine(one) for one in hosts or [_usual_host()]]
    with ThreadPoolExecutor(len(engines)) as pool:
        list(pool.map(lambda one: _guard(one, lambda: _connect(one, patience)), engines))
        swarm = _structure(engines)
        tell(f"looking at {_many(engines)} for {seconds:g} s")
        count = max(1, int(seconds / every)) if every else 1
        begun = time.monotonic()
        for k in range(count + 1):
            time.sleep(max(0.0, begun + k * seconds / count - time.monotonic()))
            list(pool.map(_look, [one for one in engines if not one.lost]))
            begun = time.monotonic() if k == 0 else begun  # the first answers may take a while
    kernels = {one.name: one.kernel for one in engines}
    for node in swarm.nodes:
        node.kernel = kernels.get(node.hostname, "")
    for one in engines:
        swarm.containers += one.containers
        if one.lost:
            looks = max((len(box.looks) for box in one.containers), default=0)
            had = (
                f"after {looks} looks, which are used" if looks > 1 else "before its use was known"
            )
            swarm.missing.append(f"no answer from {one.called} {had}: {one.lost}")
        if one.client is not None:
            one.client.close()
    if not swarm.missing and not any(len(box.looks) > 1 for box in swarm.containers):
        swarm.missing.append(f"no use was told within {seconds:g} s; look longer with --for")
    swarm.containers.sort(key=lambda box: (box.service, box.name, box.id))
    return swarm


def _usual_host() -> str:
    return os.environ.get("DOCKER_HOST") or os.environ.get("DOCKER_CONTEXT") or ""


def _many(engines: Sequence[Engine]) -> str:
    count = sum(not one.lost for one in engines)
    return f"{count} engine{'' if count == 1 else 's'}"


def _connect(engine: Engine, patience: float) -> None:
    try:
        from docker import APIClient
        from docker.context import ContextAPI
        from docker.utils import kwargs_from_env
    except ImportError:
        raise LiveError(
            "asking engines needs the package docker: pip install 'swarm-netsim[live]'"
        ) from None
    settings: dict[str, Any]
    if "://" in engine.host:
        settings = kwargs_from_env({**os.environ, "DOCKER_HOST": engine.host})
        if not engine.host.startswith(("tcp://", "https://")):
            settings.pop("tls", None)
    else:
        context = ContextAPI.get_context(engine.host or None)
        if context is None:
            raise LiveError(f"there is no context {engine.host}: docker context ls lists them")
        settings = {"base_url": context.Host, "tls": context.TLSConfig or False}
        engine.host = context.Host
    ssh = str(settings["base_url"]).startswith("ssh://")
    if ssh and find_spec("paramiko") is None:
        raise LiveError(
            "asking engines over ssh needs the package paramiko: pip install 'swarm-netsim[live]'"
        )

    class Client(APIClient):  # type: ignore[misc]
        """Trusts whom the engine's settings name: requests would put REQUESTS_CA_BUNDLE before them."""

        trust_env = property(lambda self: not settings.get("tls"), lambda self, value: None)

    engine.client = Client(version="auto", timeout=patience, use_ssh_client=ssh, **settings)
    about = engine.client.info()
    engine.name = about.get("Name", "")
    engine.kernel = about.get("KernelVersion", "")
    engine.manager = bool((about.get("Swarm") or {}).get("ControlAvailable"))
    boxes = [read_container(one, engine.name) for one in engine.client.containers()]
    engine.containers = sorted(boxes, key=lambda box: box.id)


def _structure(engines: Sequence[Engine]) -> Swarm:
    """Nodes, services and networks, from the first manager that tells all of them."""
    for engine in engines:
        if engine.manager and not engine.lost:
            swarm = Swarm()
            _guard(engine, lambda engine=engine, swarm=swarm: _ask_manager(engine.client, swarm))  # type: ignore[misc]
            if swarm.nodes and swarm.services:
                return swarm
    told = [f"{one.called}: {one.lost or 'is no manager of a swarm'}" for one in engines]
    raise LiveError(f"no manager with services answers; name one with --host. {'; '.join(told)}")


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
    swarm.running = read_running(client.tasks(), services)


def _look(engine: Engine) -> None:
    """One more look at each container of an engine; those that ended have no more."""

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
    """Ask; an engine that fails is not asked again."""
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
    """The cause in a few words: libraries wrap it several times."""
    chain = list(_causes(error))
    for one in chain:
        if "Timeout" in type(one).__name__ or isinstance(one, TimeoutError):
            return "it did not answer in time"
        if isinstance(one, OSError) and one.strerror:
            return one.strerror.lower()
    for one in chain:
        status = getattr(getattr(one, "response", None), "status_code", None)
        if status is not None:
            return f"it refused with HTTP status {status}"
    if isinstance(chain[0], (KeyError, TypeError, ValueError)) and not isinstance(
        chain[0], OSError
    ):
        return "its answer is none of a Docker Engine"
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
