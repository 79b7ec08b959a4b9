"""Helpers that many tests share: repository paths, and loading and simulating scenario text."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

import netsim
from netsim.analysis.inputs.loading import load
from netsim.core.portability import IS_WINDOWS
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario import Scenario
from netsim.simulation.run import SimulationRun, simulate

REPO_ROOT = Path(__file__).parents[1]
#: The directory from which netsim is imported, for the PYTHONPATH of subprocesses. An installed
#: package has cached bytecode, which the source tree may lack.
NETSIM_IMPORT_DIR = str(Path(netsim.__file__).parents[1])
SECOND_PS = 10**12

#: Profiles that the text passed to `load_scenario_text` can refer to, by file name.
PROFILE_YAML_BY_FILE = {
    # No stage uses CPU time.
    "zero.yaml": "name: free\nbase: zero\n",
    # A small conntrack table and only five ephemeral ports.
    "tight.yaml": (
        "name: tight\nbase: stock\nkernel: {version: 6.8, nf_conntrack_max: 20, "
        "ip_local_port_first: 40000, ip_local_port_last: 40004}\n"
    ),
    # An old kernel that drops IPVS entries at random.
    "old.yaml": (
        "name: old\nbase: stock\n"
        "kernel: {version: 5.4, conn_reuse_mode: 1, drop_entry: 3, nf_conntrack_max: 60}\n"
    ),
    # IPVS entries outlive their backends.
    "lasting.yaml": "name: lasting\nbase: stock\nkernel: {expire_nodest_conn: 0}\n",
    # A quarter of DNS queries are lost to the conntrack insertion race.
    "race.yaml": "name: race\nbase: stock\nkernel: {insert_race: 0.25}\n",
    # Interrupts and cache misses between cores are expensive.
    "cores.yaml": (
        "name: cores\nbase: tuned\nstages:\n"
        "  nic.rx: {per_packet: 230, poll: 900, cross: 0.9}\n"
        "  ip.recv: {fixed: 450, cross: 1.3}\n"
        "  tcp.recv: {fixed: 350, per_byte: 0.11, cross: 0.45, per_packet: 0}\n"
        "  tcp.send: {fixed: 850, per_byte: 0.06, held: 9000, per_packet: 0}\n"
    ),
    # A short receive backlog on each core.
    "short.yaml": (
        "name: short\nbase: tuned\nkernel: {netdev_max_backlog: 9}\nstages:\n"
        "  nic.rx: {per_packet: 230, poll: 900, cross: 0}\n"
    ),
    # A low limit for TCP small queues.
    "narrow.yaml": "name: narrow\nbase: stock\nkernel: {tcp_limit_output_bytes: 20000}\n",
}


def skip_on_windows(reason: str) -> pytest.MarkDecorator:
    """Mark a test that needs something which Windows does not have."""
    return pytest.mark.skipif(IS_WINDOWS, reason=reason)


def create_symlink(link: Path, target: Path | str) -> None:
    """Create a symbolic link. On Windows, skip the test if that is not possible."""
    with suppress(OSError) if IS_WINDOWS else nullcontext():
        link.symlink_to(Path(target))
    if not link.is_symlink():
        pytest.skip("needs the privilege to create symbolic links")


def split_command(command: str) -> list[str]:
    """Split a command line into arguments, and keep the backslashes of Windows paths."""
    lexer = shlex.shlex(command, posix=True)
    lexer.whitespace_split, lexer.commenters = True, ""
    if IS_WINDOWS:
        lexer.escape = ""
    return list(lexer)


def load_scenario_text(
    text: str, folder: Path, settings: Mapping[str, object] | None = None
) -> Scenario:
    """Write a scenario and the test profiles to a directory, and load the scenario.

    Args:
        text: The scenario's YAML. It can refer to the profiles in `PROFILE_YAML_BY_FILE`.
        folder: The directory that receives scenario.yaml and the profiles.
        settings: Overrides by dotted key, as for `--set`.
    """
    for file_name, profile_yaml in PROFILE_YAML_BY_FILE.items():
        (folder / file_name).write_text(profile_yaml)
    path = folder / "scenario.yaml"
    path.write_text(text)
    return load(path, settings)


def simulate_with_log(scenario: Scenario, replication: int = 0, seed: int = 1) -> RunRecord:
    """Simulate one run of the data plane and keep the log of every request."""
    return simulate_data_plane(
        scenario, build_model(scenario), seed, replication, keep_requests=True
    )


def simulate_data_plane(*args: Any, **options: Any) -> RunRecord:
    """Simulate a run in which the load has the links to itself, and unhealthy tasks stay."""
    with mock.patch.multiple(
        SimulationRun, _start_monitors=mock.DEFAULT, _on_unhealthy=mock.DEFAULT
    ):
        return simulate(*args, **options)
