"""Values, variables and errors in a stack file, as the Docker CLI reads them."""

from __future__ import annotations

import pytest

from netsim.importers.stack.interpolation import parse_env_file
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import is_duration, parse_memory_bytes
from tests.importers.stack.helpers import constrain, list_refusals, parse_services


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("80", [(None, 80, "tcp")]),
        ("127.0.0.1:65535:53/UDP", [(65535, 53, "udp")]),
        ("[::1]:81:80/sctp", [(81, 80, "sctp")]),
        ("8000-8001:80-81", [(8000, 80, "tcp"), (8001, 81, "tcp")]),
        ("8000-8001:80", [(8000, 80, "tcp"), (8001, 80, "tcp")]),
        ("80/http", "protocol"),
        ("localhost:80:80", "address"),
        ("65536:80", "number"),
        ("80:web", "number"),
        ("81-80", "number"),
        ("8000-8002:80-81", "range"),
    ],
)
def test_short_port_syntax(text: str, expected: object) -> None:
    found = parse_ports(text)
    if isinstance(found, str):
        assert found == expected
    else:
        assert [(x["published"], x["target"], x["protocol"]) for x in found.ports] == expected


def test_memory_is_in_powers_of_1024() -> None:
    texts = ["70", "70b", "3k", "5MB", "1.5GiB", "2 t", "5 cores"]
    sizes = [70, 70, 3 * 2**10, 5 * 2**20, 3 * 2**29, 2 * 2**40, None]
    assert [parse_memory_bytes(text) for text in texts] == sizes


def test_only_the_duration_zero_needs_no_unit() -> None:
    assert all(map(is_duration, ["0", "1m30s", "-1.5h", "20ms"]))
    assert not any(map(is_duration, ["", "30", "1d", "1m30"]))


def test_unquoted_variable_is_printed_as_in_go() -> None:
    printed = {
        "010": "8",
        "1_000": "1000",
        "1.50": "1.5",
        "0.0": "0",
        "1000000.0": "1e+06",
        "0.00001": "1e-05",
        ".inf": "+Inf",
        "False": "false",
        "yes": "yes",
        "2001-02-03T04:05:06.70+02:00": "2001-02-03 04:05:06.7 +0200 +0200",
    }
    pairs = ", ".join(f"V{index}: {text}" for index, text in enumerate(printed))
    web = parse_services(f"web: {{image: a, environment: {{{pairs}}}}}").services["web"]
    assert list(web.node.to_python()["environment"].values()) == list(printed.values())


@pytest.mark.parametrize(
    ("operator", "texts", "missing"),
    [
        (":-", ["set", "other", "other"], []),
        ("-", ["set", "", "other"], []),
        (":?", ["set", "", ""], ["EMPTY", "UNSET"]),
        ("?", ["set", "", ""], ["UNSET"]),
    ],
)
def test_colon_makes_an_empty_variable_count_as_unset(
    operator: str, texts: list[str], missing: list[str]
) -> None:
    words = [f"${{{name}{operator}other}}" for name in ("SET", "EMPTY", "UNSET")]
    stack = parse_services(f"web: {{image: a, command: {words}}}", SET="set", EMPTY="")
    assert [node.value for node in stack.services["web"].arguments] == texts
    assert [name for name, x in stack.variables.missing_variables.items() if x] == missing
    assert len(list_refusals(stack)) == len(missing)


def test_variable_gets_the_type_of_its_key() -> None:
    deploy = "deploy: {replicas: $N, update_config: {max_failure_ratio: $RATIO}}"
    web = f"web: {{image: $N, tty: $YES, read_only: $NO, {deploy}}}"
    stack = parse_services(web, N="3", RATIO="0.25", YES="Yes", NO="off")
    assert stack.services["web"].node.to_python() == {
        "image": "3",
        "tty": True,
        "read_only": False,
        "deploy": {"replicas": 3, "update_config": {"max_failure_ratio": 0.25}},
    }
    assert stack.findings == ()


def test_constraint_with_an_unset_variable_still_pins_its_service() -> None:
    rules = constrain("node.hostname == $DATA_NODE", "node.role == $ROLE", "$RULE")
    deploy = parse_services(f"db: {{image: a, {rules}}}").services["db"].node.to_python()["deploy"]
    assert deploy["placement"]["constraints"] == [
        "node.hostname == unset-data-node",
        "node.role == manager",
        "node.labels.placement == unset-rule",
    ]


def test_env_file_has_quotes_and_comments() -> None:
    text = "export A=1\n#B=2\nC='x # y' # z\nD=x=y # z\nE\n"
    assert parse_env_file(text) == {"A": "1", "C": "x # y", "D": "x=y"}


@pytest.mark.parametrize(
    ("version", "settings", "error", "fix"),
    [
        ("3.8", "ports: ['80/http']", "Does not match format 'ports'", "port_syntax"),
        ("3.8", "ports: [80, 80]", "array items[0,1] must be unique", "remove_duplicate"),
        ("3.8", "volumes: [{target: /a}]", "type is required", "add_key"),
        ("3.8", "volumes: ['aa:/b:ro:x']", "too many colons", "volume_syntax"),
        ("3.8", "stop_grace_period: '30'", "Does not match format 'duration'", "duration_unit"),
        ("3.8", "deploy: {replicas: '2'}", "must be a integer", "unquote"),
        ("3.8", "deploy: {resources: {limits: {cpus: 2}}}", "must be a string", "quote"),
        ("3.8", "depends_on: {db: {}}", "must be a list", "plain_list"),
        ("3.8", "environment: {A: true}", "must be a string, number or null", "quote"),
        ("3.8", "environment: {A: [b]}", "must be a string, number or null", None),
        ("3.8", "environment: [A: b]", "must be a mapping", None),
        ("3.8", "networks: {'a b': {}}", "a b is not allowed", "valid_name"),
        ("3.8", "cpu_shares: 2", "forbidden properties", "forbidden_key"),
        ("3.6", "init: true", "init is not allowed", "newer_version"),
        ("3.1", "ports: [{target: 80}]", "must be a number", None),
        ("2.4", "user: a", "unsupported Compose file version: 2.4", "use_version"),
    ],
)
def test_refusal_has_the_error_of_docker_and_a_fix(
    version: str, settings: str, error: str, fix: str | None
) -> None:
    stack = parse_services(f"web: {{image: a, {settings}}}", rest=f"version: '{version}'")
    (refusal,) = list_refusals(stack)
    assert refusal.detail.params["error"].endswith(error)
    assert (refusal.remedy and refusal.remedy.code.removeprefix("stack_fix.")) == fix


@pytest.mark.parametrize(
    ("version", "settings"),
    [
        ("3.7", "init: true, x-own: [1], privileged: false"),
        ("3.10", "deploy: {replicas: 2.0, resources: {limits: {pids: 9}}}"),
        ("3", "healthcheck: {start_interval: 1s}, configs: [{source: a, future: 1}]"),
    ],
)
def test_key_is_accepted_from_its_version_on(version: str, settings: str) -> None:
    stack = parse_services(f"web: {{image: a, {settings}}}", rest=f"version: '{version}'")
    assert stack.findings == ()


@pytest.mark.parametrize(("second", "refusals"), [("3.8", 0), ("3.9", 1)])
def test_all_files_need_the_same_version(second: str, refusals: int) -> None:
    text = "version: '%s'\nservices: {web: {image: a}}"
    stack = parse_stack([("a.yml", text % "3.8"), ("b.yml", text % second)], {})
    assert len(list_refusals(stack)) == refusals


@pytest.mark.parametrize(
    ("settings", "fix"),
    [
        ("deploy: {update_config: {order: first}}", None),
        ("deploy: {replicas: $TEXT}", "stack_fix.use_type"),
        ("tty: $TEXT", "stack_fix.use_type"),
        ("replicas: 2", "stack_fix.move_under_deploy"),
        ("volumes: ['$UNSET:/data']", "stack_fix.export"),
    ],
)
def test_value_that_does_not_fit_its_key_is_refused(settings: str, fix: str | None) -> None:
    first, *_ = list_refusals(parse_services(f"web: {{image: a, {settings}}}", TEXT="many"))
    assert (first.remedy and first.remedy.code) == fix


def test_variables_are_sorted_into_set_unset_defaulted_and_required() -> None:
    stack = parse_services(
        "web: {image: 'a:$TAG', user: '${USER:-a}', hostname: $HOST, volumes: ['$DATA:/data'], "
        "deploy: {replicas: '${COUNT:-2}', labels: ['a=${LABEL:-b}']}}",
        TAG="7",
    )
    assert dict(stack.variables.substituted) == {("stack.yml", 2): {"TAG": "7"}}
    assert stack.variables.missing_variables == {"HOST": False, "DATA": True}
    assert list(stack.variables.defaulted_variables) == ["COUNT"]


def test_only_a_specific_address_of_a_port_gets_a_warning() -> None:
    ports = ["0.0.0.0:81:81", "[::]:82:82", "127.0.0.1:83:83"]
    stack = parse_services(f"web: {{image: a, ports: {ports}}}")
    assert [each.detail.params["port"] for each in stack.findings] == ports[2:]


def test_windows_path_is_a_bind_mount() -> None:
    (mount,) = parse_services("web: {volumes: ['C:/data:/data:ro']}").services["web"].mounts
    assert (mount.kind, mount.source, mount.is_read_only) == ("bind", "C:/data", True)
