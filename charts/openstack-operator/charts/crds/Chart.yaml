# A Helm release is stored in a Secret of at most 1 MiB. It contains the rendered manifests and the files of the main
# chart, but not the files of subcharts. In a subchart, each CRD is therefore stored once instead of twice.
apiVersion: v2
name: crds
description: The CRDs of openstack-operator.
# The subchart is released only as part of the main chart, so this version does not change.
version: 0.0.0
