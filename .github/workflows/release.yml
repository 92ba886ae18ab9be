name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml
    with:
      parts: '["gate"]'

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The images contain libraries and tools of the system that builds them, which must be Debian 12.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          # Packages are numbered by commit count.
          fetch-depth: 0
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/toolchains >>"$GITHUB_PATH"
      - run: rustup target add aarch64-unknown-linux-gnu
      - run: scripts/release "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: target/dist
          if-no-files-found: error
          # GitHub allows a failed job to be repeated for 30 days, and `publish` then needs these files.
          retention-days: 30

  # This job is separate, so that the build and its dependencies never have permission to write to the repository.
  publish:
    needs: [build, tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
      - name: Create the release and attach the files
        run: |
          changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/changelog.md"
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "${GITHUB_REF_NAME#v}" --notes "Read the [changelog]($changelog) before you upgrade."
        env:
          GH_TOKEN: ${{ github.token }}
