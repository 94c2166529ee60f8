# These jobs are untried: none has run yet, so the manual claims nothing from them. They gate no push.
name: Platforms (untried)

on:
  schedule:
    - cron: '29 5 * * *'

permissions:
  contents: read

jobs:
  platform:
    name: ${{ matrix.os }} (untried)
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest, ubuntu-24.04-arm]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: npm start
        run: |
          npm start -- --detach
          npx kvorum put greeting hi
          npx kvorum cluster stop
      - name: The README's tour
        run: npm run test:project -- platform
      - run: npm test
        if: ${{ !cancelled() }}
