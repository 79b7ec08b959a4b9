"""Tests that events are generated from their handlers, and that mypy checks IDs and times."""

from __future__ import annotations

import inspect
import os
import pkgutil
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.core.jit import records
from netsim.network import devices
from netsim.network.devices.socket import Socket
from netsim.simulation.dataplane import handlers, tables
from netsim.simulation.dataplane.handlers import dispatch, engine
from netsim.simulation.dataplane.handlers.application import attempt
from netsim.simulation.dataplane.handlers.engine import registry
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from tools import event_types
from tools.minimal_scenario import MINIMAL_SCENARIO

TYPED_PROGRAM = """
from netsim.simulation.dataplane.handlers.application.attempt import get_connection_manager
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import ClientId

def handler(run: RunState, client_id: ClientId) -> None:
    client = run.clients[client_id]
    run.servers[client.server_id]
    run.clients[client.server_id]  # index
    get_connection_manager(run, client_id + 1)
    get_connection_manager(run, client.server_id)  # arg-type
    Event.stop_channel(client_id)
    Event.stop_channel(client.server_id)  # arg-type
    Event.release_worker(client.server_id)  # call-arg
    run.now_ps = run.now_ps + 2 * client.retry.backoff_ps
    run.now_ps = client.call.request_bytes  # assignment
"""
NEW_EVENT_PROGRAM = """
import sys
from netsim.simulation.dataplane.handlers.engine.registry import Event, event

@event()
def mark_time(run, factor: int, offset: int) -> None:
    run.settings.max_call_depth = factor * run.now_ps + offset

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane, create_interpreter
from netsim.simulation.dataplane.handlers.engine.primitives import schedule_event
from netsim.simulation.dataplane.setup.topology import Topology

scenario = loads(sys.argv[1])
topology = Topology(scenario, build_model(scenario), 1, 0)
plane = DataPlane(topology, None, create_interpreter("reference"))
plane.memory.call(schedule_event, 100, 2, 0, Event.mark_time(3, 7))
plane.advance(101)
print(plane.memory.run.settings.max_call_depth)
"""


@pytest.mark.full
def test_mypy_rejects_wrong_ids_and_times(tmp_path: Path) -> None:
    """Each line with a comment must give that error, and no other line may give one."""
    pytest.importorskip("mypy")
    (tmp_path / "program.py").write_text(TYPED_PROGRAM)
    sources = [module.__file__ for module in (records, handlers, engine, registry, attempt)]
    sources += [event_types.STUB_PATH, *tables.__path__]
    # mypy takes the other files of an installed package's directory for modules of the program.
    package = Path(netsim.__file__).parent
    shutil.copytree(package, tmp_path / "netsim", ignore=shutil.ignore_patterns("__pycache__"))
    sources = [Path(each).relative_to(package.parent) for each in sources]
    options = ["--follow-imports=skip", "--no-site-packages", f"--cache-dir={os.devnull}"]
    command = [sys.executable, "-m", "mypy", *options, *sources, "program.py"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    lines = enumerate(TYPED_PROGRAM.splitlines(), start=1)
    assert re.findall(r"(?m)^program.py:(\d+): error: .*\[(.*)\]$", output.stdout) == [
        (str(number), line.partition("# ")[2]) for number, line in lines if "#" in line
    ], output.stdout + output.stderr


@pytest.mark.full
def test_one_decorated_function_is_dispatched_at_its_time() -> None:
    command = [sys.executable, "-c", NEW_EVENT_PROGRAM, MINIMAL_SCENARIO]
    assert int(subprocess.check_output(command)) == 3 * 100 + 7


def test_stub_is_up_to_date() -> None:
    hint = "run python -m tools.record events"
    assert event_types.STUB_PATH.read_text() == event_types.format_stub(), hint


def test_dispatch_covers_events_of_all_modules() -> None:
    sources = "".join(path.read_text() for path in Path(handlers.__file__).parent.rglob("*.py"))
    numbers = {kind.opcode & registry.HANDLER_MASK for kind in dispatch.EVENT_KINDS}
    assert len(numbers - {registry.NO_OP}) == sources.count("\n@event(")


def test_first_parameter_decides_which_row_is_kept_alive() -> None:
    kinds = Event.send_syn, Event.resume_stream, Event.release_worker
    mask = registry.HOLDS_OWNER | registry.HOLDS_STREAM
    assert [kind.opcode & mask for kind in kinds] == [
        registry.HOLDS_OWNER,
        registry.HOLDS_STREAM,
        0,
    ]


@pytest.mark.parametrize(
    ("unit", "handler"),
    [
        (None, lambda run, a, b, c, d: None),
        ("udp", lambda run, a, b, c: None),
        (None, lambda run, a=1: None),
        (None, lambda run, *, a: None),
        (None, Event.send_syn.handler),
    ],
)
def test_unsuitable_handler_is_rejected(unit: str | None, handler: Any) -> None:
    with pytest.raises(TypeError):
        event(unit)(handler)


def test_each_device_names_existing_handlers() -> None:
    functions = {
        f"{path.stem}.{name}"
        for path in Path(handlers.__file__).parent.rglob("*.py")
        for name in re.findall(r"(?m)^def (\w+)", path.read_text())
    }
    bases = devices.Device, devices.Cpu, devices.Host, devices.Nic, devices.Switch, Socket
    for module in pkgutil.iter_modules(devices.__path__, f"{devices.__name__}."):
        for _, device in inspect.getmembers(sys.modules[module.name], inspect.isclass):
            if issubclass(device, bases):
                paragraph = device.__doc__.partition("dataplane.handlers`:")[2].split("\n\n")[0]
                names = re.findall(r"`(.*?)`", paragraph)
                assert names, device
                assert set(names) <= functions
