#!/usr/bin/env bash
# package-chart.sh CHART_DIR VERSION IMAGE_REPOSITORY IMAGE_DIGEST OUTPUT_DIR
# Packages the chart of a release as OUTPUT_DIR/openstack-operator-VERSION.tgz.
set -euo pipefail
usage='usage: package-chart.sh CHART_DIR VERSION IMAGE_REPOSITORY IMAGE_DIGEST OUTPUT_DIR'
source=${1:?$usage} version=${2:?$usage} repository=${3:?$usage} digest=${4:?$usage} out=${5:?$usage}
helm=$(command -v helm || "$(dirname "$0")/../cluster/tool.sh" helm)

chart=$(mktemp -d); trap 'rm -rf "$chart"' EXIT
cp -R "$source/." "$chart"
sed -i -E "s|(/image-repository:).*|\1 $repository|; s|(/image-digest:).*|\1 $digest|" "$chart/Chart.yaml"
"$helm" package "$chart" --version "$version" --app-version "$version" --destination "$out"
