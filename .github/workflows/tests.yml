name: Release tests

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:
  workflow_call:
    inputs:
      parts:
        description: The parts of tests/release-steps.txt, as a JSON list
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: echo "parts=$(scripts/test release --weekly-parts)" >>"$GITHUB_OUTPUT"

  test:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(inputs.parts || needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests need Debian 12 and root. They create namespaces, cgroups and loop devices.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --volume /dev:/dev --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility checks compare with an earlier commit, and packages are numbered by commit count.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory '*'
      - run: rustup component add clippy rustfmt && rustup target add aarch64-unknown-linux-gnu
      - run: scripts/toolchains >>"$GITHUB_PATH"
      - run: scripts/prepare && scripts/rocksdb
      - name: Load the kernel module that Kubernetes needs
        if: matrix.part == 'deployment'
        run: apt-get update && apt-get install --yes kmod && modprobe br_netfilter
      - run: scripts/test release "$PART"
        env:
          PART: ${{ matrix.part }}
      - name: Pack the logs, which include sparse disk images after a failure
        if: always()
        run: mkdir -p target/failures target/release-tests && tar --sparse -czf logs.tar.gz target/failures target/release-tests
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ matrix.part }}
          path: logs.tar.gz
          retention-days: 14
