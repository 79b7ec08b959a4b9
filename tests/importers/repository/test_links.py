"""Tests of linking an image to its Dockerfile."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.importers.repository.helpers import read_repository
from tests.importers.stack.helpers import read_services_with_files

RIGHT, WRONG = "FROM right\n", "FROM wrong\n"
GIT = {".git/HEAD": ""}
TWO = GIT | {"a/Dockerfile": WRONG, "b/Dockerfile": RIGHT}
CI = ".github/workflows/ci.yml"
MATRIX = """\
env: {OWNER: acme}
jobs:
  images:
    strategy: {matrix: MATRIX}
    steps:
      - {id: meta, with: {images: "${{ env.OWNER }}/${{ matrix.name }}"}}
      - uses: docker/build-push-action@v6
        with: {context: "${{ matrix.dir }}", tags: "${{ steps.meta.outputs.tags }}"}
"""
INCLUDE = "include: [{name: blog, dir: a}, {name: shop, dir: b}]"


@pytest.mark.parametrize(
    ("name", "text", "line"),
    [
        (CI, MATRIX.replace("MATRIX", f"{{{INCLUDE}}}"), 8),
        (CI, MATRIX.replace("MATRIX", f"{{name: [blog, shop], {INCLUDE}}}"), 8),
        (CI, "steps:\n- working-directory: b\n  run: |\n    ls\n    docker build -t shop .", 5),
        (CI, "steps:\n- with:\n    script: |\n      cd /opt/x\n      docker build -t shop b", 5),
        (CI, "jobs: {x: {uses: ./y.yml, with: {image: shop, dockerfile: b/Dockerfile}}}", 1),
        (
            ".gitlab-ci.yml",
            "x:\n script:\n - cd b\n - docker build -t $CI_REGISTRY_IMAGE/shop .",
            4,
        ),
        (
            "Makefile",
            "N ?= shop\nall:\n\tcd a && docker build .\n\t@docker build -t $(N) \\\n b",
            4,
        ),
        ("ci/x.sh", 'f() {\n docker build -t "$R/$1" "$2"\n}\nf blog a\nf shop b', 2),
        ("x.sh", "docker build -t tmp -f b/Dockerfile .\ndocker tag tmp acme/shop", 1),
        (
            "x.sh",
            "[ -z $1 ] && exit\ncase $1 in\n go) docker buildx build --tag=shop --push b;; esac",
            3,
        ),
        ("x.sh", "docker build -t shop:2 a\ndocker build -t shop:1 b", 2),
        (
            ".gitlab-ci.yml",
            "x:\n parallel: {matrix: [{N: shop, D: [b]}]}\n script: docker build -t $N $D",
            3,
        ),
        (CI, "steps:\n- run: docker build -t shop ${{ inputs.dir || 'b' }}", 2),
        ("x.sh", "docker build -t $P-blog a\ndocker build -t $P-shop b", 2),
        ("compose.yml", "services:\n  web: {build: b}\n  jobs: {build: a}", 2),
        ("compose.yml", "services:\n  x: {build: {context: b}, image: acme/shop}", 2),
    ],
)
def test_build_links_the_image(name: str, text: str, line: int, tmp_path: Path) -> None:
    service = read_repository(tmp_path, TWO | {name: text}).services["web"]

    assert service.base_image == "right"
    assert service.build.location == (str(tmp_path / name), line)


@pytest.mark.parametrize(
    "files",
    [
        {"Dockerfile": WRONG, "shop/docker/Dockerfile": RIGHT},
        {"blog.Dockerfile": WRONG, "web.Dockerfile": RIGHT},
        {"Dockerfile": WRONG, "Dockerfile.prod": RIGHT},
        {"Dockerfile.dev": WRONG, "Dockerfile": RIGHT, "node_modules/web/Dockerfile": WRONG},
        {"Dockerfile": "FROM right AS web\nFROM wrong AS jobs"},
        {"Dockerfile": "FROM wrong AS web\nFROM right\nCOPY --from=web /a /a"},
        {"Dockerfile": "FROM right AS prod\nFROM wrong AS dev"},
        {"frontend/Dockerfile": RIGHT, "backend/Dockerfile": WRONG},
        {"frontend/Dockerfile": WRONG, "Dockerfile": RIGHT},
        {"old-shop/Dockerfile": RIGHT, "blog/Dockerfile": WRONG},
        {"shop/python/Dockerfile": RIGHT, "blog/python/Dockerfile": WRONG},
        {"Dockerfile": "FROM wrong AS prod\nFROM right AS final"},
    ],
)
def test_names_link_the_image(files: dict[str, str], tmp_path: Path) -> None:
    stack = read_repository(tmp_path, GIT | files, "deploy/prod/stack.yml")

    assert stack.services["web"].base_image == "right"


def test_ambiguous_link_is_reported_until_the_user_decides(tmp_path: Path) -> None:
    stack = read_repository(tmp_path, TWO)
    assert stack.services["web"].build is None
    assert [note.code for note in stack.repository.notes] == ["ambiguous-dockerfile"]

    for value, base in (("b/Dockerfile", "right"), (False, "acme/shop:1")):
        stack = read_repository(tmp_path, TWO, **{"x-netsim": {"dockerfile": value}})
        assert stack.services["web"].base_image == base
        assert not [*stack.repository.notes, *stack.findings]


@pytest.mark.parametrize(
    ("files", "stack", "image"),
    [
        ({"Dockerfile": WRONG}, "deploy/stack.yml", "acme/shop"),
        ({"other/Dockerfile": WRONG, "other/web/Dockerfile": WRONG}, "stack.yml", "acme/shop"),
        ({"web/Dockerfile": WRONG, "web/.git/HEAD": ""}, "stack.yml", "acme/shop"),
        (GIT | {"Dockerfile": WRONG}, "notes/stack.yml", "acme/shop"),
        (GIT | {"Dockerfile": WRONG}, "examples/swarm/stack.yml", "acme/shop"),
        (GIT | {"web/Dockerfile": WRONG}, "stack.yml", "nginx:1.29"),
        (GIT | {"Dockerfile": WRONG}, "stack.yml", "grafana/grafana"),
        (GIT | {"Dockerfile": WRONG}, "stack.yml", "${MIRROR}/postgres"),
    ],
)
def test_unrelated_dockerfile_is_not_used(
    files: dict[str, str], stack: str, image: str, tmp_path: Path
) -> None:
    assert read_repository(tmp_path, files, stack, image=image).services["web"].build is None


def test_only_the_recipes_of_a_makefile_build_an_image(tmp_path: Path) -> None:
    text = "define OLD\ndocker build -t shop:1 a\nendef\nall:\n\tdocker build -t shop b"

    assert read_repository(tmp_path, TWO | {"Makefile": text}).services["web"].base_image == "right"


@pytest.mark.parametrize("image", ["acme/shop-billing", "${BILLING_IMAGE}", "acme/shop:billing"])
def test_any_part_of_a_reference_can_name_the_dockerfile(image: str, tmp_path: Path) -> None:
    files = GIT | {"billing/Dockerfile": RIGHT, "blog/Dockerfile": WRONG}

    assert read_repository(tmp_path, files, image=image).services["web"].base_image == "right"


def test_stage_and_arguments_of_a_build_command_are_used(tmp_path: Path) -> None:
    files = {
        "Dockerfile": "ARG BASE=wrong\nFROM $BASE AS first\nFROM wrong",
        "x.sh": "docker build --target first --build-arg BASE=right -t acme/shop .",
    }

    assert read_repository(tmp_path, GIT | files).services["web"].base_image == "right"


@pytest.mark.parametrize(
    "files",
    [
        {"Dockerfile": WRONG, "b/Own": RIGHT,
         "compose.yml": "services: {web: {build: {context: b, dockerfile: Own}}}"},
        {"Dockerfile": "FROM wrong AS dev\nFROM right",
         "compose.yml": "services: {web: {build: {target: dev}}}"},
        {"Dockerfile": "FROM right AS slim\nFROM wrong AS web",
         "compose.yml": "services: {web: {build: {target: slim}}}"},
        {"b/Dockerfile.dev": WRONG, "b/Dockerfile.prod": RIGHT,
         "compose.yml": "services: {web: {build: {context: b, dockerfile: Dockerfile.dev}}}"},
        {"Dockerfile": "FROM right AS slim\nFROM wrong", "x.sh": "docker build --target slim ."},
        TWO | {"x.sh": "docker build -t other/shop a\ndocker build -t acme/shop b"},
        TWO | {"x.sh": "docker build -t acme/$X-shop a\ndocker build -t acme/shop b"},
        TWO | {"x.sh": "docker build -t one a\ndocker build -t two b\ndocker tag two acme/shop"},
        TWO | {CI: "env: {DIR: b}\nsteps:\n- run: docker build -t acme/shop $DIR"},
        TWO | {CI: "defaults: {run: {working-directory: b}}\nsteps: [run: docker build -t shop .]"},
        {"Dockerfile": RIGHT, "shop/Dockerfile": WRONG,
         CI: "steps: [{uses: docker/build-push-action, with: {tags: acme/shop}}]"},
    ],
)  # fmt: skip
def test_most_exact_build_for_production_wins(files: dict[str, str], tmp_path: Path) -> None:
    assert read_repository(tmp_path, GIT | files).services["web"].base_image == "right"


def test_files_are_copied_from_the_context_of_the_build_command(tmp_path: Path) -> None:
    files = {"Dockerfile": "FROM x\nCOPY a.conf /", "a.conf": "wrong", "src/a.conf": "right"}
    script = {"x.sh": "docker build --pull -f Dockerfile -t acme/shop src --no-cache"}

    web = read_repository(tmp_path, GIT | files | script).services["web"]

    assert (web.files.read("/a.conf").text, web.build.evidence) == ("right", "script")


@pytest.mark.parametrize(
    ("images", "linked"),
    [
        ({"one": "acme/one", "two": "acme/two"}, []),
        ({"one": "acme/same", "two": "acme/same:2"}, ["one", "two"]),
        ({"one": "acme/one", "web": "acme/two"}, ["web"]),
        ({"one": "acme/one", "two": "$REGISTRY/two"}, ["two"]),
        ({"one": "acme/one", "db": "$REGISTRY/postgres"}, ["one"]),
    ],
)
def test_only_dockerfile_builds_the_likeliest_image_unless_two_are_equal(
    images: dict[str, str], linked: list[str], tmp_path: Path
) -> None:
    services = (f"{name}: {{image: '{image}'}}" for name, image in images.items())

    stack = read_services_with_files(tmp_path, GIT | {"Dockerfile": RIGHT}, *services)

    assert [name for name, each in stack.services.items() if each.build] == linked


def test_image_of_a_third_party_is_not_linked_by_its_name_alone(tmp_path: Path) -> None:
    files = GIT | {"shop/Dockerfile": RIGHT, "chat/Dockerfile": WRONG}
    services = ("shop: {image: acme/shop}", "chat: {image: other/chat}")
    files["x.sh"] = "docker build -t acme/shop shop"

    stack = read_services_with_files(tmp_path, files, *services)

    assert [name for name, each in stack.services.items() if each.build] == ["shop"]
