name: wheels
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
jobs:
  release:
    # The source distribution and the portable wheel, on the oldest and the newest Python.
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: |
            3.11
            3.15
      - run: .ci/release python3.11 python3.15
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist
  wheel:
    # Wheels that include the compiled engine for x86-64 and ARM.
    strategy:
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: |
            3.13
            3.14
      - run: python3.13 -m pip install . && python3.14 -m pip install . && python3.13 -m pip uninstall -y swarm-netsim && python3.14 -m pip uninstall -y swarm-netsim
      - run: PYTHONS="python3.13 python3.14" .ci/wheel
      - uses: actions/upload-artifact@v4
        with:
          name: wheel-${{ matrix.os }}
          path: dist/*.whl
