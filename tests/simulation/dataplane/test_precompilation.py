"""Tests what is compiled together, where the code is cached, and concurrent compilation."""

from __future__ import annotations

import os
import pickle
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core import process_pool
from netsim.core.cache_dir import (
    explain_unusable_cache_dir,
    find_readable_cache_dir,
    get_or_create_cache_dir,
)
from netsim.core.jit import code_cache, compiled, llvm
from netsim.network.linux.conntrack import batches
from netsim.network.linux.ipvs import cache, dispatch, wrr
from netsim.simulation.dataplane.handlers import lazy_units, loop
from netsim.simulation.dataplane.handlers.application.workloads import bulk
from netsim.simulation.dataplane.handlers.cpu import scheduler, threads
from netsim.simulation.dataplane.handlers.devices import link_faults
from netsim.simulation.dataplane.handlers.dispatch import UNITS
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.transport import udp
from netsim.simulation.runner.precompile import _create_compile_job, precompile_engine
from tests.helpers import skip_on_windows
from tools.minimal_scenario import MINIMAL_SCENARIO


def start_netsim(cache_dir: Path, *args: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "netsim", *args],
        env={**os.environ, "NETSIM_CACHE_DIR": str(cache_dir)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def is_compiled_in(function: Any, job: compiled.CompileJob) -> bool:
    """Return whether the job's LLVM IR contains the function."""
    name = re.escape(f"{function.__module__}.{function.__name__}(")
    return re.search(rf'^define internal .* @"{name}', job.generate_ir(), re.MULTILINE) is not None


@pytest.mark.slow
def test_entry_point_is_compiled_with_its_callees_only() -> None:
    kill_job = _create_compile_job(threads.kill_threads)
    lblc_job = dispatch.get_compiled_scheduler_functions("lblc")["schedule"].job
    assert is_compiled_in(threads.remove_killed_thread_from_core, kill_job)
    assert is_compiled_in(primitives.count_drop_at_resource, kill_job)
    assert not is_compiled_in(scheduler.handle_running_thread_stop, kill_job)
    # It is called as a module attribute.
    assert is_compiled_in(cache.get_or_create_cache_entry, lblc_job)


EXTERNAL_WORKLOAD = 'from: outside, to: "s:80", users: 1, think_time: 1ms'


@pytest.mark.full
@pytest.mark.parametrize(
    ("unit", "function", "before", "after"),
    [
        (
            UNITS["bulk"],
            bulk.receive_bulk_skb,
            "users: 1, think_time: 1ms",
            "bulk: 1MB",
        ),
        (
            UNITS["udp"],
            udp.receive_datagram,
            EXTERNAL_WORKLOAD,
            "from: s, to: outside, rate: 1/s, datagram: 9B",
        ),
        (
            UNITS["link_faults"],
            link_faults.transmit_with_faults,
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
def test_optional_unit_is_compiled_only_for_scenarios_that_need_it(
    unit: compiled.LazilyCompiledFunction, function: Any, before: str, after: str
) -> None:
    assert is_compiled_in(function, unit.job)
    assert not any(
        is_compiled_in(function, _create_compile_job(entry))
        for entry in (loop.run_events_until, batches.start_virtual_service)
    )
    assert lazy_units.list_lazy_handlers_to_precompile(loads(MINIMAL_SCENARIO)) == [
        lazy_units.UNITS["failures"]
    ]
    assert unit in lazy_units.list_lazy_handlers_to_precompile(
        loads(MINIMAL_SCENARIO.replace(before, after))
    )
    assert unit in lazy_units.ALL_LAZILY_COMPILED_HANDLERS


def test_cache_is_disabled_if_directory_cannot_be_created(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path / "file"))
    assert get_or_create_cache_dir("code") is None
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))
    assert get_or_create_cache_dir("code") == str(tmp_path / "netsim" / "code")


def test_cache_that_is_not_writable_is_still_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))
    assert find_readable_cache_dir("code") is None
    filled = get_or_create_cache_dir("code")
    monkeypatch.setattr(os, "access", lambda *_: False)  # Permissions would not stop root.

    assert (get_or_create_cache_dir("code"), find_readable_cache_dir("code")) == (None, filled)


@pytest.mark.parametrize("folder", [".", "netsim", "netsim/code"])
@skip_on_windows("needs POSIX permissions")
def test_cache_is_disabled_if_other_users_can_write_to_it(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NETSIM_CACHE_DIR", str(tmp_path))
    cache_dir = get_or_create_cache_dir("code")
    assert cache_dir is not None
    (tmp_path / folder).chmod(0o777)
    assert get_or_create_cache_dir("code") is None
    assert find_readable_cache_dir("code") is None
    assert str(tmp_path / folder) in explain_unusable_cache_dir("code")
    # With the sticky bit, as on /tmp, other users cannot replace a directory inside this one.
    (tmp_path / folder).chmod(0o1777)
    assert (get_or_create_cache_dir("code") is None) == (folder != ".")


@pytest.mark.full
def test_copied_sources_reuse_cached_code(tmp_path: Path) -> None:
    """The cache key depends on the content of the sources and not on their location."""
    package = Path(str(compiled.__file__)).parents[2]
    shutil.copytree(package, tmp_path / "netsim", ignore=shutil.ignore_patterns("__pycache__"))
    program = (
        "import netsim; from netsim.simulation.runner.precompile import precompile_engine\n"
        "precompile_engine(lambda *_: print('compiled'))\n"
        "print(netsim.__file__)"
    )
    precompile_engine()  # where other tests have not done it
    process = subprocess.run(
        [sys.executable, "-c", program],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
    )  # Fill the cache if no other test has.
    assert process.stdout == f"{tmp_path / 'netsim' / '__init__.py'}\n"


def test_cache_key_covers_only_imported_modules() -> None:
    """A change to the flow engine must not recompile the data plane."""
    import netsim.simulation.flow.simulate  # noqa: F401

    needed = {loop.__name__}
    while (
        new_imports := {
            name
            for module in needed
            for name in code_cache._hash_source_and_list_imports(module)[1]
        }
        - needed
    ):
        needed |= new_imports
    assert {
        "netsim.simulation.dataplane.handlers.engine.opcodes",
        "netsim.simulation.dataplane.tables",
        "netsim.core.jit.records",
        "netsim.core.jit.llvm",
    } <= needed
    assert not [name for name in needed if name.startswith("netsim.simulation.flow")]


@pytest.mark.full
@pytest.mark.parametrize("is_writable", [True, False])
def test_first_runs_with_empty_cache_compile_at_most_once(
    tmp_path: Path, *, is_writable: bool
) -> None:
    """Two processes share a writable cache. One suffices for the case without a cache."""
    scenario = tmp_path / "smallest.yaml"
    folder = tmp_path / "cache"
    scenario.write_text(MINIMAL_SCENARIO.replace("10ms", "1s"))
    if not is_writable:
        folder.write_text("")
    processes = [
        start_netsim(folder, "run", str(scenario), "--runs", "1", "--format", "json")
        for _ in range(1 + is_writable)
    ]
    outputs = [process.communicate() for process in processes]
    assert {process.returncode for process in processes} == {0}, outputs
    # The slower process may find all that it needs in the cache.
    assert max(stderr.count("Compiling the simulation engine") for _, stderr in outputs) == 1
    for _, stderr in outputs:
        assert stderr.count("Set NETSIM_CACHE_DIR") == (not is_writable)
    assert re.sub(r'"wall_s".*', "", outputs[0][0]) == re.sub(r'"wall_s".*', "", outputs[-1][0])


@pytest.mark.slow
@pytest.mark.skipif(
    process_pool.count_usable_cores() < 2, reason="parallel compilation needs two cores"
)
def test_compile_workers_match_serial_output_and_exit_with_parent() -> None:
    ir_modules = [
        f"define i64 @entry(i64 %a) {{\n%b = mul i64 %a, {n}\nret i64 %b\n}}\n" for n in range(3, 8)
    ]
    with mock.patch.object(llvm, "compile_ir", side_effect=AssertionError("no helper started")):
        code_by_index = dict(llvm.compile_in_parallel(ir_modules))
    assert [code_by_index[index] for index in range(5)] == [
        llvm.compile_ir(text) for text in ir_modules
    ]
    command = [sys.executable, "-P", str(llvm.__file__)]
    work = pickle.dumps([(0, ir_modules[0])] * 10_000)
    # The input ends after the work, as it does when the parent process dies.
    worker = subprocess.run(command, input=work, capture_output=True, timeout=60)
    assert (worker.returncode, worker.stderr) == (1, b"")
