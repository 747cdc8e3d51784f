name: ci
on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: golang:1.26-bookworm # Debian, as .ci/run wants it
      options: --privileged # tests make networks of their own
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the last release
      - run: apt-get update && apt-get install -y --no-install-recommends npm
      - run: git config --global --add safe.directory "$PWD" # go build asks git for the commit
      - run: .ci/run

  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make release VERSION="$GITHUB_REF_NAME"
      - run: gh release create "$GITHUB_REF_NAME" dist/* --notes "See CHANGELOG.md"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: |
          echo "$TOKEN" | docker login --username minitrue --password-stdin
          skopeo copy --all oci-archive:dist/minitrue-"$GITHUB_REF_NAME"-oci.tar docker://minitrue/minitrue:"$GITHUB_REF_NAME"
        env:
          TOKEN: ${{ secrets.REGISTRY_TOKEN }}
