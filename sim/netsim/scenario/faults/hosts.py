"""Nodes without power or without their daemon."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pydantic import Field

from netsim.scenario.faults.base import Kind
from netsim.scenario.schema.types import Text

if TYPE_CHECKING:
    from netsim.scenario.faults.base import Steps
    from netsim.simulation.controlplane.faults.injection import Faults


class Crash(Kind):
    noun = "the crash of {}"

    crash: Text | None = Field(default=None, description="A node loses its power.")

    @property
    def away(self) -> str | None:
        return self.crash

    def strike(self, faults: Faults) -> Steps:
        def back(node: int) -> None:
            faults.env.process(faults.power.on(node))

        yield from faults.gone(self, faults.power.off, back)


class Reboot(Kind):
    noun = "the reboot of {}"

    reboot: Text | None = Field(
        default=None, description="A node restarts in good order: containers are stopped first."
    )

    def strike(self, faults: Faults) -> Steps:
        """It is back as soon as the machine has booted, or so much later."""
        nodes = faults.nodes(self)
        if nodes:
            faults.mark(self.told, nodes)
        for node in nodes:
            faults.env.process(faults.power.reboot(node, self.for_ or 0))
        yield faults.env.timeout(0)


class KillDaemon(Kind):
    noun = "the end of the engine on {}"

    kill_daemon: Text | None = Field(default=None, description="dockerd of a node ends.")

    @property
    def away(self) -> str | None:
        return self.kill_daemon

    def strike(self, faults: Faults) -> Steps:
        yield from faults.gone(self, faults.power.daemon_off, faults.power.daemon_on)
