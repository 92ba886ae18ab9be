name: CI

on:
  push:
    branches: [main]
  pull_request:
  # New advisories appear without a commit.
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # This job needs no privileges. The job `test` starts only if it passes.
  quick:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory '*'
      - run: rustup component add clippy rustfmt
      - run: cargo fmt --all --check
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/toolchains >>"$GITHUB_PATH"
      - run: scripts/prepare quickstart && scripts/rocksdb
      - run: . scripts/env && cargo clippy --locked --workspace --all-targets --all-features -- -D warnings
        shell: bash
      - name: Run the unit tests, and check the source and the manual
        run: . scripts/env && cargo test --workspace --exclude simulation --lib --test source
        shell: bash

  test:
    needs: quick
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The tests need Debian 12 and root. They create network namespaces and loop devices.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --volume /dev:/dev
    env:
      HDFS_HA_QUORUM_CACHE: /opt/hdfs-ha-quorum
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility checks compare with an earlier commit, and packages are numbered by commit count.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory '*'
      - run: rustup component add clippy rustfmt
      # The cache holds downloads and tools. The target directory is outside it, because it would exceed the size limit.
      - uses: actions/cache@v4
        with:
          path: |
            /opt/hdfs-ha-quorum
            /usr/local/cargo/registry
          key: tools-${{ hashFiles('Cargo.lock', 'scripts/lib/*', 'scripts/toolchains', 'tests/java/*.xml') }}
          restore-keys: tools-
      - run: scripts/toolchains >>"$GITHUB_PATH"
      - run: CARGO_TARGET_DIR="$PWD/target" .ci/run
      - name: Pack the logs of failed scenarios, which include sparse disk images
        if: failure()
        run: mkdir -p target/failures && tar --sparse -czf failures.tar.gz target/failures
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failures
          path: failures.tar.gz
          retention-days: 14

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - name: Check the dependencies against the RustSec database
        run: make advisories
