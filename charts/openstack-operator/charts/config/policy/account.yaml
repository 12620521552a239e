# Admission policies that restrict the operator's ServiceAccount further than RBAC can. They limit the damage that an
# attacker can cause with the operator's token.
# The policies apply to every ServiceAccount that has openstack-operator in its name and can update the status of
# openstack.k8s.io resources. They still apply if you set namePrefix, nameSuffix or namespace in Kustomize. If you give
# the ServiceAccount a different name, update the matchConditions below.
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
      # BEGIN: `npm run generate` derives these rules from the operator's ClusterRole. Do not edit them.
      - apiGroups: ['openstack.k8s.io']
        apiVersions: ['*']
        operations: [UPDATE]
        resources:
          - openstackbackupschedules
          - openstackcontrolplanes
          - openstackinventories
          - openstackrestores
      - apiGroups: ['openstack.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - barbicans
          - cinders
          - designates
          - glances
          - heats
          - horizons
          - keystones
          - manilas
          - mariadbs
          - memcacheds
          - neutrons
          - novas
          - octavias
          - openstackbackups
          - ovnnetworks
          - placements
          - rabbitmqs
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - secrets
      - apiGroups: ['networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - networkpolicies
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - services
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - statefulsets
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - pods
      - apiGroups: ['batch']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - jobs
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - persistentvolumeclaims
      - apiGroups: ['policy']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - poddisruptionbudgets
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - deployments
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - daemonsets
      - apiGroups: ['cert-manager.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - certificates
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - configmaps
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - serviceaccounts
      - apiGroups: ['rbac.authorization.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - roles
      - apiGroups: ['rbac.authorization.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - rolebindings
      - apiGroups: ['gateway.networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - httproutes
      - apiGroups: ['networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - ingresses
      - apiGroups: ['gateway.networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - backendtlspolicies
      - apiGroups: ['events.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE]
        resources:
          - events
      # END
  matchConditions:
    - name: is-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*openstack-operator[^:]*$')
        && authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').namespace(request.namespace)
        .check('update').allowed()
  variables:
    - name: target
      expression: request.resource.resource + ' ' + request.namespace + '/' + request.name
    - name: isResource
      expression: request.resource.group == 'openstack.k8s.io'
    # The Secret with the operator's signing key, which does not belong to a control plane.
    - name: isKey
      expression: >-
        request.resource.resource == 'secrets' && request.name == 'openstack-operator-digest-key'
        && request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':')
    - name: before
      expression: 'request.operation == "CREATE" ? object : oldObject'
    # An Event of the operator. Events have no labels or owners.
    - name: isOwnEvent
      expression: >-
        request.resource.resource == 'events' && variables.before.?reportingController.orValue('') == 'openstack-operator'
    - name: after
      expression: 'request.operation == "DELETE" ? oldObject : object'
    # Whether the object's controller is an openstack.k8s.io resource.
    - name: wasControlled
      expression: >-
        variables.before.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.?controller.orValue(false) && owner.apiVersion.startsWith('openstack.k8s.io/'))
    - name: isControlled
      expression: >-
        variables.after.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.?controller.orValue(false) && owner.apiVersion.startsWith('openstack.k8s.io/'))
    # Whether a user has allowed adoption of the object. The operator cannot add this annotation to an unmanaged object.
    - name: wasAdoptionAllowed
      expression: variables.before.metadata.?annotations['openstack.k8s.io/allow-adoption-by'].hasValue()
    # Whether the operator manages the object, based on its controller, adoption annotation, label or signature.
    - name: wasManaged
      expression: >-
        variables.wasControlled || variables.wasAdoptionAllowed
        || variables.before.metadata.?labels['app.kubernetes.io/managed-by'].orValue('') == 'openstack-operator'
        || variables.before.metadata.?annotations['openstack.k8s.io/signature'].hasValue()
    - name: isContentUnchanged
      expression: >-
        request.operation == 'UPDATE' && object.?spec == oldObject.?spec && object.?data == oldObject.?data
    # Whether the ownership metadata is unchanged. Without this check, the operator could claim an object in one request
    # and modify it in the next, or have it garbage-collected by adding a nonexistent owner.
    - name: isOwnershipUnchanged
      expression: >-
        request.operation == 'UPDATE' && object.metadata.?labels == oldObject.metadata.?labels
        && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
        && object.metadata.?annotations['openstack.k8s.io/signature'] == oldObject.metadata.?annotations['openstack.k8s.io/signature']
        && object.metadata.?annotations['openstack.k8s.io/allow-adoption-by'] == oldObject.metadata.?annotations['openstack.k8s.io/allow-adoption-by']
  validations:
    - expression: >-
        variables.isResource || variables.isOwnEvent || variables.isKey || request.operation == 'DELETE'
        || (request.operation == 'UPDATE' && (variables.wasAdoptionAllowed || !variables.wasManaged))
        || variables.after.metadata.?labels['app.kubernetes.io/managed-by'].orValue('') == 'openstack-operator'
      messageExpression: "variables.target + ': objects that the operator creates or updates must have the label app.kubernetes.io/managed-by=openstack-operator'"
    # The operator can adopt an object only after a user with write access has allowed the adoption.
    - expression: variables.isResource || variables.isOwnEvent || variables.isKey || variables.wasManaged
      messageExpression: >-
        variables.target + ': the operator must not modify objects that it did not create. To allow adoption,
        annotate the object with openstack.k8s.io/allow-adoption-by'
    - expression: >-
        !variables.isResource
        || (request.operation == 'CREATE' && variables.isControlled)
        || (request.operation == 'DELETE' && variables.wasControlled)
        || (request.operation == 'UPDATE' && variables.wasManaged && (variables.isControlled || variables.isContentUnchanged))
        || (variables.isContentUnchanged && variables.isOwnershipUnchanged)
      messageExpression: >-
        variables.target + ': the operator must not create, modify or delete a resource that does not belong to a control plane.
        To allow a control plane to adopt it, annotate it with openstack.k8s.io/allow-adoption-by'
    - expression: "request.resource.resource != 'pods' || request.operation != 'CREATE' || request.dryRun"
      messageExpression: "variables.target + ': the operator may create Pods only in a dry run'"
    - expression: >-
        request.resource.resource != 'pods' || request.operation != 'UPDATE'
        || (variables.isContentUnchanged && object.metadata.?labels == oldObject.metadata.?labels
        && object.metadata.?annotations == oldObject.metadata.?annotations
        && object.metadata.?finalizers == oldObject.metadata.?finalizers
        && (object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
        || (has(oldObject.metadata.deletionTimestamp) && object.metadata.?ownerReferences.orValue([]).size() == 0)))
      messageExpression: "variables.target + ': the operator may change a Pod only to remove its owner while it is terminating'"
    - expression: "request.resource.resource != 'secrets' || request.operation != 'CREATE' || object.?type.orValue('Opaque') == 'Opaque'"
      messageExpression: "variables.target + ': Secrets that the operator creates must have the type Opaque, not ' + object.type"
    - expression: >-
        request.resource.resource != 'services' || request.operation == 'DELETE' || variables.isContentUnchanged
        || (object.spec.?type.orValue('ClusterIP') != 'ExternalName' && object.spec.?externalIPs.orValue([]).size() == 0)
      messageExpression: "variables.target + ': Services that the operator manages must not have the type ExternalName or set externalIPs'"
    # The monitor of a control plane is the only Pod with a token. It can write only the ConfigMap with its result.
    - expression: >-
        !(request.resource.resource in ['serviceaccounts', 'roles', 'rolebindings']) || request.operation == 'DELETE'
        || (object.metadata.name.endsWith('-monitor-result')
        && object.?rules.orValue([]).all(rule, rule.apiGroups == [''] && rule.resources == ['configmaps']
        && rule.?resourceNames.orValue([]) == [object.metadata.name] && rule.verbs == ['get', 'patch'])
        && (!has(object.roleRef) || (object.roleRef.kind == 'Role' && object.roleRef.name == object.metadata.name))
        && object.?subjects.orValue([]).all(subject, subject.kind == 'ServiceAccount'
        && subject.name == object.metadata.name && subject.?namespace.orValue('') == request.namespace))
      messageExpression: "variables.target + ': the operator may grant a ServiceAccount named NAME-monitor-result access only to the ConfigMap with the same name'"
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
    - name: is-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*openstack-operator[^:]*$')
        && authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').namespace(request.namespace)
        .check('update').allowed()
    # Skips updates that do not change the Pod spec, so that changes by other users do not block the operator.
    - name: pod-spec-changed
      expression: request.operation == 'CREATE' || object.spec.template.spec != oldObject.spec.template.spec
  variables:
    - name: target
      expression: request.resource.resource + ' ' + request.namespace + '/' + request.name
    - name: pod
      expression: object.spec.template.spec
    - name: containers
      expression: variables.pod.containers + variables.pod.?initContainers.orValue([])
    - name: volumes
      expression: variables.pod.?volumes.orValue([])
    - name: isMonitor
      expression: >-
        request.resource.resource == 'deployments' && object.metadata.name.endsWith('-monitor')
        && variables.pod.?serviceAccountName.orValue('') == object.metadata.name + '-result'
    # Node agents: DaemonSets in a privileged namespace that run only on nodes that are labeled for that namespace.
    - name: isNodeAgent
      expression: >-
        request.resource.resource == 'daemonsets'
        && namespaceObject.metadata.?labels['pod-security.kubernetes.io/enforce'].orValue('') == 'privileged'
        && ['openstack.k8s.io/network', 'openstack.k8s.io/compute'].exists(role,
        variables.pod.?nodeSelector[role].orValue('').startsWith(request.namespace + '.'))
  validations:
    # Only a namespace-scoped operator can create workloads in its own namespace.
    - expression: >-
        !request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':')
        || !authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').check('update').allowed()
      messageExpression: "variables.target + ': OpenStack workloads must not run in the operator namespace. Create the resource in a different namespace'"
    - expression: >-
        (variables.isMonitor || (variables.pod.?automountServiceAccountToken.orValue(true) == false
        && variables.pod.?serviceAccountName.orValue('default') in ['', 'default']))
        && variables.volumes.all(volume, !volume.?projected.sources.orValue([]).exists(source, has(source.serviceAccountToken)))
      messageExpression: "variables.target + ': OpenStack Pods must use the default ServiceAccount and must not mount a ServiceAccount token, except for the monitor'"
    - expression: >-
        variables.isNodeAgent || (
        !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) && !variables.pod.?hostIPC.orValue(false)
        && variables.volumes.all(volume, !has(volume.hostPath))
        && variables.containers.all(container,
        !container.?securityContext.privileged.orValue(false)
        && container.?securityContext.allowPrivilegeEscalation.orValue(true) == false
        && container.?securityContext.capabilities.add.orValue([]).size() == 0
        && container.?ports.orValue([]).all(port, port.?hostPort.orValue(0) == 0)))
      messageExpression: >-
        variables.target + ': a workload with host access or elevated privileges must be a DaemonSet in a namespace with the label
        pod-security.kubernetes.io/enforce=privileged. It must select nodes whose label openstack.k8s.io/network or
        openstack.k8s.io/compute has the value ' + request.namespace + '.NAME'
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
---
# Confines the operator to the namespaces that an administrator has enabled. It also rejects new custom resources in
# other namespaces, so that their author gets the error immediately.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openstack-operator-enabled-namespaces
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [openstack.k8s.io]
        apiVersions: ['*']
        operations: [CREATE]
        resources: ['*']
      # BEGIN: `npm run generate` derives these rules from the operator's ClusterRole. Do not edit them.
      - apiGroups: ['openstack.k8s.io']
        apiVersions: ['*']
        operations: [UPDATE]
        resources:
          - openstackbackupschedules
          - openstackcontrolplanes
          - openstackinventories
          - openstackrestores
      - apiGroups: ['openstack.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - barbicans
          - cinders
          - designates
          - glances
          - heats
          - horizons
          - keystones
          - manilas
          - mariadbs
          - memcacheds
          - neutrons
          - novas
          - octavias
          - openstackbackups
          - ovnnetworks
          - placements
          - rabbitmqs
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - secrets
      - apiGroups: ['networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - networkpolicies
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - services
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - statefulsets
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - pods
      - apiGroups: ['batch']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - jobs
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - persistentvolumeclaims
      - apiGroups: ['policy']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - poddisruptionbudgets
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - deployments
      - apiGroups: ['apps']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - daemonsets
      - apiGroups: ['cert-manager.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - certificates
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - configmaps
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - serviceaccounts
      - apiGroups: ['rbac.authorization.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - roles
      - apiGroups: ['rbac.authorization.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - rolebindings
      - apiGroups: ['gateway.networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - httproutes
      - apiGroups: ['networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - ingresses
      - apiGroups: ['gateway.networking.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources:
          - backendtlspolicies
      - apiGroups: ['events.k8s.io']
        apiVersions: ['*']
        operations: [CREATE, UPDATE]
        resources:
          - events
      # END
  matchConditions:
    - name: is-new-resource-or-operator
      expression: >-
        (request.resource.group == 'openstack.k8s.io' && request.operation == 'CREATE')
        || (request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*openstack-operator[^:]*$')
        && authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').namespace(request.namespace)
        .check('update').allowed())
    - name: is-not-signing-key
      expression: >-
        !(request.resource.resource == 'secrets' && request.?name.orValue('') == 'openstack-operator-digest-key'
        && request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':'))
  validations:
    - expression: "!request.namespace.startsWith('kube-')"
      reason: Forbidden
      message: the operator must not modify objects in kube-* namespaces. Use a different namespace for the control plane
    - expression: namespaceObject.metadata.?labels['openstack.k8s.io/enabled'].orValue('') == 'true'
      reason: Forbidden
      messageExpression: >-
        'the namespace is not enabled for the operator. As a cluster administrator, run: kubectl label --overwrite namespace '
        + request.namespace + ' openstack.k8s.io/enabled=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openstack-operator-enabled-namespaces
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  policyName: openstack-operator-enabled-namespaces
  validationActions: [Deny]
