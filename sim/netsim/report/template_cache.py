"""Keeps compiled Jinja templates on disk, because compiling one takes longer than rendering it."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from pathlib import Path

import jinja2
from jinja2.bccache import Bucket

from netsim.core.cache_dir import get_or_create_cache_dir


class TemplateCache(jinja2.FileSystemBytecodeCache):
    """A bytecode cache that lets rendering go on if the cache is full, deleted or corrupt."""

    def load_bytecode(self, bucket: Bucket) -> None:
        """Load a compiled template if there is a readable one."""
        try:
            super().load_bytecode(bucket)
        except Exception:  # Unpickling damaged data can raise almost any error.
            bucket.reset()

    def dump_bytecode(self, bucket: Bucket) -> None:
        """Store a compiled template if that is possible."""
        with suppress(OSError):
            super().dump_bytecode(bucket)


def open_template_cache(module_file: str) -> TemplateCache | None:
    """Return the cache for a Jinja environment, or None if no cache directory can be used.

    `module_file` is the path of the module that creates the environment. Jinja notices changed
    templates but not changed options, so each version of that module gets its own directory.
    """
    options = Path(module_file).read_bytes() + jinja2.__version__.encode()
    digest = hashlib.blake2b(options, digest_size=8).hexdigest()
    directory = get_or_create_cache_dir(f"templates-{digest}")
    return TemplateCache(directory) if directory else None
