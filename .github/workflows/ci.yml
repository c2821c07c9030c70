# Runs the stages of .ci/run as parallel jobs: the gate for a change, and everything daily or on request.
# A version tag runs the gate, and then publishes a release.
name: CI

on:
  push:
    branches: [main]
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        env:
          SCOPE: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'gate' || 'all' }}
        run: |
          stages=$(.ci/run jobs "$SCOPE")
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    # The stages need root on Debian. Tests create network namespaces, mount file systems,
    # leave orphans to be reaped, and keep the servers' data in memory.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 8g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # lint and the compatibility tests read the released commits
          persist-credentials: false
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # Each stage compiles other packages, or with other flags. A job starts from the newest cache of its stage.
      - uses: actions/cache@v6
        with:
          path: |
            /root/.cache/go-build
            /go/pkg/mod
          key: go-${{ matrix.stage }}-${{ hashFiles('**/go.sum') }}-${{ github.sha }}
          restore-keys: go-${{ matrix.stage }}-${{ hashFiles('**/go.sum') }}-
      - name: Run the stage
        env:
          STAGE: ${{ matrix.stage }}
          FRESH_SEEDS: ${{ github.event_name == 'schedule' }}
        run: HOME=/root .ci/run "$STAGE"

  # Not a stage, because its result depends on an online database and can change without a commit.
  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container:
      image: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check the programs and the public packages
        run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/... ./election/... ./locks/... ./monitor/... ./topology/...

  # The one check that a branch rule has to require, whichever stages exist.
  passed:
    if: always()
    needs: stage
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - env:
          RESULT: ${{ needs.stage.result }}
        run: test "$RESULT" = success

  dist:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # git describe could choose a release candidate's tag on the same commit.
      - name: Build
        run: VERSION="$GITHUB_REF_NAME" make dist
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist/
          if-no-files-found: error
          overwrite: true

  # The only job that may write. It runs no code of the checkout or its dependencies.
  release:
    needs: [passed, dist]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: dist
      # The release stays a draft until it has all files. A rerun completes a draft, and never changes a published release.
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
        run: |
          sha256sum --check --strict SHA256SUMS
          case $TAG in *-*) prerelease=true ;; *) prerelease=false ;; esac
          draft=$(gh api --paginate "repos/$GH_REPO/releases" --jq '.[] | select(.tag_name == env.TAG) | .draft')
          if [ "$draft" = false ]; then
            gh release download "$TAG" --pattern SHA256SUMS --output - | cmp - SHA256SUMS && exit
            echo "::error::$TAG is already published, but not with these files. Tag a new version."
            exit 1
          fi
          if [ -z "$draft" ]; then
            gh release create "$TAG" --draft --verify-tag --title "Lockstep ${TAG#v}" \
              --notes "Read the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/CHANGELOG.md) before you upgrade."
          fi
          gh release upload "$TAG" --clobber ./*
          gh release edit "$TAG" --draft=false --prerelease="$prerelease"
