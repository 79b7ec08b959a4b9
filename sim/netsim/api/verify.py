"""The result of the `netsim verify` command."""

from __future__ import annotations

import os

from netsim.analysis.verify import VerificationData
from netsim.api.json_document import JsonDocument
from netsim.core.output_files import write_text_files
from netsim.report.html.verify_page import render_verification
from netsim.results.io import REPORT_FILE


class Verification(VerificationData, JsonDocument):
    """The comparison of a scenario with a recording of the real swarm."""

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `verification.json` and `report.html` to a directory, and return their paths."""
        texts = {"verification.json": self.to_json(), REPORT_FILE: render_verification(self)}
        return write_text_files(directory, texts)
