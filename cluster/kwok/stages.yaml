# KWOK stages that simulate the kubelet. Pod annotations control the behavior. Set them in the Pod template, on a running
# Pod, or on the namespace (see faults.yaml).
#
#   sim/ready-delay: 3s      Time from scheduling until the Pod is Running and Ready. Defaults to 200ms.
#   sim/never-ready: "true"  The Pod is Running but not Ready until the annotation is removed. Also affects Ready Pods.
#   sim/crash: "true"        The containers crash-loop until the annotation is removed.
#   sim/stop-delay: 5s       Time that the Pod takes to terminate. Defaults to 0.
#   sim/run-time: 2s         Time that a Job Pod runs. Defaults to 500ms.
#   sim/hang: "true"         A Job Pod keeps running until the annotation is removed.
#   sim/fail: "true"         A Job Pod fails.
#   sim/exit-code: "3"       Exit code of a failed or crashed container. Defaults to 1.
#   sim/log: "text"          Termination message of a failed or crashed container, as set by FallbackToLogsOnError.
#   sim/message: "text"      Termination message of a successful Job Pod. For the component cell-setup, it defaults to
#                            a result with a UUID, because the real Job reports one.
#
# An image with the tag ":missing" causes ImagePullBackOff.
# Selector keys are jq expressions. An error in one blocks all Pods, so each expression must be valid for any Pod.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: node-initialize}
spec:
  resourceRef: {apiGroup: v1, kind: Node}
  selector:
    matchExpressions:
    - {key: '.status.conditions.[] | select( .type == "Ready" ) | .status', operator: NotIn, values: ["True"]}
  next:
    statusTemplate: |
      {{ $now := Now }}
      conditions:
      {{ range NodeConditions }}
      - {type: {{ .type | Quote }}, status: {{ .status | Quote }}, reason: {{ .reason | Quote }}, message: {{ .message | Quote }}, lastHeartbeatTime: {{ $now | Quote }}, lastTransitionTime: {{ $now | Quote }}}
      {{ end }}
      addresses:
      - {type: InternalIP, address: {{ NodeIP | Quote }}}
      - {type: Hostname, address: {{ NodeName | Quote }}}
      nodeInfo: {architecture: amd64, bootID: "", containerRuntimeVersion: {{ printf "kwok-%s" Version }}, kernelVersion: sim, kubeProxyVersion: "", kubeletVersion: {{ printf "kwok-%s" Version }}, machineID: "", operatingSystem: linux, osImage: sim, systemUUID: ""}
      phase: Running
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: pod-run}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: '(.spec.containers + .spec.initContainers) | .[] | select( .image | endswith(":missing") ) | .name', operator: DoesNotExist}
    # Matches Pending Pods, and Running Pods whose readiness differs from what their annotations specify.
    - operator: In
      values: ["yes"]
      key: >-
        ( .metadata.annotations // {} ) as $a | ( [ .status.conditions[]? | select( .type == "Ready" ) | .status ][0] == "True" ) as $ready |
        if $a["sim/crash"] == "true" then "no" elif .status.phase == "Pending" then "yes"
        elif .status.phase == "Running" and $ready == ( $a["sim/never-ready"] == "true" ) then "yes" else "no" end
  delay:
    durationMilliseconds: 200
    durationFrom: {expressionFrom: '.metadata.annotations["sim/ready-delay"]'}
  next:
    statusTemplate: |
      {{ $now := Now }}
      {{ $a := or .metadata.annotations dict }}
      {{ $ready := "True" }}
      {{ if eq ( or ( index $a "sim/never-ready" ) "" ) "true" }}{{ $ready = "False" }}{{ end }}
      {{ $n := 0 }}
      {{ range ( or .status.containerStatuses list ) }}{{ $n = .restartCount }}{{ end }}
      conditions:
      - {type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }}}
      - {type: ContainersReady, status: {{ $ready | Quote }}, lastTransitionTime: {{ $now | Quote }}}
      - {type: Ready, status: {{ $ready | Quote }}, lastTransitionTime: {{ $now | Quote }}}
      containerStatuses:
      {{ range .spec.containers }}
      - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, imageID: {{ .image | Quote }}, ready: {{ eq $ready "True" }}, started: true, restartCount: {{ $n }}, state: {running: {startedAt: {{ $now | Quote }}}}}
      {{ end }}
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, imageID: {{ .image | Quote }}, ready: true, restartCount: 0, state: {terminated: {exitCode: 0, reason: Completed, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }}}}}
      {{ end }}
      hostIP: {{ NodeIPWith .spec.nodeName | Quote }}
      {{ $ip := or .status.podIP ( PodIPWith .spec.nodeName ( or .spec.hostNetwork false ) ( or .metadata.uid "" ) ( or .metadata.name "" ) ( or .metadata.namespace "" ) ) }}
      podIP: {{ $ip | Quote }}
      podIPs:
      - ip: {{ $ip | Quote }}
      phase: Running
      startTime: {{ or .status.startTime $now | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: pod-image-missing}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: .status.phase, operator: In, values: [Pending]}
    - {key: '(.spec.containers + .spec.initContainers) | .[] | select( .image | endswith(":missing") ) | .name', operator: Exists}
    - {key: '.status.containerStatuses.[].name', operator: DoesNotExist}
  next:
    event: {type: Warning, reason: Failed, message: 'Failed to pull image: not found'}
    statusTemplate: |
      {{ $now := Now }}
      containerStatuses:
      {{ range .spec.containers }}
      - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, imageID: "", ready: false, started: false, restartCount: 0, state: {waiting: {reason: ImagePullBackOff, message: {{ printf "Back-off pulling image %s" .image | Quote }}}}}
      {{ end }}
      conditions:
      - {type: Ready, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }}}
      - {type: ContainersReady, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }}}
      phase: Pending
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: pod-crash}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: .status.phase, operator: In, values: [Pending, Running]}
    - {key: '.metadata.annotations["sim/crash"]', operator: In, values: ["true"]}
    - {key: '(.spec.containers + .spec.initContainers) | .[] | select( .image | endswith(":missing") ) | .name', operator: DoesNotExist}
  delay: {durationMilliseconds: 1000}
  next:
    event: {type: Warning, reason: BackOff, message: 'Back-off restarting failed container'}
    statusTemplate: |
      {{ $now := Now }}
      {{ $a := or .metadata.annotations dict }}
      {{ $n := 0 }}
      {{ range ( or .status.containerStatuses list ) }}{{ $n = .restartCount }}{{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, imageID: {{ .image | Quote }}, ready: false, started: false, restartCount: {{ add1 $n }}, state: {waiting: {reason: CrashLoopBackOff, message: 'back-off restarting failed container'}}, lastState: {terminated: {exitCode: {{ or ( index $a "sim/exit-code" ) "1" }}, reason: Error, message: {{ or ( index $a "sim/log" ) "" | Quote }}, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }}}}}
      {{ end }}
      conditions:
      - {type: Ready, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }}}
      - {type: ContainersReady, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }}}
      phase: Running
      startTime: {{ or .status.startTime $now | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: job-pod-complete}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
    - {key: .status.phase, operator: In, values: [Running]}
    - {key: '.metadata.ownerReferences.[].kind', operator: In, values: [Job]}
    - {key: '.metadata.annotations["sim/crash"]', operator: NotIn, values: ["true"]}
    - {key: '.metadata.annotations["sim/hang"]', operator: NotIn, values: ["true"]}
  delay:
    durationMilliseconds: 500
    durationFrom: {expressionFrom: '.metadata.annotations["sim/run-time"]'}
  next:
    statusTemplate: |
      {{ $now := Now }}
      {{ $a := or .metadata.annotations dict }}
      {{ $failed := eq ( or ( index $a "sim/fail" ) "" ) "true" }}
      {{ $code := "0" }}
      {{ $message := or ( index $a "sim/message" ) "" }}
      {{ if and ( eq $message "" ) ( eq ( or ( index ( or .metadata.labels dict ) "app.kubernetes.io/component" ) "" ) "cell-setup" ) }}{{ $message = printf "{%q:%q,%q:{%q:%q}}" "outcome" "passed" "params" "uuid" .metadata.uid }}{{ end }}
      {{ if $failed }}{{ $code = or ( index $a "sim/exit-code" ) "1" }}{{ $message = or ( index $a "sim/log" ) "" }}{{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, imageID: {{ .image | Quote }}, ready: false, started: false, restartCount: 0, state: {terminated: {exitCode: {{ $code }}, reason: {{ if $failed }}Error{{ else }}Completed{{ end }}, message: {{ $message | Quote }}, startedAt: {{ $now | Quote }}, finishedAt: {{ $now | Quote }}}}}
      {{ end }}
      conditions:
      - {type: Ready, status: "False", reason: {{ if $failed }}PodFailed{{ else }}PodCompleted{{ end }}, lastTransitionTime: {{ $now | Quote }}}
      - {type: ContainersReady, status: "False", reason: {{ if $failed }}PodFailed{{ else }}PodCompleted{{ end }}, lastTransitionTime: {{ $now | Quote }}}
      phase: {{ if $failed }}Failed{{ else }}Succeeded{{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: pod-delete}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
    - {key: .metadata.deletionTimestamp, operator: Exists}
  delay:
    durationMilliseconds: 0
    durationFrom: {expressionFrom: '.metadata.annotations["sim/stop-delay"]'}
  next: {delete: true, finalizers: {empty: true}}
