"""The base class and shared parts of the typed results of `check`, `plan`, `sweep` and others."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Self

from pydantic import BaseModel, ConfigDict, model_validator

from netsim.core.errors import EngineError
from netsim.scenario.problems import suggest_valid_names
from netsim.scenario.schema.root import Scenario


class AnalysisModel(BaseModel):
    """An immutable record whose fields are the keys of a JSON object."""

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True, defer_build=True)

    @model_validator(mode="before")
    @classmethod
    def _read_own_json(cls, data: Any) -> Any:
        """Leave out the keys of a stored document that are computed or fixed."""
        if not isinstance(data, dict):
            return data
        derived = ("schema", *cls.model_computed_fields)
        return {key: value for key, value in data.items() if key not in derived}

    @classmethod
    def wrap(cls, plain: AnalysisModel) -> Self:
        """Convert `plain` to an instance of this class, without validating its fields again.

        This class must be a subclass of the class of `plain`.
        """
        return cls.model_construct(**dict(plain))


def get_hostnames(scenario: Scenario) -> dict[str, str]:
    """Map node names such as `worker-1` to the hostnames that the scenario gives, if any."""
    return {
        f"{group}-{index + 1}": spec.hostname(group, index)
        for group, spec in scenario.nodes.items()
        if spec.hostnames
        for index in range(spec.count)
    }


def require_known_name(kind: str, name: str | None, valid_names: Collection[str]) -> None:
    """Raise `EngineError` if an option names a service, workload or group that does not exist."""
    if name is not None and name not in valid_names:
        hint = suggest_valid_names(name, valid_names, f"{kind}s")
        raise EngineError(f'the scenario has no {kind} "{name}"' + (f"; {hint}" if hint else ""))
