"""One replication of a swarm under load. Its control plane runs before its data plane, so what the one feels
of the other is found in passes.

A control plane whose messages meet idle links goes first, and the data plane takes up its changes. If the
data never kept control messages waiting, nor full links, nor left image pulls less than they had, that is the
result. Else the control plane runs again with what was seen on the links, and so on until its changes are
those of the pass before. What happens before the first change that differs is final: a message feels what was
seen on the links before it left, and that follows from earlier changes. What requests take of the cores is
found in the same way (`netsim.simulation.controlplane.cpu_feedback`), as far as it matters. What rules of autoscaling decide is found in
the same way (`netsim.simulation.controlplane.managers.autoscale`), and who is killed for the memory that requests take (`netsim.simulation.controlplane.agents.memory`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import swarm_table
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.unsupported import iter_features_needing_static_tasks
from netsim.simulation.controlplane.cpu_feedback import MAX_USES, Observer, Use
from netsim.simulation.controlplane.gossip.traffic import at_rest
from netsim.simulation.controlplane.link_feedback import ControlLinks, Load, Recorder
from netsim.simulation.controlplane.managers.autoscale import Reaction, Watcher
from netsim.simulation.coupling.control_events import Managed, SameSwarm, managed
from netsim.simulation.dataplane.commands import NEVER_PS, Change
from netsim.simulation.dataplane.engine import DataPlane, Progress, drain, watch
from netsim.simulation.dataplane.setup.world import World

#: Passes after which the last one stands, with a warning: each makes at least one more change final.
MAX_PASSES = 12


def simulate(
    kind: Callable[[World, Progress], DataPlane],
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
    keep_requests: bool = False,
    same: SameSwarm | None = None,
) -> RunRecord:
    """Like `netsim.simulation.dataplane.engine.simulate`, on a data plane of the given kind (compiled or plain), with ``timeline`` and ``failovers``.
    ``same``: of scenarios that are simulated one after the other, if control planes see no difference between them.

    Stations of tasks that the scenario did not place (replacements) are simulated and not told: they are others
    in every replication.
    """
    return Passes(
        kind, model, seed, replication, _forward(watch(on_progress, stop)), keep_requests, same
    ).run()


class Passes:
    """The passes of one replication: ``reactions`` and ``load`` are what is known so far."""

    def __init__(
        self,
        kind: Callable[[World, Progress], DataPlane],
        model: Model,
        seed: int,
        replication: int,
        progress: Progress,
        keep_requests: bool,
        same: SameSwarm | None = None,
    ) -> None:
        self.kind = kind
        self.model = model
        self.scenario = model.scenario
        self.seed, self.replication = seed, replication
        self.progress, self.keep_requests, self.same = progress, keep_requests, same
        self.lines = ControlLinks(model)
        self.start_ps = -model.scenario.warmup_ps
        self.pulls = model.scenario.changes and _pulls(model.scenario)
        self.reactions: list[Reaction] = []
        self.load: Load | None = None
        self.use: Use | None = None
        self.uses, self.left = 0, MAX_PASSES
        self.warnings: list[str] = []

    def run(self) -> RunRecord:
        """Pass after pass, until the control plane does nothing else for what was seen, and nobody reacts to it any more."""
        control = self.managed() if self.scenario.changes else self._untouched()
        while True:
            plane, seen, cores, reaction = self.one_pass(control)
            before = control
            if not plane.stopped and self._felt(control, seen, cores):
                control = self.managed()
                if self._again(before, control, plane.now_ps):
                    continue
            if reaction is None:
                return self._told(control, before, plane)
            self.reactions.append(reaction)
            control = self.managed()

    def managed(self) -> Managed:
        """The control plane with what is known so far."""
        if self.same is not None and not self.reactions and self.load is None and self.use is None:
            return self.same.managed(self.model, self.seed, self.replication)
        return managed(self.model, self.seed, self.replication, self.reactions, self.load, self.use)

    def _untouched(self) -> Managed:
        """A swarm in which nothing happens."""
        rest = list(at_rest(self.model, self.lines, swarm_table(), self.start_ps))
        return Managed(self.model, [], rest, [], [], [], [], {})

    def one_pass(self, control: Managed) -> tuple[DataPlane, Load, Observer, Reaction | None]:
        """A data plane with these changes, at the end of the measured period or where somebody reacts to it in a new way."""
        world = World(self.scenario, control.model, self.seed, self.replication, self.keep_requests)
        for task in control.later:
            world.servers[task.name].listens, world.servers[task.name].awaited = False, True
        plane = self.kind(world, self.progress)
        recorder = Recorder(plane, self.lines, swarm_table(), self.pulls)
        cores, advance = Observer(self.model, self.start_ps), recorder.advance
        if (
            control.machines
        ):  # else nothing starts, stops or computes: nobody would ask what cores had left
            advance = partial(cores.advance, go=recorder.advance)
        plane.apply(control.changes)
        watcher = Watcher(control.model, control.processes, self.reactions)
        reaction = watcher.follow(plane, advance)
        return plane, recorder.load.over(), cores, reaction

    def _felt(self, control: Managed, seen: Load, cores: Observer) -> bool:
        """Whether the control plane would have done anything else with what was seen on links and cores; if
        so, that is known from now on. Each is kept as it was while it would change nothing, so that passes do
        not differ by noise."""
        pulls = control.pulls
        if self.load is None:
            waited = seen.heeded or (pulls is not None and pulls.squeezed(seen))
        else:
            waited = not self.load.same(seen) or (pulls is not None and bool(pulls.spans))
        late = self.uses < MAX_USES + len(self.reactions) and cores.delays(control.machines)
        if waited:
            self.load = seen
        if late:
            self.use, self.uses = cores.use(control.machines), self.uses + 1
        return waited or late

    def _again(self, before: Managed, control: Managed, until_ps: int) -> bool:
        """Whether the data plane has to run again, since the control plane now does something else up to then. Where
        it cannot, that is told."""
        since_ps = first_difference(before.changes, control.changes, self.start_ps, until_ps)
        if since_ps is None:
            return False
        unfit = (
            []
            if self.scenario.changes
            else [what for _, what, _ in iter_features_needing_static_tasks(self.scenario)]
        )
        self.left -= 1
        if unfit:
            self.warnings.append(
                "full links would let the managers or gossip hold nodes for dead that are not; what follows from that for "
                f"the load is not simulated, since the scenario has {unfit[0]}"
            )
        elif self.left <= 0:
            self.warnings.append(
                f"after {MAX_PASSES} passes the data's load and what the swarm does about it still change one another from "
                f"{since_ps / PS_PER_S:.3g} s on (replication {self.replication}): what is told of later is one of several possible courses"
            )
        return not unfit and self.left > 0

    def _told(self, control: Managed, base: Managed, plane: DataPlane) -> RunRecord:
        """The record of a data plane with the changes of ``base``, and what ``control`` tells of the control plane."""
        record = replace(control, later=base.later).told(drain(plane))
        return replace(
            record,
            warnings=[
                *record.warnings,
                *(message("verbatim.text", text=t) for t in [*self._late(), *self.warnings]),
            ],
        )

    def _late(self) -> Iterator[str]:
        """The longest wait of control messages, where that is longer than a probe waits for its answer."""
        if self.load is None or not self.load.heeded:
            return
        wait, where = self.load.worst(self.lines)
        wait_s = wait / PS_PER_S
        if wait >= swarm_table().probe_timeout_ps:
            yield (
                f"heartbeats and gossip wait behind data, at {where} for up to {f'{wait_s:.2g}' if wait_s < 100 else f'{wait_s:,.0f}'} s: "
                "gossip gives up a probe after "
                f"{swarm_table().probe_timeout_ps / PS_PER_S:g} s and a heartbeat after "
                f"{swarm_table().rpc_timeout_ps / PS_PER_S:g} s, so deaths are seen later and the living may be held for dead"
            )


def _pulls(scenario: Scenario) -> bool:
    """Whether anything is ever pulled."""
    updates = [
        words for operation in scenario.operations for words in (operation.update or {}).values()
    ]
    return bool(
        any(service.image.size for service in scenario.services.values())
        or any("image" in words for words in updates)
    )


def first_difference(
    one: Sequence[Change], other: Sequence[Change], start_ps: int, until_ps: int
) -> int | None:
    """The time (ps) of the first change before ``until_ps`` that is not in both; None if there is none. What stands at the
    start says only which tasks there will be."""
    a, b = (set(_effects(changes, until_ps)) for changes in (one, other))
    return min((at for at, _ in a ^ b if at > start_ps), default=None)


def _effects(changes: Sequence[Change], until_ps: int) -> Iterator[tuple[int, object]]:
    """What changes, when; of rows, at each node by itself."""
    for change in changes:
        what = (
            change.what,
            change.subject,
            change.value,
            change.link,
            change.groups,
            change.network,
        )
        if change.times_ps is None:
            if change.at_ps < until_ps:
                yield change.at_ps, what
            continue
        for node in np.flatnonzero(change.times_ps < min(until_ps, NEVER_PS)).tolist():
            yield int(change.times_ps[node]), (node, what)


def _forward(progress: Progress) -> Progress:
    """A clock that does not go back when a pass begins anew."""
    reached: list[int] = []

    def told(now_ps: int) -> bool:
        if reached and now_ps < reached[0]:
            now_ps = reached[0]
        reached[:] = [now_ps]
        return progress(now_ps)

    return told
