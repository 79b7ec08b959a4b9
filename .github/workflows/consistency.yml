name: consistency
on:
  workflow_dispatch:
  schedule:
    - cron: "0 3 * * 1"
jobs:
  new-seeds:
    # Every check with new seeds. See tools/consistency/README.md for what to do with a miss.
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: python -m pip install -e ".[test]"
      - run: netsim warmup
      - run: python -m tools.consistency --minutes 60 --processes 4 --write-docs
      - if: always()
        run: git diff --output out/consistency/docs.patch docs validation tools
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: consistency
          path: out/consistency
