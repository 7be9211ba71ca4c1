# Publishes a release for a version tag; see docs/developer/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

# Each run reads the releases before it, and replaces the whole repository.
concurrency: release

jobs:
  build:
    name: pkg/build on OmniOS
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the package's version counts the commits
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Fetch the carried libraries and the earlier releases
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          python3 pkg/wheels.py
          mkdir -p build/earlier
          gh api --paginate "repos/$GITHUB_REPOSITORY/releases" > build/tags \
            --jq '.[] | select(.draft | not) | select(any(.assets[]; .name | endswith(".p5p"))) | .tag_name'
          while read -r tag; do gh release download "$tag" --pattern '*.p5p' --dir build/earlier; done < build/tags
      - name: Write the signing key, if there is one
        env:
          KEY: ${{ secrets.SIGNING_KEY }}
          CERTIFICATE: ${{ vars.SIGNING_CERTIFICATE }}
          CHAIN: ${{ vars.SIGNING_CHAIN }}
        run: |
          umask 077
          mkdir build/signing
          [ -z "$KEY" ] || printf '%s\n' "$KEY" > build/signing/key
          [ -z "$CERTIFICATE" ] || printf '%s\n' "$CERTIFICATE" > build/signing/certificate
          [ -z "$CHAIN" ] || printf '%s\n' "$CHAIN" > build/signing/chain
      # This action can read the key and change the package, so it is pinned, and takes no image from a cache.
      - uses: vmactions/omnios-vm@027e3ec08fed6fb740ab5f300c2605f9de02997a  # v1.3.4
        env:
          TAG: ${{ github.ref_name }}
        with:
          release: r151054
          disable-cache: true
          usesh: true
          envs: TAG
          prepare: command -v git || pkg install developer/versioning/git
          run: |
            set -e
            git config --global --add safe.directory "$PWD"
            set -- --release "$TAG" --earlier build/earlier
            for name in key certificate chain; do
              [ ! -f "build/signing/$name" ] || set -- "$@" "--$name" "build/signing/$name"
            done
            pkg/build "$@"
      - uses: actions/upload-artifact@v4
        with:
          name: files
          path: build/release/files
          if-no-files-found: error
      - uses: actions/upload-pages-artifact@v4
        with:
          path: build/release/origin
          retention-days: 30  # once the release exists, only its failed jobs can run again

  files:
    name: Attach the archive to the release
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: files
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Sundog ${GITHUB_REF_NAME#v}" \
            --notes "CHANGELOG.md lists the changes. Read docs/upgrade.md before you upgrade." ./*

  origin:
    name: Publish the repository
    needs: files
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
      - name: Request a manifest as pkg does, with encoded slashes
        env:
          ORIGIN: ${{ steps.pages.outputs.page_url }}
        run: |
          fetch() { curl --fail --silent --show-error --retry 10 --retry-all-errors "${ORIGIN%/}/$1"; }
          fetch versions/0/
          name=service/high-availability/sundog
          fetch catalog/1/catalog.base.C > catalog
          manifest=$(jq -r --arg name "$name" '($name | @uri) + "@" + (.sundog[$name][-1].version | @uri)' catalog)
          fetch "manifest/0/$manifest" > /dev/null
