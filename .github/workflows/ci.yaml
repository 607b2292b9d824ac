# Tests a change: the core suite, the CI tier and one shard.
name: CI
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    # The tests expect Debian 12's packages, and the lints this version of Rust. Sandboxes need the
    # privileges and the host's cgroups, and the init process reaps what tests leave.
    container:
      image: rust:1.100-bookworm
      options: --privileged --cgroupns=host --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The changes since the base choose the shard.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to another user than the container's.
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
        env:
          TEST_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
