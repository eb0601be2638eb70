# Makes a release of each tag, with everything that people install.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  test:
    permissions:
      contents: read
    uses: ./.github/workflows/test.yml

  release:
    needs: test
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # the version is told by the tags
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.26" # the newest of these: the one in go.mod is the oldest that will do
          check-latest: true
          cache: false
      - name: Packages
        run: make package
      - name: The program has the version of its tag
        env:
          TAG: ${{ github.ref_name }}
        run: test -e "dist/requeen_${TAG#v}_linux_amd64.tar.gz"
      - name: Images
        env:
          TAG: ${{ github.ref_name }}
        shell: bash # with pipefail
        run: |
          sudo apt-get update -q
          sudo apt-get install -qy qemu-user-static # runs apt in the image for arm64
          for arch in arm64 amd64; do
            docker build --pull --platform "linux/$arch" -f internal/packaging/Dockerfile -t requeen -t "requeen:$TAG" .
            docker run --rm --platform "linux/$arch" -v "$RUNNER_TEMP:/work" requeen -version | grep -F "${TAG#v}"
            docker save requeen:latest "requeen:$TAG" | gzip -n >"dist/requeen_${TAG#v}_image_$arch.tar.gz"
          done
          cd dist
          sha256sum requeen_*_image_*.tar.gz >>SHA256SUMS
      # release-notes.md stands above the list of changes: write it anew before each tag.
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ github.ref_name }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }} # as v1.0.0-rc.1
        run: gh release create "$TAG" --verify-tag --prerelease="$PRERELEASE" --notes-file .github/release-notes.md --generate-notes dist/*

  # Pushes the release's images to GitHub's registry. The repository variable IMAGE has the full name there,
  # HOST/OWNER/NAME in lower case. Without it this job is skipped, and the images are only files of the release.
  publish:
    needs: release
    if: vars.IMAGE != ''
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    steps:
      - name: Push
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          IMAGE: ${{ vars.IMAGE }}
          TAG: ${{ github.ref_name }}
        run: |
          gh release download "$TAG" --pattern 'requeen_*_image_*.tar.gz'
          echo "$GH_TOKEN" | docker login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin
          for arch in amd64 arm64; do
            docker load -i "requeen_${TAG#v}_image_$arch.tar.gz"
            docker tag "requeen:$TAG" "$IMAGE:$TAG-$arch"
            docker push "$IMAGE:$TAG-$arch"
          done
          tags=(--tag "$IMAGE:$TAG")
          [[ $TAG == *-* ]] || tags+=(--tag "$IMAGE:latest") # not for a pre-release
          docker buildx imagetools create "${tags[@]}" "$IMAGE:$TAG-amd64" "$IMAGE:$TAG-arm64"
