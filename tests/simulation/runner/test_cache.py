"""The cache of runs never changes a result, whatever state it is in."""

from __future__ import annotations

import ast
import errno
import shutil
import signal
from functools import partial
from importlib.metadata import EntryPoint
from pathlib import Path
from typing import Any
from unittest.mock import patch

import msgpack
import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.lookahead import Lookahead
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import loads
from netsim.core import build_id
from netsim.core.packing import pack, unpack
from netsim.network.drivers.overlay import OverlayDriver
from netsim.results.result import ResultData
from netsim.simulation.runner import fingerprint
from netsim.simulation.runner.cache import RunCache
from netsim.simulation.runner.executor import Executor, advance_calls
from netsim.testing.drivers import installed
from tests.analysis.failures.scenarios import SHOP

pytestmark = pytest.mark.usefixtures("run_cache")


def run(values: dict[str, str] | None = None, **options: Any) -> tuple[dict[str, Any], float]:
    """Return a result without its timing, and the share of its runs that were reused."""
    shares = [0.0]
    execution = netsim.Execution(on_reuse=lambda reused, total: shares.append(reused / total))
    data = netsim.run(loads(SHOP, overrides=values or {}), execution=execution, **options).to_dict()
    del data["manifest"]["wall_s"]
    return data, shares[-1]


@pytest.mark.full
def test_whole_answer_is_repeated_without_simulating() -> None:
    first = run(effort="quick")
    second = run(effort="quick")

    assert (first, second) == ((first[0], 0), (first[0], 1))


@pytest.mark.full
@pytest.mark.parametrize(
    ("values", "share"),
    [
        ({"thresholds": "[users.errors < 5%]"}, 1),
        ({"nodes.worker.price": "7 EUR/month"}, 1),
        ({"runs": "2"}, 0.5),
        ({"seed": "2"}, 0),
        ({"services.web.calls[0].timeout": "501ms"}, 0),
    ],
)
def test_key_has_what_affects_a_run(values: dict[str, str], share: float) -> None:
    run()

    assert run(values)[1] == share


@pytest.mark.full
@pytest.mark.parametrize(
    ("values", "text"),
    [
        ({"nodes.worker.profile": "input.yaml"}, "base: stock\nspeed: {}"),
        ({"load.users.rate": "input.csv"}, "time,rate\n0,10\n1,1{}\n"),
    ],
    ids=["profile", "series"],
)
def test_edited_file_is_simulated_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, values: dict[str, str], text: str
) -> None:
    monkeypatch.chdir(tmp_path)
    shares = []
    for number in (1, 2, 1):
        Path(*values.values()).write_text(text.format(number))
        shares.append(run(values)[1])

    assert shares == [0, 0, 1]


@pytest.mark.slow
def test_key_has_code_libraries_and_plugins(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    point = EntryPoint("mine", "my_plugin", "")
    compute = partial(fingerprint.hash_environment.__wrapped__, has_end_test=False)
    (tmp_path / "my_plugin.py").write_text("CELLS = 1")
    monkeypatch.syspath_prepend(tmp_path)
    hashes = {compute(), compute()}
    for name, value in {"hash_installation": "0", "version": "0", "entry_points": [point]}.items():
        monkeypatch.setattr(fingerprint, name, lambda *_, value=value, **__: value)
        hashes.add(compute())
    (tmp_path / "my_plugin.py").write_text("CELLS = 2")

    assert len(hashes | {compute()}) == 5


@pytest.mark.parametrize(
    ("file", "outdates_plain_run", "outdates_event_run"),
    [
        ("simulation/run.py", True, True),
        ("data/tcp.yaml", True, True),
        ("new_package/module.py", True, True),
        ("analysis/failures/cases.py", False, True),
        ("report/messages/run.yaml", False, False),
    ],
)
def test_edit_outdates_only_the_runs_that_can_depend_on_it(
    file: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    *,
    outdates_plain_run: bool,
    outdates_event_run: bool,
) -> None:
    def hash_with(text: str) -> list[str]:
        root = tmp_path / text
        (root / file).parent.mkdir(parents=True)
        (root / file).write_text(text)
        monkeypatch.setattr(fingerprint, "hash_installation", partial(build_id.hash_package, root))
        return [fingerprint.hash_environment.__wrapped__(has_end_test=x) for x in (False, True)]

    differs = [old != new for old, new in zip(hash_with("old"), hash_with("new"), strict=True)]

    assert differs == [outdates_plain_run, outdates_event_run]


@pytest.mark.slow
def test_code_in_a_key_imports_no_code_outside_it() -> None:
    """Imports inside functions count too."""
    root = Path(netsim.__file__).parent
    presenting, choosing = fingerprint.PRESENTING_PACKAGES, fingerprint.CHOOSING_PACKAGES
    # `api` hands results to `report`, but has no test that ends a run.
    for package in {x.name for x in root.iterdir() if x.is_dir()} - {*presenting, "api"}:
        outside = presenting if package in choosing else presenting + choosing
        starts = tuple(f"netsim.{name}" for name in outside)
        for file in (root / package).rglob("*.py"):
            source = file.read_text(encoding="utf-8")
            if not any(start in source for start in starts):
                continue
            nodes = ast.walk(ast.parse(source))
            imports = [ast.unparse(x) for x in nodes if isinstance(x, ast.Import | ast.ImportFrom)]
            assert [x for x in imports if x.split()[1].startswith(starts)] == [], file


@pytest.mark.slow
def test_driver_under_test_bypasses_the_cache() -> None:
    run()

    with installed(OverlayDriver()):
        assert run()[1] == 0


@pytest.mark.full
def test_run_that_two_searches_need_at_once_is_simulated_once() -> None:
    spy = patch.object(Runner, "_simulate", autospec=True, side_effect=Runner._simulate)
    with Executor(2, call_time_s=60) as executor, spy as simulate:
        runner = Runner(executor, cache=RunCache())
        first, second = runner.map(runner.decide, [Experiment(loads(SHOP))] * 2)

    assert simulate.call_count == 1
    assert first.checks == second.checks


@pytest.mark.full
def test_run_on_a_spare_worker_counts_only_if_it_is_needed(
    run_cache: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def finish_spare_runs(lookahead: Lookahead) -> None:
        while not all(call.is_done for call in lookahead._calls.values()):
            advance_calls(lookahead._calls.values())

    # Otherwise, the spare run is canceled whenever it is the slower one.
    monkeypatch.setattr(Lookahead, "cancel", finish_spare_runs)
    with Executor(2, call_time_s=60) as executor:
        runner = Runner(executor, cache=RunCache())
        evidence = runner.decide(Experiment(loads(SHOP)), StoppingRule(1, 4, trusts_one_pass=True))

    assert len(list(run_cache.glob("*/*"))) > 1
    assert (evidence.runs, runner.runs, runner.events) == (1, 1, evidence.records[0].events)


@pytest.mark.slow
def test_nearly_full_disk_is_left_to_the_report(
    run_cache: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    usage = shutil.disk_usage(".")._replace(free=10**7)
    monkeypatch.setattr("shutil.disk_usage", lambda _: usage)

    run()

    assert not list(run_cache.glob("*/*"))


@pytest.mark.full
def test_command_continues_after_ctrl_c() -> None:
    def interrupt(partial: ResultData) -> None:
        signal.raise_signal(signal.SIGINT)

    options = {"effort": "quick", "failure_matrix": False}
    first, _ = run(progress=netsim.ProgressCallbacks(on_partial_result=interrupt), **options)
    second, share = run(**options)

    assert [each["manifest"]["interrupted"] for each in (first, second)] == [True, False]
    assert first["thresholds"] == second["thresholds"]
    assert 0 < share < 1


@pytest.mark.slow
def test_damaged_entry_is_simulated_again(run_cache: Path) -> None:
    first = run()
    (file,) = run_cache.glob("*/*")
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 0xFF
    file.write_bytes(data)

    assert (run(), run()) == (first, (first[0], 1))


@pytest.mark.full
@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EROFS])
def test_failed_write_leaves_nothing(
    run_cache: Path, monkeypatch: pytest.MonkeyPatch, number: int
) -> None:
    def fail(*_: object) -> None:
        raise OSError(number, "cannot write")

    run_cache.mkdir()
    monkeypatch.setattr("os.replace", fail)

    assert run() == run()
    assert not list(run_cache.glob("*/*"))


@pytest.mark.slow
def test_oldest_runs_make_room(run_cache: Path) -> None:
    base = Experiment(loads(SHOP))
    Runner(cache=RunCache()).decide(base)
    (old,) = run_cache.glob("*/*")

    Runner(seed=2, cache=RunCache(max_bytes=old.stat().st_size * 3 // 2)).decide(base)

    assert len(list(run_cache.glob("*/*"))) == 1
    assert not old.exists()


@pytest.mark.parametrize(
    "name",
    [["builtins", "print"], ["netsim.core.packing", "pack"], ["netsim.core.packing", "Enum"]],
)
def test_only_data_classes_can_be_named(name: list[str]) -> None:
    with pytest.raises(TypeError, match="not a data class"):
        unpack(msgpack.packb(msgpack.ExtType(3, pack([*name, {}]))))
