# Runs every tier each night, with seeds that no earlier run has used.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      tiers: ${{ steps.list.outputs.tiers }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: bash deploy/test --tiers | jq -Rrn '"tiers=\([inputs | split(" ")[0]])"' >>"$GITHUB_OUTPUT"
  test:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        tier: ${{ fromJSON(needs.list.outputs.tiers) }}
    env:
      TIER: ${{ matrix.tier }}
      TEST_SEED: ${{ github.run_number }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds a released commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: deploy/test "$TIER"
