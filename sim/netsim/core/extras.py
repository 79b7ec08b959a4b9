"""Checks for the optional dependencies that some features need."""

from __future__ import annotations

from importlib.util import find_spec

from netsim.core.errors import NetsimError

#: The module that each extra in `pyproject.toml` provides.
MODULE_BY_PIP_EXTRA = {
    "dask": "distributed",
    "openmetrics": "prometheus_client",
    "parquet": "pyarrow",
    "sensitivity": "SALib",
    "serve": "uvicorn",
    "ssh": "paramiko",
    "traces": "msgspec",
}


class MissingExtraError(NetsimError, ImportError):
    """A feature needs an optional dependency that is not installed."""


def require_extra(extra: str, feature: str) -> None:
    """Check that an optional dependency (a pip extra) is installed, without importing it.

    Args:
        extra: A key of `MODULE_BY_PIP_EXTRA`.
        feature: What the user asked for, such as `--dask`.

    Raises:
        MissingExtraError: The extra is not installed. The message says how to install it.
    """
    if find_spec(MODULE_BY_PIP_EXTRA[extra]) is None:
        raise MissingExtraError(
            f'{feature} requires the "{extra}" extra. To install it, run this in the netsim '
            f"source directory: pip install '.[{extra}]'"
        )
