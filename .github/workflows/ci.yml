name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      commands: ${{ steps.plan.outputs.commands }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: plan
        run: |
          case "$GITHUB_EVENT_NAME" in
            schedule | workflow_dispatch) commands="$(tests/runner/jobs)" ;;
            *) commands=.ci/run ;;
          esac
          echo "commands=$(jq --raw-input . <<<"$commands" | jq --compact-output --slurp .)" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.command }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.plan.outputs.commands) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # Tests make namespaces, mounts and loop devices, and leave orphans for an init to reap.
      options: --privileged --init --volume /dev:/dev
    env:
      NIGHTLY: ${{ matrix.command != '.ci/run' }}
      CACHES: |
        ~/.cache/ccache
        ~/.cache/holdfast
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends git ca-certificates zstd bzip2
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # lint and the checks of releases read the history
          persist-credentials: false
      # A job that compiles or lints more than .ci/run keeps a cache of its own. The others use that of the last push.
      - id: cache
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.CACHES }}
          key: ${{ matrix.command }}@${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: |
            ${{ matrix.command }}@
            .ci/run@
      - if: env.NIGHTLY == 'true'
        uses: actions/setup-go@v5
        with:
          go-version-file: tests/tools/go.mod
          cache-dependency-path: tests/*/go.sum
      - if: env.NIGHTLY == 'true'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ${{ matrix.command }}
      - if: >-
          always() && steps.cache.outcome == 'success' &&
          contains(fromJSON('[".ci/run", "scripts/test --part rest", "scripts/nightly --short lint",
          "scripts/nightly asan", "scripts/nightly tsan"]'), matrix.command)
        uses: actions/cache/save@v4
        with:
          path: ${{ env.CACHES }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs-${{ strategy.job-index }}
          path: build/*/test-logs
