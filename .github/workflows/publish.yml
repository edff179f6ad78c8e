name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0  # the image lane upgrades from the commit of the previous release
      - name: Require the tag to match the package and the chart
        run: |
          version="${GITHUB_REF_NAME#v}"
          grep -Fx "version = \"$version\"" pyproject.toml
          grep -Fx "version: $version" charts/gatehouse/Chart.yaml
          grep -Fx "appVersion: \"$version\"" charts/gatehouse/Chart.yaml
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run test-image

  publish:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write  # the release
      packages: write  # the image and the chart
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - name: Name the artifacts
        run: |
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      # Everything is built before anything is published.
      - name: Build
        run: |
          docker build --target gatehouse --tag "$IMAGE:$VERSION" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          python -m pip wheel --no-deps --wheel-dir dist .
          sed -i "0,/^  repository: \"\"$/s||  repository: $IMAGE|" charts/gatehouse/values.yaml
          sed -i "s|^  nodeSelector: {}$|  nodeSelector: {kubernetes.io/arch: amd64}|" charts/gatehouse/values.yaml
          helm package charts/gatehouse --destination dist
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$IMAGE:$VERSION"
          helm push "dist/gatehouse-$VERSION.tgz" "oci://$IMAGE/charts"
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes "See CHANGELOG.md."
