"""Decides which Dockerfile builds each image of a stack, from the strongest evidence down.

A match by name skips well-known public images and unrelated directories, and prefers a variant such
as `Dockerfile.prod`. If several candidates remain, none is read.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from netsim.core.messages import message
from netsim.core.portability import make_relative_path
from netsim.importers.repository.builds import Build, find_builds
from netsim.importers.repository.dockerfile import split_paths
from netsim.importers.repository.files import Location, Repository, load_conventions
from netsim.importers.repository.instructions import read_instructions
from netsim.importers.repository.words import UNKNOWN, Variables
from netsim.scenario.programs import identify_program

MAX_DOCKERFILES = 200
_T = TypeVar("_T")


class StackImage(NamedTuple):
    """An image of a stack.

    Attributes:
        reference: Its reference, with `UNKNOWN` for variables that are not set.
        original_text: The reference as it is written, with the names of the variables.
        services: The services that run it.
        location: Where it is first used.
    """

    reference: str
    original_text: str
    services: tuple[str, ...]
    location: Location

    @property
    def names(self) -> list[str]:
        """What it is called, the most specific name first, in the form of `_simplify`."""
        _, name, tag = split_reference(self.reference)
        variables = re.findall(r"\$\{?(\w+)", self.original_text) if UNKNOWN in name else []
        return [each for each in map(_simplify, (name, *variables, tag, *self.services)) if each]

    @property
    def is_private(self) -> bool:
        """Whether it cannot be a third party's public image."""
        owner, _, _ = split_reference(self.reference)
        return not owner or _is("private_registries", owner.partition("/")[0])


def split_reference(reference: str) -> tuple[str, str, str]:
    """Split an image reference into its registry and owner, its name and its tag."""
    owner, _, rest = reference.lower().partition("@")[0].rpartition("/")
    name, _, tag = rest.partition(":")
    return owner, name, tag


def _is(kind: str, word: str) -> bool:
    return bool(re.fullmatch(load_conventions()[kind], word, re.IGNORECASE))


def _list_words(text: str) -> list[str]:
    return re.findall(r"[a-z\d]+", text.lower())


def is_official_image(reference: str) -> bool:
    """Return whether a reference names one of the official images on Docker Hub."""
    owner, name, _ = split_reference(reference)
    is_known = identify_program(name).product == name or _is("official_images", name)
    return owner in ("", "library", "docker.io", "docker.io/library") and is_known


def is_for_development(name: str) -> bool:
    """Return whether the name of a file or stage has a word such as `dev` or `test`."""
    return any(_is("development_words", word) for word in _list_words(name))


def _simplify(name: str) -> str:
    """Reduce `Dockerfile.user_api.prod` or `USER_API_IMAGE` to `user-api`."""
    kinds = ("filler_words", "production_words", "development_words")
    return "-".join(w for w in _list_words(name) if not any(_is(kind, w) for kind in kinds))


def _rate_name(label: str, names: Sequence[str]) -> tuple[int, int, int]:
    """Rate how well the label of a Dockerfile or a stage fits an image. All zeros is no match."""
    ratings = [(0, 0, 0)]
    for index, name in enumerate(names if label else ()):
        if label.replace("-", "") == name.replace("-", "") or name.endswith(f"-{label}"):
            ratings.append((3, -index, len(label)))
        elif label.endswith(f"-{name}"):
            ratings.append((2, -index, 0))
        elif any(
            {label, name.rpartition("-")[2]} <= set(group)
            for group in load_conventions()["synonyms"]
        ):
            ratings.append((1, -index, 0))
    return max(ratings)


def _matches_better(label: str, rival: StackImage, image: StackImage) -> bool:
    """Return whether a Dockerfile with this label more likely builds `rival` than `image`."""
    own, other = (_rate_name(label, each.names) for each in (image, rival))
    return other > own or (other[0] == own[0] and rival.is_private > image.is_private)


def _keep_best(items: Iterable[_T], rate: Callable[[_T], Any]) -> list[_T]:
    rated = [(rate(each), each) for each in items]
    best = max((rating for rating, _ in rated), default=None)
    return [each for rating, each in rated if rating == best]


class ImageLinker:
    """Links the images of a stack to the Dockerfiles of its repository."""

    def __init__(self, repository: Repository, images: Mapping[StackImage, Build | None]) -> None:
        """`images` has each image, with its build if the stack file states one."""
        self.repository = repository
        self.candidates = {image: [build] if build else [] for image, build in images.items()}
        #: After `link`, the builds that an image without a certain one may have.
        self.unconfirmed: dict[StackImage, list[Build]] = {}

    def link(self) -> dict[StackImage, Build]:
        """Return the build of each image that has exactly one. Several give a note instead."""
        wanted = [
            image
            for image, found in self.candidates.items()
            if not found and not is_official_image(image.reference)
        ]
        rules = (self._match_tag, self._match_service, self._match_name, self._match_remaining)
        if wanted and self._dockerfiles:
            for rule in rules:
                self.candidates |= {
                    image: _keep_best(rule(image), self._rate_purpose)
                    for image in wanted
                    if not self.candidates[image]
                }
        links = {}
        for image, found in self.candidates.items():
            builds = found
            if not found and image in wanted and not self.repository.is_checkout:
                builds = self._match_remaining(image, depth=1)
            if len(found) > 1:
                builds = _keep_best(found, partial(self._has_name_of, image))
            paths = sorted({self._shorten(each.dockerfile) for each in builds})
            if found and len(paths) == 1 and not self._is_contested(image):
                links[image] = self._complete(image, builds[0])
            elif paths:
                self.unconfirmed[image] = [self._complete(image, each) for each in builds]
                detail = message("repository.ambiguous", services=image.services, files=paths)
                self.repository.add_note(image.location, detail, "ambiguous-dockerfile")
        return links

    @cached_property
    def _dockerfiles(self) -> dict[str, str]:
        """The label of each Dockerfile: `api` for `api/docker/Dockerfile` or `Dockerfile.api`."""
        labels = {}
        paths = self.repository.search(load_conventions()["dockerfiles"], everywhere=True)
        for path in paths[:MAX_DOCKERFILES]:
            parts = Path(make_relative_path(path, self.repository.project)).parts
            labels[path] = next(filter(None, map(_simplify, reversed(parts))), "")
        return labels

    @cached_property
    def _builds(self) -> list[Build]:
        return find_builds(self.repository)

    def _has_name_of(self, image: StackImage, build: Build) -> bool:
        return self._dockerfiles.get(build.dockerfile) in image.names

    def _shorten(self, path: str) -> str:
        return make_relative_path(path, self.repository.folder)

    def _is_named_after_project(self, image: StackImage) -> bool:
        folders = map(os.path.abspath, (self.repository.root, self.repository.project))
        names = ("".join(_list_words(os.path.basename(each))) for each in folders)
        return any(len(n) > 2 and n in "".join(_list_words(image.reference)) for n in names)

    def _rate_ownership(self, image: StackImage) -> int:
        """Rate how likely an image is to be built here: 2 is likely, 1 is possible and 0 is not."""
        owner, name, _ = split_reference(image.reference)
        linked = [each for each, builds in self.candidates.items() if builds and each != image]
        owners = {split_reference(each.reference)[0] for each in linked}
        if is_official_image(image.reference):
            return 0
        if UNKNOWN in owner + name or owner in owners or self._is_named_after_project(image):
            return 2
        is_public = identify_program(image.reference).product or owners or owner == name
        has_custom_sibling = any(
            split_reference(each.reference)[0] == owner
            and not identify_program(each.reference).product
            for each in self.candidates
            if each != image
        )
        return int(image.is_private or has_custom_sibling or not is_public)

    def _is_related(self, image: StackImage, path: str, depth: int = 1) -> bool:
        """Return whether a file is close enough to the stack for weak evidence to count.

        Outside a checkout, it must be within `depth` directories, not counting `docker` or `src`.
        """
        folders = Path(make_relative_path(path, self.repository.project)).parts[:-1]
        if os.pardir in folders:
            return self._is_named_after_project(image) or self._is_deployed_by_a_build(image)
        return self.repository.is_checkout or sum(map(bool, map(_simplify, folders))) <= depth

    def _is_deployed_by_a_build(self, image: StackImage) -> bool:
        """Return whether a workflow or script that builds an image also names the stack file."""
        stack = make_relative_path(image.location[0], self.repository.root)
        files = map(self.repository.read, {each.location[0] for each in self._builds})
        return any(file and stack in file.text for file in files)

    def _rate_purpose(self, build: Build) -> tuple[int, bool, int]:
        """Prefer what is meant for production, and then what CI or a script really builds."""

        def rate(text: str) -> int:
            words = _list_words(text)
            if any(_is("development_words", word) for word in words):
                return -1
            return any(_is("production_words", word) for word in words)

        own = rate(f"{self._shorten(build.dockerfile)} {build.target}")
        return own, bool(self._list_releases(build)), rate(os.path.basename(build.location[0]))

    def _list_releases(self, build: Build) -> list[Build]:
        return [b for b in self._builds if b.dockerfile == build.dockerfile and not b.service]

    def _match_tag(self, image: StackImage) -> list[Build]:
        """Return the builds that give their image this one's name."""
        owner, name, tag = split_reference(image.reference)
        if not _list_words(name):
            return []
        matches = []
        for build in self._builds:
            for other_owner, other, other_tag in map(split_reference, build.images):
                is_same = _may_be_same_name(name, other)
                is_near = self._rate_ownership(image) and self._is_related(image, build.location[0])
                if is_same and (owner == other_owner or is_near):
                    shared = set(_list_words(tag)) & set(_list_words(other_tag)) - {"latest"}
                    matches.append(((other == name, len(shared), owner == other_owner), build))
        return [build for _, build in _keep_best(matches, lambda match: match[0])]

    def _match_service(self, image: StackImage) -> list[Build]:
        """Return the builds of the same services in other Compose files."""
        if not self._rate_ownership(image):
            return []
        found = []
        for build in self._builds:
            if build.service in image.services and self._is_related(image, build.location[0], 0):
                # Such a file is usually for development, and a variant can be for production.
                is_development = is_for_development(build.target)
                found.append(build._replace(target="", arguments={}) if is_development else build)
                found += [
                    Build(path, "", "name", (path, 0))
                    for path, label in self._dockerfiles.items()
                    if label == self._dockerfiles.get(build.dockerfile) and path != build.dockerfile
                ]
        return found

    def _list_dockerfiles(self, image: StackImage, evidence: str, depth: int) -> list[Build]:
        paths = self._dockerfiles if self._rate_ownership(image) else ()
        return [Build(p, "", evidence, (p, 0)) for p in paths if self._is_related(image, p, depth)]

    def _match_name(self, image: StackImage) -> list[Build]:
        """Return the Dockerfiles whose directory, suffix or stage is named like the image."""
        names = image.names
        others = [each for each in self.candidates if each != image]

        def rate(build: Build) -> tuple[int, int, int]:
            label = self._dockerfiles[build.dockerfile]
            rating = _rate_name(label, names)
            above = Path(make_relative_path(build.dockerfile, self.repository.project)).parts[:-1]
            if rating[0] < 2 and any(_rate_name(_simplify(p), names)[0] == 3 for p in above):
                return 2, -len(names), 0
            if not label and self._find_stage(image, build.dockerfile):
                return 2, 0, 0
            # A synonym is too weak if the main Dockerfile or another image fits as well.
            is_weak = rating[0] == 1 and (
                "" in self._dockerfiles.values()
                or any(_matches_better(label, each, image) for each in others)
            )
            return (0, 0, 0) if is_weak else rating

        best = _keep_best(self._list_dockerfiles(image, "name", 1), rate)
        return best if best and rate(best[0])[0] else []

    @cached_property
    def _likeliest_images(self) -> set[StackImage]:
        """The applications that are likeliest to be built here, of those left for the last rule."""

        def rate(each: StackImage) -> tuple[bool, int, bool]:
            name = split_reference(each.reference)[1]
            is_mirror = identify_program(name).product == name
            role = identify_program("", each.services[0]).role
            is_app = not is_mirror and (role in ("app", "worker") or len(self.candidates) == 1)
            return is_app, self._rate_ownership(each), _is("application_names", each.services[0])

        unlinked = [each for each, builds in self.candidates.items() if not builds]
        return {each for each in _keep_best(unlinked, rate) if rate(each)[0]}

    def _match_remaining(self, image: StackImage, depth: int = 0) -> list[Build]:
        """Return the Dockerfiles that are linked to no image, if this image is the likeliest."""
        if image not in self._likeliest_images:
            return []
        taken = {
            self._dockerfiles.get(each.dockerfile)
            for builds in self.candidates.values()
            for each in builds
        }
        # In a collection of stacks, a Dockerfile in a separate directory is for another one.
        is_own = self._rate_ownership(image) > 1 or _is("application_names", image.services[0])
        free = []
        for each in self._list_dockerfiles(image, "only", depth):
            label = self._dockerfiles[each.dockerfile]
            if label not in taken and (is_own or not label):
                free.append(each)
        return _keep_best(free, lambda each: not self._dockerfiles[each.dockerfile])

    def _is_contested(self, image: StackImage) -> bool:
        """Return whether differently named images match the only Dockerfile equally well."""
        builds = self.candidates[image]
        rivals = {
            split_reference(k.reference)[1] for k, v in self.candidates.items() if v == builds
        }
        return builds[0].evidence == "only" and len(rivals) > 1

    def _list_stages(self, path: str) -> list[str]:
        stages = (
            e.text.split() for e in read_instructions(self.repository, path) if e.keyword == "FROM"
        )
        return ["".join(words[2:3]).lower() for words in stages]

    def _find_stage(self, image: StackImage, path: str) -> str:
        """Return the stage that is named like an image, unless it only supplies files."""
        copied = {each.flags.get("from") for each in read_instructions(self.repository, path)}
        names = image.names[: None if len(image.services) == 1 else 1]
        stages = [
            stage
            for stage in self._list_stages(path)
            if stage not in copied
            and _rate_name(_simplify(stage), names)[0] == 3
            and not is_for_development(stage)
        ]
        return stages[-1] if stages else ""

    def _complete(self, image: StackImage, build: Build) -> Build:
        """Fill in the stage and the context, if the evidence does not state them."""
        if build.evidence in ("name", "only", "compose") and not build.target:
            default = self._guess_stage(build)
            stage = self._find_stage(image, build.dockerfile) or default
            build = build._replace(target=stage)
        return build._replace(context=build.context or guess_context(self.repository, build))

    def _guess_stage(self, build: Build) -> str:
        """Return the stage that is likely built for production, or "" for the last one."""
        stages = self._list_stages(build.dockerfile)
        released = {each.target for each in self._list_releases(build)}
        if len(released) == 1:
            return released.pop()
        likely = [each for each in stages if _is("production_words", each)]
        if likely and _is("development_words", stages[-1]):
            return likely[-1]
        return ""


def _may_be_same_name(name: str, other: str) -> bool:
    """Return whether two image names are equal, or end alike after an unknown variable."""
    if name == other:
        return True
    if UNKNOWN not in other + name:
        return False
    words = _list_words(name.split(UNKNOWN)[-1])
    other_words = _list_words(other.split(UNKNOWN)[-1])
    if not words or not other_words:
        return False
    return all(a == b for a, b in zip(reversed(words), reversed(other_words), strict=False))


def guess_context(repository: Repository, build: Build) -> str:
    """Return the directory at or above a Dockerfile that has most of what it copies."""
    sources = [
        source.lstrip("/").replace("*", "")
        for each in read_instructions(repository, build.dockerfile)
        if each.keyword in ("COPY", "ADD") and "from" not in each.flags
        for source in split_paths(each.text, Variables())[:-1]
    ]
    above = (os.path.join(build.dockerfile, *[os.pardir] * count) for count in range(1, 6))
    return max(
        filter(repository.is_folder, map(os.path.normpath, above)),
        key=lambda folder: (
            sum(os.path.exists(os.path.join(folder, each)) for each in sources),
            not _is("deployment_folders", os.path.basename(os.path.abspath(folder))),
        ),
        default=repository.folder,
    )
