"""Base classes of the typed results that `plan`, `sweep`, `compare` and the others return."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict


class AnalysisModel(BaseModel):
    """An immutable record whose fields are the keys of a JSON object."""

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True)


class ScenarioIdentity(AnalysisModel):
    """The name of a scenario and the SHA-256 hash of its content."""

    name: str
    sha256: str
