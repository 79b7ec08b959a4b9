"""Loads LLVM on first use, and explains if this system cannot run compiled code."""

from __future__ import annotations

import platform
from functools import cache
from typing import Any

from netsim.core.errors import EngineError


@cache
def load_llvm() -> Any:
    """Import and return the module `netsim.core.jit.llvm`.

    Raises:
        EngineError: llvmlite cannot be loaded, or the system forbids running generated code.
    """
    try:
        from netsim.core.jit import llvm

        llvm.check_code_can_run()
    except (ImportError, OSError, RuntimeError) as error:
        reason = str(error).strip().partition("\n")[0]
        raise EngineError(
            f"cannot load compiled code on {platform.system()} {platform.machine()} ({reason}): "
            "netsim needs a working llvmlite and permission to allocate executable memory"
        ) from error
    return llvm
