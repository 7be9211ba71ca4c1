name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  lab:
    name: test/run on Debian 12 (${{ matrix.part }})
    runs-on: ubuntu-24.04
    timeout-minutes: 115
    strategy:
      fail-fast: false
      matrix:
        # A change gets the default and the slow tier. Nightly and on request, the parts of the full tier run side by side.
        part: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '["default"]' || '[1, 2, 3, 4, 5, 6]') }}
    # The lab makes namespaces, cgroups, loop devices and FUSE mounts.
    container:
      image: debian:12
      options: --privileged --init --volume /dev:/dev --tmpfs /run:exec
    steps:
      - name: Install git and Python
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git python3
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the upgrade tests start from released commits
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: matrix.part == 'default'
        run: .ci/run
        timeout-minutes: 100
      - if: matrix.part != 'default'
        run: test/run --full --part ${{ matrix.part }}/${{ strategy.job-total }}
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: test-results-${{ matrix.part }}
          path: build/test

  full:
    name: The full tier, merged
    needs: lab
    if: ${{ !cancelled() && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          pattern: test-results-[0-9]
          merge-multiple: true
          path: build/test
      - run: test/run --merge

  new-seeds:
    name: Search with new seeds
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # A finding is a report about the product, and says nothing about the commit that happened to be tested.
    continue-on-error: true
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: test/run --new-seeds
      - if: failure()
        run: |
          { echo '```'; head -c 500000 build/test/new-seeds-*/findings.txt; echo '```'; } >> "$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: new-seeds
          path: build/test

  advisories:
    name: Advisories for the carried libraries
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install pip-audit && pip-audit --strict --disable-pip --require-hashes --requirement pkg/carried.txt

  python:
    name: test/run on Python ${{ matrix.python }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.13", "3.14"]  # those of Solaris and OmniOS, and of OpenIndiana; the job lab has the newest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the compatibility tests read released commits
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: test/run --python python${{ matrix.python }}
      - if: ${{ !cancelled() }}
        run: test/run --python python${{ matrix.python }} --slow
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: test-results-python-${{ matrix.python }}
          path: build/test

  real-host:
    name: test/real-host on ${{ matrix.system }} ${{ matrix.release }}
    runs-on: ubuntu-24.04
    # The limits of the steps add up to less, so that the last steps always have time to save the report.
    timeout-minutes: 260
    strategy:
      fail-fast: false
      matrix:
        include:  # the images that have gcc
          - {system: omnios, release: r151054-build}
          - {system: omnios, release: r151058-build}
          - {system: openindiana, release: 202604-build}
          - {system: solaris, release: 11.4-gcc}
    env:
      # Each action copies the checkout to the same path, leaves its machine running, and gives ssh this name for it.
      MACHINE: ${{ matrix.system }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the package's version counts the commits
          persist-credentials: false
      - if: matrix.system == 'omnios'
        uses: vmactions/omnios-vm@v1
        timeout-minutes: 30
        with:
          release: ${{ matrix.release }}
      - if: matrix.system == 'openindiana'
        uses: vmactions/openindiana-vm@v1
        timeout-minutes: 30
        with:
          release: ${{ matrix.release }}
      - if: matrix.system == 'solaris'
        uses: vmactions/solaris-vm@v1
        timeout-minutes: 30
        with:
          release: ${{ matrix.release }}
      - if: matrix.system == 'omnios'
        run: test/update-host "$MACHINE"
        timeout-minutes: 30
      - name: Run test/real-host
        timeout-minutes: 180
        shell: bash
        # The copy of the output remains even if the machine hangs or panics.
        run: |
          mkdir -p out
          ssh -n -o ServerAliveInterval=60 "$MACHINE" \
            "'$GITHUB_WORKSPACE/test/real-host' --yes --lofi --claims='--slow 3' --report /var/tmp/report.txt" \
            2>&1 | tee out/output.txt
      - name: Fetch the report, finished or not
        if: always()
        timeout-minutes: 5
        run: mkdir -p out && ssh -n -o ConnectTimeout=60 "$MACHINE" cat /var/tmp/report.txt > out/report.txt
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: report-${{ matrix.system }}-${{ matrix.release }}
          path: out
