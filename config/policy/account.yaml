# What the operator's account may not do though its ClusterRole would let it: it is to make clouds, and to be of no use for
# anything else, whoever has its token. Kubernetes checks it at each write. It holds for every account that may write the
# status of our resources and has openstack-operator in its name, wherever it is installed: kustomize's namePrefix, nameSuffix
# and namespace change nothing. Whoever gives the account another name altogether has to write that here.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openstack-operator-account
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources: [secrets, services, persistentvolumeclaims, pods]
      - apiGroups: [apps]
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources: [deployments, statefulsets, daemonsets]
      - apiGroups: [batch]
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources: [jobs]
      - apiGroups: [openstack.k8s.io]
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources: ['*']
  matchConditions:
    - name: by-the-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*openstack-operator[^:]*$')
        && authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').namespace(request.namespace)
        .check('update').allowed()
  variables:
    - name: at
      expression: request.resource.resource + ' ' + request.namespace + '/' + request.name
    - name: isResource
      expression: request.resource.group == 'openstack.k8s.io'
    # By which the operator knows what it has made: it is no cloud's.
    - name: isKey
      expression: >-
        request.resource.resource == 'secrets' && request.name == 'openstack-operator-digest-key'
        && request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':')
    - name: before
      expression: 'request.operation == "CREATE" ? object : oldObject'
    - name: after
      expression: 'request.operation == "DELETE" ? oldObject : object'
    # A resource of ours controls it: a service of a control plane, or what was made for one.
    - name: wasControlled
      expression: >-
        variables.before.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.?controller.orValue(false) && owner.apiVersion.startsWith('openstack.k8s.io/'))
    - name: isControlled
      expression: >-
        variables.after.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.?controller.orValue(false) && owner.apiVersion.startsWith('openstack.k8s.io/'))
    # By a person who may change it: the operator cannot write that itself.
    - name: wasHandedOver
      expression: variables.before.metadata.?annotations['openstack.k8s.io/allow-adoption-by'].hasValue()
    # So it is by its label, its proof, or who controls it.
    - name: wasOurs
      expression: >-
        variables.wasControlled || variables.wasHandedOver
        || variables.before.metadata.?labels['app.kubernetes.io/managed-by'].orValue('') == 'openstack-operator'
        || variables.before.metadata.?annotations['openstack.k8s.io/signature'].hasValue()
    - name: isSameInside
      expression: >-
        request.operation == 'UPDATE' && object.?spec == oldObject.?spec && object.?data == oldObject.?data
    # Otherwise a first write could make it ours, and a second one do as it likes; or an owner that is none have it deleted.
    - name: isAsMuchOurs
      expression: >-
        request.operation == 'UPDATE' && object.metadata.?labels == oldObject.metadata.?labels
        && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
        && object.metadata.?annotations['openstack.k8s.io/signature'] == oldObject.metadata.?annotations['openstack.k8s.io/signature']
        && object.metadata.?annotations['openstack.k8s.io/allow-adoption-by'] == oldObject.metadata.?annotations['openstack.k8s.io/allow-adoption-by']
  validations:
    - expression: "!request.namespace.startsWith('kube-')"
      messageExpression: "variables.at + ': the operator changes nothing in the namespaces of Kubernetes'"
    - expression: >-
        variables.isResource || variables.isKey || request.operation == 'DELETE'
        || (request.operation == 'UPDATE' && (variables.wasHandedOver || !variables.wasOurs))
        || variables.after.metadata.?labels['app.kubernetes.io/managed-by'].orValue('') == 'openstack-operator'
      messageExpression: "variables.at + ': what the operator makes has the label app.kubernetes.io/managed-by=openstack-operator'"
    # What is adopted is handed over by who may change it: the operator cannot make anything its own.
    - expression: variables.isResource || variables.isKey || variables.wasOurs
      messageExpression: >-
        variables.at + ': the operator did not make it, and leaves it as it is; whoever wants to hand it over
        annotates it with openstack.k8s.io/allow-adoption-by'
    - expression: >-
        !variables.isResource
        || (request.operation == 'CREATE' && variables.isControlled)
        || (request.operation == 'DELETE' && variables.wasControlled)
        || (request.operation == 'UPDATE' && variables.wasOurs && (variables.isControlled || variables.isSameInside))
        || (variables.isSameInside && variables.isAsMuchOurs)
      messageExpression: >-
        variables.at + ": its spec is a person's; the operator writes those alone that it makes for a control plane; whoever
        wants to hand it over to one annotates it with openstack.k8s.io/allow-adoption-by"
    - expression: "request.resource.resource != 'secrets' || request.operation != 'CREATE' || object.?type.orValue('Opaque') == 'Opaque'"
      messageExpression: "variables.at + ': the operator makes Secrets of the type Opaque alone, not ' + object.type"
    - expression: >-
        request.resource.resource != 'services' || request.operation == 'DELETE' || variables.isSameInside
        || (object.spec.?type.orValue('ClusterIP') != 'ExternalName' && object.spec.?externalIPs.orValue([]).size() == 0)
      messageExpression: "variables.at + ': a Service of the operator leads to its Pods, by no external name or address'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openstack-operator-pods
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: ['*']
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets]
      - apiGroups: [batch]
        apiVersions: ['*']
        operations: [CREATE, UPDATE]
        resources: [jobs]
  matchConditions:
    - name: by-the-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*openstack-operator[^:]*$')
        && authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').namespace(request.namespace)
        .check('update').allowed()
    # What somebody else has put there is not of its doing while it leaves the Pods as they are.
    - name: other-pods
      expression: request.operation == 'CREATE' || object.spec.template.spec != oldObject.spec.template.spec
  variables:
    - name: at
      expression: request.resource.resource + ' ' + request.namespace + '/' + request.name
    - name: pod
      expression: object.spec.template.spec
    - name: containers
      expression: variables.pod.containers + variables.pod.?initContainers.orValue([])
    - name: volumes
      expression: variables.pod.?volumes.orValue([])
    # Parts on nodes: their namespace admits them, and they run on nodes alone that somebody has labelled for this cloud.
    - name: isNodePart
      expression: >-
        request.resource.resource == 'daemonsets'
        && namespaceObject.metadata.?labels['pod-security.kubernetes.io/enforce'].orValue('') == 'privileged'
        && ['openstack.k8s.io/network', 'openstack.k8s.io/compute'].exists(role,
        variables.pod.?nodeSelector[role].orValue('').startsWith(request.namespace + '.'))
  validations:
    # One that looks after its own namespace alone has the cloud there.
    - expression: >-
        !request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':')
        || !authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').check('update').allowed()
      messageExpression: "variables.at + ': a cloud has a namespace of its own, and not that of the operator'"
    - expression: >-
        variables.pod.?automountServiceAccountToken.orValue(true) == false
        && variables.pod.?serviceAccountName.orValue('default') in ['', 'default']
        && variables.volumes.all(volume, !volume.?projected.sources.orValue([]).exists(source, has(source.serviceAccountToken)))
      messageExpression: "variables.at + ': Pods of a cloud have no account in the API'"
    - expression: >-
        variables.isNodePart || (
        !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) && !variables.pod.?hostIPC.orValue(false)
        && variables.volumes.all(volume, !has(volume.hostPath))
        && variables.containers.all(container,
        !container.?securityContext.privileged.orValue(false)
        && container.?securityContext.allowPrivilegeEscalation.orValue(true) == false
        && container.?securityContext.capabilities.add.orValue([]).size() == 0
        && container.?ports.orValue([]).all(port, port.?hostPort.orValue(0) == 0)))
      messageExpression: >-
        variables.at + ': only a DaemonSet has a part in its nodes, in a namespace with the label
        pod-security.kubernetes.io/enforce=privileged, and on nodes with the label openstack.k8s.io/network or
        openstack.k8s.io/compute=' + request.namespace + '.NAME'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openstack-operator-account
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  policyName: openstack-operator-account
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openstack-operator-pods
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  policyName: openstack-operator-pods
  validationActions: [Deny]
