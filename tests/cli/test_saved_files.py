"""A file as Windows, an editor or a spreadsheet saves it gives the same result, or the cause."""
# ruff: noqa: E501

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.core.file_patch import FilePatch, decode_exactly
from netsim.core.units import UnitError, parse_bit_rate, parse_duration, parse_events_per_second
from netsim.importers.logs.formats import LogReadError
from netsim.importers.logs.sources import read_traffic
from netsim.network.linux.host_profile import load_profile
from netsim.scenario.load_csv import parse_load_csv
from netsim.scenario.problems import ScenarioError
from tests.cli.helpers import invoke
from tests.importers.traces.helpers import server, write_traces
from tests.results.fake_results import SCENARIO_TEXT

LOG_LINE = '10.0.0.1 - - [20/Dec/2026:07:30:{:02} +0000] "GET /a HTTP/1.1" 200 9 "-" "-"\n'
K6_SUMMARY = {"metrics": {"http_reqs": {"count": 600, "rate": 60}, "http_req_duration": {"avg": 5}}}
FILES = {
    "check tiny.yaml": ("tiny.yaml", SCENARIO_TEXT),
    "import s.yml": ("s.yml", "services:\n  web: {image: a, ports: ['80:80']}\n"),
    "import s.yml --requests a.log": ("a.log", "".join(map(LOG_LINE.format, range(60)))),
    "import s.yml --requests k6.json": ("k6.json", json.dumps(K6_SUMMARY, indent=1)),
    "import --traces t.jsonl": ("t.jsonl", ""),
}


@pytest.mark.slow
@pytest.mark.parametrize("command", FILES)
def test_encoding_and_line_ends_do_not_matter(command):
    for name, text in FILES.values():
        Path(name).write_text(text)
    write_traces(Path("t.jsonl"), [server("web", "/", (0, 5))] * 9)
    file = Path(FILES[command][0])
    text = file.read_text()
    expected = invoke(command)

    for encoding in ("utf-8-sig", "utf-16"):
        file.write_text(text, encoding, newline="\r\n")
        assert (0, expected.stdout) == (expected.exit_code, invoke(command).stdout), encoding


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_line_ends_of_a_dockerfile_and_a_script_do_not_matter(end):
    Path("s.yml").write_text("services:\n  web: {image: a, build: .}\n")
    dockerfile = 'FROM python:3.12\nCOPY . /app\nCMD ["/app/start.sh"]\n'
    Path("Dockerfile").write_text(dockerfile, newline=end)
    Path("start.sh").write_text("#!/bin/sh\nset -e\nexec gunicorn -w 7 app\n", newline=end)

    assert netsim.load("s.yml").services["web"].work.workers == 7


def test_tabs_are_allowed_after_the_indentation():
    Path("s.yml").write_text("services:\t# All\n  web:\t\n    image:\ta\t# One\n    networks:\n")

    assert netsim.load("s.yml").services["web"].image.name == "a"


@pytest.mark.parametrize(
    "text",
    [
        "time,errors,requests\n0,0.5,50\n5,2,600\n",
        '"Time","sum(rate(http_requests_total[5m]))"\n2027-01-04 08:00:00,50\n2027-01-04 08:00:05,600',
        "sep=;\nLoad of 4 January\n\ntime;rate\n0;50,0\n5;600\n;\n",
        "time\trate\t\n08:00:00\t50 req/s\t\n08:00:05\t600 req/s\t\n",
        "1799000000000,50\n1799000005000,600\n",
        "time,requests per minute\n0,3000\n5,36000\n",
    ],
)  # fmt: skip
def test_load_series_is_read(text):
    assert list(parse_load_csv(text, "a.csv")) == [(0, 50), (5 * 10**12, 600)]


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("date,hour,requests\n2027-01-04,8,50\n", "first column"),
        ("0,1,200\n5,1,300\n", "thousands"),
        ('0,"1,200"\n5,900\n', "thousands"),
        ("0;1.200\n5;900\n", "thousands"),
        ("0;50,5\n5;1.200\n", "thousands"),
        ("46391.25,50\n46401.5,600\n", "spreadsheet"),
        ("46391.25,50\n46391.5,600\n", "spreadsheet"),
        ("hour,requests\n0,50\n1,600\n", "unit"),
        ("time,web,api\n0,50,1\n", "column: NAME"),
        ("time,errors\n0,50\n", "column: NAME"),
    ],
)
def test_ambiguous_load_series_is_refused(text, cause):
    with pytest.raises(UnitError, match=cause):
        list(parse_load_csv(text, "a.csv"))


def test_column_of_a_load_series_can_be_named():
    assert list(parse_load_csv("time,web,api\n0,50,1\n", "a.csv", "api")) == [(0, 1)]


def test_typed_numbers():
    assert parse_duration("500 ms") == parse_duration("500ms")
    with pytest.raises(UnitError) as thousands:
        parse_events_per_second("1.000/s")
    with pytest.raises(UnitError) as in_bytes:
        parse_bit_rate("100MBps")

    assert "1000/s" in thousands.value.help
    assert "800Mbit" in in_bytes.value.help


@pytest.mark.parametrize(
    ("threshold", "hint"), [("users.errors < 1", "1%"), ("errors < 1%", "*.errors")]
)
def test_ambiguous_threshold_gets_a_hint(threshold, hint):
    with pytest.raises(netsim.ScenarioError) as caught:
        netsim.load("tiny.yaml", {"thresholds": [threshold]})

    assert hint in caught.value.problems[0].help


HAPROXY = "%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B"
HAPROXY_LINE = "192.0.2.7:389 [05/Jan/2027:04:09:05.039] l l/s 0/0/0/20/20 200 117"
REQUEST = '"GET /a HTTP/1.1"'


@pytest.mark.parametrize(
    ("log_format", "line"),
    [
        (f"haproxy={HAPROXY} %{{+Q}}r", f"{HAPROXY_LINE} {REQUEST}"),
        (
            f'haproxy=log-format "{HAPROXY} %CC %CS %tsc %ac/%fc %sq/%bq %hr %hs %{{+Q}}r"',
            f"Jan  5 04:09:05 lb haproxy[7]: {HAPROXY_LINE} - - ---- 1/1 0/0 {REQUEST}",
        ),
        ('nginx=$msec "$request" $body_bytes_sent ${request_time}s', f"1796119200.0 {REQUEST} 117 0.020s"),
        ('nginx={"t":$msec,"d":$request_time,"b":$body_bytes_sent}', '{"t":1796119200.0,"d":0.020,"b":117}'),
        ("nginx=log_format a '$msec $request_time '\n '$body_bytes_sent';", "1796119200.0 0.020 117"),
        (r'apache=%h %t \"%r\" %b %D', f"a [05/Jan/2027:04:09:05 +0000] {REQUEST} 117 20000"),
        (r'apache=LogFormat "%t \"%r\" %b %D" a', f"[05/Jan/2027:04:09:05 +0000] {REQUEST} 117 20000"),
    ],
)  # fmt: skip
def test_log_format_can_be_copied_from_the_configuration(log_format, line):
    Path("a.log").write_text(f"{line}\n" * 30)

    traffic = read_traffic("a.log", log_format)

    assert (traffic.requests, traffic.response_bytes, traffic.latency_s["mean"]) == (30, 117, 0.02)


@pytest.mark.parametrize(
    "text",
    [
        LOG_LINE.format(0).replace("GET /a HTTP/1.1", "-"),
        json.dumps(K6_SUMMARY).replace("5}", "NaN}"),
        '{"metrics": ' + "[" * 5000,
        '{"a": ' + "[" * 5000,
    ],
    ids=["no request", "NaN", "deep summary", "deep line"],
)
def test_file_without_usable_requests_is_an_error(text):
    Path("a.log").write_text(text)

    with pytest.raises(LogReadError):
        read_traffic("a.log")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_patched_file_keeps_its_encoding(encoding):
    file = Path("s.yml").resolve()
    file.write_text("a: 1\n", encoding)
    old = decode_exactly(file.read_bytes())

    FilePatch({str(file): old}, {str(file): old.replace("1", "2")}).write()

    assert file.read_text(encoding) == "a: 2\n"


@pytest.mark.parametrize("end", ["\r", "\n\n\n", "\n \n"])
def test_line_ends_and_blank_lines_of_a_log_do_not_matter(end):
    Path("a.log").write_bytes(FILES["import s.yml --requests a.log"][1].replace("\n", end).encode())

    traffic = read_traffic("a.log")

    assert (traffic.requests, traffic.unparsed_lines) == (60, 0)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("", "is empty"),
        ("Load test\nType,Name,Request Count,Requests/s,Failures/s\n", "was edited"),
        ('```json\n{"root_group": {}}\n```\n', "was edited"),
    ],
)
def test_changed_result_of_a_load_test_is_named(text, cause):
    Path("a.csv").write_text(text)

    with pytest.raises(LogReadError, match=cause):
        read_traffic("a.csv")


@pytest.mark.parametrize(
    ("text", "cause"),
    [(f"```yaml\n{SCENARIO_TEXT}```\n", "```"), ("netsim:\xa01\nname: a\n", "no-break space")],
)
def test_pasted_yaml_gets_its_cause(text, cause):
    Path("a.yaml").write_text(text, "utf-8")

    assert cause in invoke("check a.yaml").output


def test_profile_with_an_empty_base_is_not_free_of_costs():
    Path("p.yaml").write_text("base:\nspeed: 2\n")

    with pytest.raises(ScenarioError):
        load_profile("p.yaml")
