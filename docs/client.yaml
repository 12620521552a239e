# A Pod with the OpenStack client for the control plane `cloud`. To create its clouds.yaml, see docs/tutorials/launch-an-instance.md
apiVersion: v1
kind: Pod
metadata:
  name: client
spec:
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 42425
    runAsGroup: 42425
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: openstack
      image: quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble
      command: [sleep, infinity]
      workingDir: /tmp
      env:
        - { name: OS_CLOUD, value: cloud }
        - { name: OS_CLIENT_CONFIG_FILE, value: /tmp/clouds.yaml }
        - { name: HOME, value: /tmp }
        - { name: PYTHONWARNINGS, value: ignore }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
