"""Recognizes well-known programs by the name of their image, using `data/images.yaml`."""

from __future__ import annotations

import re
from functools import cache
from typing import Any

from netsim.core.data_files import load_data_table


@cache
def load_image_catalog() -> Any:
    """Return the catalog of well-known Docker images and their properties (`data/images.yaml`)."""
    return load_data_table("images.yaml")


@cache
def look_up_image(image: str) -> tuple[dict[str, Any], str]:
    """Find the entry for an image in `data/images.yaml`.

    Args:
        image: An image reference, with or without registry, tag and digest.

    Returns:
        The entry and the part of the name that matched, such as "postgres". Both are empty for an
        unknown image.
    """
    repository = _extract_repository_name(image)
    for entry in load_image_catalog()["images"]:
        for part in entry["part"]:
            if part in (repository if "/" in part else repository.rpartition("/")[2]):
                return entry, part
    return {}, ""


def infer_role(image: str, service_name: str) -> str:
    """Return a service's role, such as "database", by its image or name. The default is "app"."""
    if entry := look_up_image(image)[0]:
        return str(entry["role"])
    name = service_name.lower()
    for entry in load_image_catalog()["names"]:
        if name in entry.get("whole", ()) or any(part in name for part in entry.get("part", ())):
            return str(entry["role"])
    return "app"


def find_well_known_image_name(image: str) -> str:
    """Return the well-known part of an image name, such as "postgres", or "" if it has none."""
    return look_up_image(image)[1]


def get_image_open_file_limit(image: str) -> int | None:
    """Return the open file limit (`RLIMIT_NOFILE`) that an image's program sets at startup.

    Returns None if the program is not known to raise its limit.
    """
    raisers = load_image_catalog()["raise_open_files"]
    name = _extract_repository_name(image).rpartition("/")[2]
    return int(raisers["most"]) if name.startswith(tuple(raisers["part"])) else None


def _extract_repository_name(image: str) -> str:
    """Strip the registry, tag and digest from an image reference."""
    name = re.sub(r":[^:/]*$", "", image.lower().partition("@")[0])
    host, slash, rest = name.partition("/")
    return rest if slash and ("." in host or ":" in host or host == "localhost") else name
