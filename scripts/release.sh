#!/usr/bin/env bash
# The steps of .github/workflows/release.yml. They work in the folder release/.
set -euo pipefail

version=$(jq -r .version package.json)
source_url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
image=ghcr.io/${GITHUB_REPOSITORY,,}

if [ "$GITHUB_REF_NAME" != "v$version" ]; then
  echo "The tag is $GITHUB_REF_NAME, but package.json has the version $version." >&2
  exit 2
fi

case "${1-}" in
context)
  npm run build-image -- --context release/context
  ;;
image)
  docker buildx build --platform linux/amd64,linux/arm64 --label "org.opencontainers.image.source=$source_url" \
    --output type=oci,dest=release/image.tar --metadata-file release/image.json release/context
  ;;
package)
  digest=$(jq -er '."containerimage.digest"' release/image.json)
  cd release/context/dist
  # npm refuses a provenance that names another repository than the manifest does.
  npm pkg set "image=$image@$digest" repository.type=git "repository.url=git+$source_url.git"
  npm pack --silent --pack-destination ../..
  ;;
publish) # holds tokens that can write, so it installs nothing and runs no script of the package
  skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GITHUB_TOKEN"
  skopeo copy --all --preserve-digests oci-archive:release/image.tar "docker://$image:$version"
  npm publish --provenance --access public --ignore-scripts "./release/drillbook-$version.tgz"
  ;;
*)
  echo "Usage: $0 context | image | package | publish" >&2
  exit 2
  ;;
esac
