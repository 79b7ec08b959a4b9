"""JSON conversion for the results of `check`, `trace`, `plan`, `sweep` and `compare`."""

from __future__ import annotations

import json
from typing import Any

from netsim.analysis.result_base import AnalysisModel
from netsim.report.messages import render


class JsonDocument(AnalysisModel):
    """A result that can be converted to the JSON that `--format json` prints."""

    def to_dict(self) -> dict[str, Any]:
        """Return the result as plain data, in which every message includes its English text."""
        return self.model_dump(mode="json", by_alias=True, context=render)

    def to_json(self) -> str:
        """Return `to_dict` as indented JSON text."""
        return json.dumps(self.to_dict(), indent=1, ensure_ascii=False, allow_nan=False) + "\n"
