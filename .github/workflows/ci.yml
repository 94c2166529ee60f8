name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  static:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: .ci/run static

  # Its result changes without a commit, so it is no stage of .ci/run.
  audit:
    runs-on: ubuntu-latest
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm audit --omit=dev

  test:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    needs: static
    strategy:
      fail-fast: false
      matrix:
        # The daily run names no stage, and so runs them all.
        stages: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '["--all"]' || '["test", "io", "releases package", "browser nemesis"]') }}
    # The tests need Debian's packages, and root for loop devices and network namespaces.
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          # The compatibility tests build earlier releases from the history.
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v5
        with:
          path: |
            ~/.npm
            .kvorum/builds
          key: ${{ matrix.stages }}-${{ hashFiles('package-lock.json', 'test/system/releases/releases.ts') }}
      - uses: mamba-org/setup-micromamba@v3
        # Only daily stages install programs from conda-forge.
        if: matrix.stages == '--all'
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ matrix.stages }}
