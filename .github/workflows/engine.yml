name: engine
on:
  push:
    paths: &simulator
      - sim/netsim/core/jit/**
      - sim/netsim/data/**
      - sim/netsim/network/**
      - sim/netsim/simulation/**
  pull_request:
    paths: *simulator
  workflow_dispatch:
  schedule:
    - cron: "0 3 * * 1"
jobs:
  engine:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        job: [agreement, mechanisms, range-ends, leaks, large]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: .ci/engine --all ${{ matrix.job }}
