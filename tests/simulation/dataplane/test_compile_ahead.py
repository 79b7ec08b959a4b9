"""Compiling ahead: what is told, where nothing can be kept, and two processes on one empty folder."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from netsim.analysis.loading import loads
from netsim.core import process_pool as workers
from netsim.core.cache_dir import find_cache_problem, get_cache_dir
from netsim.core.jit import code_cache, compiled
from netsim.core.jit import llvm as machine
from netsim.network.linux.conntrack import table
from netsim.network.linux.ipvs import cache, dispatch, wrr
from netsim.simulation.dataplane.handlers import bulk, loop, udp
from netsim.simulation.dataplane.handlers import cpu as cores
from netsim.simulation.dataplane.handlers import lazy_units as units
from netsim.simulation.dataplane.handlers import link_faults as faults
from netsim.simulation.dataplane.handlers import primitives as memory
from netsim.simulation.runner.precompile import _create_compile_job, precompile_engine
from netsim.testing.minimal_scenario import MINIMAL_SCENARIO


def netsim(folder: Path, *words: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "netsim", *words],
        env={**os.environ, "NETSIM_CACHE_DIR": str(folder)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def is_part(function: Any, job: compiled.CompileJob) -> bool:
    """Whether a function is compiled with what the job compiles."""
    name = re.escape(f"{function.__module__}.{function.__name__}(")
    return re.search(rf'^define internal .* @"{name}', job.generate_ir(), re.MULTILINE) is not None


def test_what_an_entry_calls_is_compiled_with_it() -> None:
    ends, lblc = (
        _create_compile_job(cores.kill_threads),
        dispatch.get_compiled_scheduler_functions("lblc")["schedule"].job,
    )
    assert is_part(cores.remove_killed_thread, ends)
    assert is_part(memory.record_drop, ends)
    assert not is_part(loop.dispatch, ends)
    assert is_part(cache.get_or_create_cache_entry, lblc)  # by way of a module


OUT = 'from: outside, to: "s:80", users: 1, think_time: 1ms'


@pytest.mark.parametrize(
    ("unit", "function", "before", "after"),
    [
        (units.run_bulk_op, bulk.receive_bulk_skb, "users: 1, think_time: 1ms", "bulk: 1MB"),
        (
            units.run_udp_op,
            udp.receive_datagram,
            OUT,
            "from: s, to: outside, rate: 1/s, datagram: 9B",
        ),
        (
            units.run_faulty_link,
            faults.transmit_with_faults,
            "load:",
            "faults: [{at: 1ms, crash: m-1}]\nload:",
        ),
        (
            dispatch.get_compiled_scheduler_functions("wrr")["schedule"],
            wrr.schedule,
            "work:",
            "ipvs: {scheduler: wrr}, work:",
        ),
    ],
)
def test_what_few_scenarios_need_is_compiled_for_them_alone(
    unit: compiled.LazyUnit, function: Any, before: str, after: str
) -> None:
    assert is_part(function, unit.job)
    assert not any(
        is_part(function, _create_compile_job(one))
        for one in (loop.advance, table._start_virtual_service)
    )
    assert units.list_needed_lazy_units(loads(MINIMAL_SCENARIO)) == []
    assert unit in units.list_needed_lazy_units(loads(MINIMAL_SCENARIO.replace(before, after)))
    assert unit in units.ALL_LAZY_UNITS


def test_nothing_is_kept_where_no_folder_can_be_made(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path / "file"))
    assert get_cache_dir("code") is None
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))
    assert get_cache_dir("code") == str(tmp_path / "netsim" / "code")


@pytest.mark.parametrize("folder", [".", "netsim", "netsim/code"])
def test_nothing_is_kept_where_others_could_put_code(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))
    found = get_cache_dir("code")
    assert found is not None
    (tmp_path / folder).chmod(0o777)
    assert get_cache_dir("code") is None
    assert str(tmp_path / folder) in find_cache_problem("code")
    (tmp_path / folder).chmod(
        0o1777
    )  # each may replace his own alone, as in /tmp: room enough for a folder of one's own
    assert (get_cache_dir("code") is None) == (folder != ".")


def test_the_same_sources_in_another_folder_find_what_is_compiled(tmp_path: Path) -> None:
    """What is compiled for sources goes by what they say, not by where they are."""
    package = Path(str(compiled.__file__)).parents[2]
    shutil.copytree(package, tmp_path / "netsim", ignore=shutil.ignore_patterns("__pycache__"))
    program = (
        "import netsim; from netsim.simulation.runner.precompile import precompile_engine\n"
        "precompile_engine(lambda *_: print('compiled'))\n"
        "print(netsim.__file__)"
    )
    precompile_engine()  # where other tests have not done it
    ended = subprocess.run(
        [sys.executable, "-c", program],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    )
    assert ended.stdout == f"{tmp_path / 'netsim' / '__init__.py'}\n"


def test_a_change_concerns_who_imports_it() -> None:
    """Formulas of the flow engine are no reason to compile the data plane anew."""
    import netsim.simulation.analytic.simulate  # noqa: F401

    needed = {loop.__name__}
    while (
        more := {name for module in needed for name in code_cache._scan_source(module)[1]} - needed
    ):
        needed |= more
    assert {
        "netsim.simulation.dataplane.handlers.opcodes",
        "netsim.simulation.dataplane.tables",
        "netsim.core.jit.records",
    } <= needed
    assert not [name for name in needed if name.startswith("netsim.simulation.analytic")]


@pytest.mark.slow
@pytest.mark.parametrize("writable", [True, False])
def test_two_processes_start_at_once_on_nothing(writable: bool, tmp_path: Path) -> None:
    """Where nothing can be kept they cannot meet: one is enough."""
    scenario, folder = tmp_path / "smallest.yaml", tmp_path / "cache"
    scenario.write_text(MINIMAL_SCENARIO.replace("10ms", "1s"))
    if not writable:
        folder.write_text("")
    both = [
        netsim(folder, "run", str(scenario), "--runs", "1", "--format", "json")
        for _ in range(1 + writable)
    ]
    told = [process.communicate() for process in both]
    assert {process.returncode for process in both} == {0}, told
    for _, errors in told:
        assert errors.count("Compiling the simulation engine") == 1
        assert errors.count("Set NETSIM_CACHE_DIR") == (not writable)
    assert re.sub(r'"wall_s".*', "", told[0][0]) == re.sub(r'"wall_s".*', "", told[-1][0])


@pytest.mark.skipif(workers.count_usable_cores() < 2, reason="one core compiles in its own process")
def test_helpers_make_the_same_code_and_end_with_who_asked() -> None:
    texts = [
        f"define i64 @entry(i64 %a) {{\n%b = mul i64 %a, {n}\nret i64 %b\n}}\n" for n in range(3, 8)
    ]
    found = dict(machine.compile_in_parallel(texts))
    assert [found[place] for place in range(5)] == [machine.compile_ir(text) for text in texts]
    with subprocess.Popen(
        [sys.executable, "-P", str(machine.__file__)], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as helper:
        assert helper.stdin is not None
        helper.stdin.write((1).to_bytes(8, "little"))
        helper.stdin.close()  # as if this process had died
        assert helper.wait(60) != 0
