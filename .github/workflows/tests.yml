name: tests
on:
  push:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "0 3 * * 1"
jobs:
  readme:
    # The linters, the README's two commands and the slow tests.
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: .ci/run
  full:
    # The long checks: their fixed sample for each change, and every case weekly and on request.
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        job: [recordings, answers, inputs, commands, docs, benchmarks]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/full ${{ matrix.job }}
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: .ci/full --all ${{ matrix.job }}
  versions:
    # The README's commands and a subset of the tests. Python 3.11 also gets the lowest dependencies.
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14", "3.15"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - run: .ci/versions ${{ matrix.python }}
  platforms:
    # The compiler, and the examples, which must match their baselines from Linux x86-64.
    runs-on: ${{ matrix.os }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04-arm, macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: python -m pip install ".[test]"
      - run: netsim run scenarios/quickstart.yaml --out out/quickstart
      - run: python -m pytest -m "not full" tests/core/jit tests/scenarios
  compiler:
    # 5,000 well-defined random programs, and 1,250 that the checked build may stop.
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: python -m pip install .
      - run: python -m tools.fuzz_compiler --programs 6250 --seed ${{ github.run_number }}
