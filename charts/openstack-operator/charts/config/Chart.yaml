# A Helm release omits the files of subcharts, so this subchart keeps the sources of the templates out of its Secret.
apiVersion: v2
name: config
description: The manifests that the templates of openstack-operator render.
# The subchart is released only as part of the main chart, so this version does not change.
version: 0.0.0
