"""Tests of the rule registry, the order of its results and its run time."""

import gc
import time
from collections.abc import Iterator

import pytest

from netsim.core.messages import message
from netsim.network.limits import Limit, base, check_limits
from netsim.network.model.entities import Model
from tests.network.limits.helpers import SHOP, model_of


def test_limits_are_sorted_from_worst_to_best() -> None:
    statuses = [limit.status for limit in check_limits(model_of(SHOP % 4))]

    assert list(dict.fromkeys(statuses)) == ["risk", "near", "ok"]
    assert statuses == sorted(statuses, key=["risk", "near", "ok"].index)


def test_limit_survives_a_json_round_trip() -> None:
    for limit in check_limits(model_of(SHOP % 4)):
        assert Limit.model_validate_json(limit.model_dump_json()) == limit


def test_decorated_function_becomes_a_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(base, "LIMIT_RULES", [])

    @base.limit_rule
    def check_custom(model: Model) -> Iterator[Limit]:
        yield base.make_limit("custom", "here", 3, 2, ("nodes",), message("limit.single_spine"))

    (limit,) = check_limits(model_of("nodes: {m: {role: manager}}\n"))

    assert (limit.id, limit.status, limit.line) == ("custom", "risk", 2)


def measure_check_cpu_s(task_count: int) -> float:
    """Return the CPU time to build and check 100 services on 20 networks."""
    text = f"nodes: {{m: {{role: manager, count: 3}}, w: {{count: {task_count // 50 - 3}}}}}\n"
    text += "networks:\n" + "".join(f"  n{i}: {{subnet: 10.{100 + i}.0.0/16}}\n" for i in range(20))
    text += "services:\n" + "".join(
        f"  s{i}: {{replicas: {task_count // 100}, networks: [n{i % 20}]}}\n" for i in range(100)
    )
    gc.disable()  # Garbage from earlier tests must not count.
    start_s = time.process_time()
    model = model_of(text)
    limits = check_limits(model)
    cpu_s = time.process_time() - start_s
    gc.enable()
    assert len(model.tasks) == task_count
    assert limits[0].status != "exceeded"
    return cpu_s


@pytest.mark.slow
def test_run_time_is_linear_in_the_number_of_tasks() -> None:
    small_s = min(measure_check_cpu_s(2_000) for _ in range(3))

    assert measure_check_cpu_s(20_000) < 25 * small_s
