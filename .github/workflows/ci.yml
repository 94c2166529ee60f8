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
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The tests need Debian's packages, and root for loop devices and network namespaces.
    container:
      image: node:20-bookworm
      options: --init --privileged
    env:
      IS_DAILY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility tests build earlier releases from the history.
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - if: env.IS_DAILY != 'true'
        run: .ci/run
      - if: env.IS_DAILY == 'true'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - if: env.IS_DAILY == 'true'
        run: .ci/run --all
