"""The environment behaves like SimPy's own, in seconds, on a clock of integer picoseconds."""

from __future__ import annotations

import math
import random
import traceback

import numpy as np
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


def act(env, rng, desk, store, processes):
    delay = rng.random()
    match rng.randrange(7):
        case 0:
            yield env.timeout(0)
        case 1:
            yield env.timeout(delay) | store.get()
        case 2:
            yield env.timeout(delay) & store.put(delay)
        case 3:
            with desk.request() as request:
                yield request
                yield env.timeout(delay)
        case 4:
            victim = rng.choice(processes)
            if victim.is_alive and victim is not env.active_process:
                victim.interrupt()
        case 5:
            yield env.process(wait_until(env, env.now + delay))
        case _:
            yield env.timeout(np.float32(delay).item())


def wait_until(env, due):
    while env.now < due:
        yield env.timeout(due - env.now)


def run_generated_program(env, seed):
    """Run random processes. Their delays are too irregular for rounding to reorder two events."""
    log = []
    desk = simpy.Resource(env, capacity=2)
    store = simpy.Store(env)
    processes = []

    def actor(number):
        rng = random.Random(f"{seed} {number}")
        for step in range(8):
            try:
                yield from act(env, rng, desk, store, processes)
                log.append(((number, step, "done"), env.now))
            except simpy.Interrupt:
                log.append(((number, step, "interrupted"), env.now))

    processes += [env.process(actor(number)) for number in range(5)]
    env.run(until=1 / 3)
    while env.peek() < 1:
        env.step()
    log.append(("stepped", env.now))
    env.run()
    return zip(*log, strict=True)


def test_generated_programs_give_the_same_events_as_in_simpy():
    for seed in range(30):
        events, times = run_generated_program(PicosecondEnvironment(), seed)
        expected_events, expected_times = run_generated_program(simpy.Environment(), seed)
        assert events == expected_events
        assert times == pytest.approx(expected_times, abs=40e-12)  # One for each of the 40 waits.


@pytest.mark.parametrize("due", [1 / 3, 2 / 3, 1797751856.12 - 1797751855.935, 86400 + 1 / 7])
def test_a_wait_reaches_its_time_and_can_be_repeated(due):
    env = PicosecondEnvironment(-(10**12))
    for _ in range(3):
        env.run(env.timeout(due - env.now))
        assert 0 <= env.now - due <= 1e-12 + math.ulp(due)
    with pytest.raises(ValueError, match="Negative"):
        env.timeout(-1e-9)


def test_narrow_numpy_delays_do_not_overflow():
    env = PicosecondEnvironment()
    env.run(env.timeout(np.int32(1)))
    env.run(until=np.int32(3))
    assert env.now == 3
