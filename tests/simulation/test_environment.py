"""The environment behaves like SimPy's own, in seconds, on a clock of integer picoseconds."""

from __future__ import annotations

import math
import traceback

import pytest
import simpy

from netsim.simulation.environment import PicosecondEnvironment


def run_example_model(env):
    """Run a model that uses most of SimPy, with delays that floats represent exactly."""
    log = []
    desk = simpy.PreemptiveResource(env)
    store = simpy.Store(env, capacity=1)

    def customer(number):
        yield env.timeout(0.25 * number)
        with desk.request(priority=-(number % 3)) as request:
            if request not in (yield request | env.timeout(1.5)):
                log.append((env.now, number, "left"))
                return
            try:
                yield env.timeout(0.625)
            except simpy.Interrupt as interrupt:
                log.append((env.now, number, interrupt.cause.usage_since))
        yield store.put(number)

    def consumer():
        while True:
            log.append((env.now, (yield store.get()), (yield env.timeout(0.5, "value"))))

    env.process(consumer())
    customers = [env.process(customer(number)) for number in range(12)]
    env.timeout(math.inf)
    env.run(until=1.125)
    log.append((env.now, env.peek()))
    env.run(until=env.all_of(customers))
    return [*log, env.now]


def test_a_simpy_model_gives_the_same_results_as_in_simpy():
    assert run_example_model(PicosecondEnvironment()) == run_example_model(simpy.Environment())


def test_delays_add_up_without_rounding_errors():
    env = PicosecondEnvironment(-(10**12))
    for _ in range(13):
        env.run(env.timeout(0.1))
    assert (env.now, env.now_ps) == (0.3, 3 * 10**11)
    with pytest.raises(ValueError, match="greater"):
        env.run(until=0.3)


def test_the_exception_of_a_process_keeps_its_traceback():
    def broken(env):
        yield env.timeout(1)
        raise KeyError("mine")

    env = PicosecondEnvironment()
    env.process(broken(env))
    with pytest.raises(KeyError) as caught:
        env.run()
    assert traceback.extract_tb(caught.tb)[-1].name == "broken"


def test_a_process_can_run_ahead_to_the_next_event_and_stop_early():
    env = PicosecondEnvironment()
    seen = []

    def run_ahead():
        while True:
            next_event_ps = yield env.before_clock_advances()
            seen.append((env.now_ps, next_event_ps))
            if env.now_ps == 5:
                env.timeout_ps(1)

    env.process(run_ahead())
    env.timeout_ps(5), env.timeout_ps(5), env.timeout_ps(9)
    env.run()
    assert seen == [(0, 5), (5, 9), (6, 9)]
