apiVersion: v1
kind: ServiceAccount
metadata:
  name: openstack-operator
  namespace: openstack-operator
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: openstack-operator
  namespace: openstack-operator
  labels:
    app.kubernetes.io/name: openstack-operator
spec:
  # One replica is the leader. The other is a standby that keeps its caches synchronized for fast failover.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: openstack-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: openstack-operator
    spec:
      serviceAccountName: openstack-operator
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      # The token of the operator reads the Secrets of all clouds, so keep it away from the instances if possible.
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              preference:
                matchExpressions:
                  - key: openstack.k8s.io/compute
                    operator: DoesNotExist
      topologySpreadConstraints:
        # With a skew of 1, spreading would score as high as the affinity, and move the standby to a compute node.
        - maxSkew: 3
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: openstack-operator
      containers:
        - name: operator
          image: openstack-operator:dev
          imagePullPolicy: IfNotPresent
          args:
            - --log-format=json
            - --http-host=0.0.0.0
            # The web UI listens only on the Pod's loopback interface. Use `kubectl port-forward` to access it.
            - --web-port=8081
            - --allowed-images=$(ALLOWED_IMAGES)
          env:
            - name: ALLOWED_IMAGES
              valueFrom:
                configMapKeyRef:
                  name: allowed-images
                  key: images
            # Limits the JavaScript heap to half of the memory limit. Code, buffers and the young generation use the
            # rest.
            - name: NODE_OPTIONS
              value: --max-old-space-size=384
          ports:
            - name: http
              containerPort: 8080
          # On a node without free CPU time, the operator responds slowly, and a restart would only delay it further. If
          # the leader hangs, the other replica takes over the Lease without waiting for these probes.
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 1
            timeoutSeconds: 10
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 9
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: openstack-operator
  namespace: openstack-operator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: openstack-operator
