"""Findings: problems in a stack file that do not prevent the simulation."""

from __future__ import annotations

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, SerializationInfo, field_serializer

from netsim.core.messages import Message

Severity = Literal["error", "warning", "note"]

#: Code of a finding for which `docker stack deploy` rejects the file.
FINDING_REFUSED_BY_DOCKER = "REFUSED"
#: Code of the one finding that summarizes all `FINDING_REFUSED_BY_DOCKER` findings.
FINDING_WILL_NOT_DEPLOY = "WILL_NOT_DEPLOY"


class Finding(BaseModel):
    """A problem in a stack file, with its location and a suggested fix."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    code: str = Field(description="The kind of problem, such as LOCAL_DATA.")
    severity: Severity = Field(
        description="error: the stack does not deploy or start. warning: it can lose data or "
        "requests. note: anything else."
    )
    file: str = Field(description="The file that contains the problem.")
    line: int = Field(description="The line number, counted from 1, or 0 for the whole file.")
    detail: Message = Field(description="What is wrong.")
    fix: Message | None = Field(default=None, description="What to do about it.")
    text: str = Field(default="", description="The text of `detail`.")

    @field_serializer("text")
    def _render_text(self, text: str, info: SerializationInfo) -> str:
        return info.context(self.detail) if callable(info.context) else text
