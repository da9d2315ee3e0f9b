# Checks licences, bans, sources and advisories. See docs/testing.md#dependency-checks.
name: dependencies

on:
  pull_request:
  push:
    branches: [main]
  # A new advisory can concern code that has not changed.
  schedule:
    - cron: "17 5 * * 1"
  workflow_call:

permissions:
  contents: read

jobs:
  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/cache@v4
        with:
          path: ~/.cache/millrace/cargo-deny-*
          key: cargo-deny-${{ hashFiles('e2e/deny') }}
      - run: e2e/deny
        env:
          ADVISORIES: required
