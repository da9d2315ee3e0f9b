# Runs the README's test command and the linters. See docs/testing.md.
name: tests

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # No stage means the first tier.
        stage: ["", lint]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The scripts install Debian's packages as root. The tests of `sendfile` need a volume on ext4 or XFS.
    container:
      image: rust:1.100-bookworm
      volumes: [/var/tmp]
      # The simulator turns address randomisation off, and keeps its disks in /dev/shm.
      options: --security-opt seccomp=unconfined --shm-size 2g
    env:
      TMPDIR: /var/tmp
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        if: matrix.stage == 'lint'
        with: { go-version: "1.27", cache: false }
      - uses: astral-sh/setup-uv@v7
      - name: Install the tools that the README names
        run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy rustfmt
          uv python install
          dirname "$(uv python find --managed-python)" >>"$GITHUB_PATH"
      - run: e2e/test ${{ matrix.stage }}
