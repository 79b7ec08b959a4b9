"""`netsim.load_result`: open the JSON that any command has written."""

from __future__ import annotations

import os
from pathlib import Path

from netsim.api.compare import Comparison
from netsim.api.compare_options import OptionComparison
from netsim.api.fix import Fix
from netsim.api.plan import Plan
from netsim.api.result import Result
from netsim.api.sweep import Sweep
from netsim.api.verify import Verification
from netsim.results import io

Answer = Sweep | Plan | Comparison | OptionComparison | Fix | Verification
#: The names that `--out` uses. Of several in one directory, the first is opened.
DOCUMENT_FILES = (
    io.RESULT_FILE,
    "sweep.json",
    "plan.json",
    "comparison.json",
    "fix.json",
    "verification.json",
)
#: A key that only one kind of document has. The output of `--format json` can have any name.
_TYPE_BY_KEY: dict[str, type[Answer]] = {
    "varied": Sweep,
    "question": Plan,
    "differences": Comparison,
    "options": OptionComparison,
    "goals": Fix,
    "against": Verification,
}


def list_documents(directory: Path) -> list[Path]:
    """Return the JSON files that commands have written to a directory."""
    return [directory / name for name in DOCUMENT_FILES if (directory / name).is_file()]


def load_result(path: str | os.PathLike[str]) -> Result | Answer:
    """Load what a command wrote with `--out` or `--format json`, or what a `save` method wrote.

    Args:
        path: The output directory, or a JSON file. In a directory with several, `result.json`
            comes first. The CSV tables next to it are read if they exist. Without them, the
            result has no time series and at most 200 resources.

    Returns:
        The `Result` of a run, or the `Sweep`, `Plan`, `Comparison`, `OptionComparison` or `Fix`.

    Raises:
        ResultError: A file cannot be read, is damaged or has a different schema version.

    Example:
        >>> import netsim, tempfile
        >>> result = netsim.run("scenarios/quickstart.yaml", runs=2, effort="verdict")
        >>> with tempfile.TemporaryDirectory() as directory:
        ...     paths = result.save(directory)
        ...     netsim.load_result(directory).to_dict() == result.to_dict()
        True
    """
    file = Path(path)
    if file.is_dir():
        file = next(iter(list_documents(file)), file / io.RESULT_FILE)
    document = io.read_document(file)
    for key, kind in _TYPE_BY_KEY.items():
        if isinstance(document, dict) and key in document:
            if kind is Sweep and isinstance(document.get("answer"), dict):
                document["answer"].pop("text", None)
            io.check_schema(document, kind, file)
            return io.validate_document(kind, document, file)
    return Result.wrap(io.build_result(document, file))
