# Runs the manual's commands under Docker, Compose and systemd. Emulation is too slow for the daily run.
name: Guest

on:
  schedule:
    - cron: '43 4 * * 0'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  guest:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    # The build needs Debian's packages, and root for mounts.
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade builds the last release from the history.
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v5
        with:
          path: |
            /opt/kvorum-base-image
            /opt/kvorum-guest
          key: guest-${{ hashFiles('.ci/install', 'cluster/deploy/Dockerfile', 'test/stress/guest/build-system.sh') }}
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/install guest
      - run: npm run stress -- guest
