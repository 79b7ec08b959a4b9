"""Helpers for running commands and switching between network namespaces."""

from __future__ import annotations

import ctypes
import subprocess

CLONE_NEWNET = 0x40000000


def run_command(*command: str) -> str:
    """Run a command and return its output. Raises CalledProcessError if it fails."""
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def enter_namespace(name: str) -> None:
    """Move this process into a network namespace that `ip netns add` created."""
    with open(f"/var/run/netns/{name}") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")


def restore_namespace(descriptor: int) -> None:
    """Return to the namespace of an open `/proc/self/ns/net`. Errors are ignored for cleanup."""
    ctypes.CDLL(None).setns(descriptor, CLONE_NEWNET)
