# Three nodes of the flood CLI, each with a volume: flood-0.flood, flood-1.flood and flood-2.flood. Further replicas
# join through these seeds. For your own service, start from ../service/statefulset.yaml.
#   docker build -f deploy/Dockerfile -t REGISTRY/flood . && docker push REGISTRY/flood    (then set `image` below)
#   kubectl apply -f deploy/kubernetes/flood.yaml
#   kubectl port-forward flood-0 8080    then http://127.0.0.1:8080 shows its dashboard
apiVersion: v1
kind: Service
metadata:
  name: flood
  labels:
    app.kubernetes.io/name: flood
spec:
  # A headless service, which only gives each pod a DNS name.
  clusterIP: None
  # Nodes dial each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flood
  ports:
    - name: flood
      port: 4053
      targetPort: flood
    - name: http
      port: 8080
      targetPort: http
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flood
  labels:
    app.kubernetes.io/name: flood
spec:
  serviceName: flood
  replicas: 3
  # Start all pods at once, because the startup order of nodes does not matter.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: flood
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flood
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
    spec:
      # Longer than flood.leave-timeout (4s), so that the node can flush pending messages to its peers.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      # The node does not use the environment variables of other services.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # The unprivileged user (APP_UID) of the .NET container images.
        runAsUser: 1654
        # Makes the volume writable for that user.
        fsGroup: 1654
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: flood
          image: flood
          # :: listens on all IPv4 and IPv6 addresses. --quiet keeps the payloads out of the log.
          args: ["--http", "[::]:8080", "--json", "--quiet"]
          ports:
            - name: flood
              containerPort: 4053
            - name: http
              containerPort: 8080
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: FLOOD_NAME
              value: $(POD_NAME)
            # The name that other nodes dial. The pod's DNS search path adds the namespace.
            - name: FLOOD_HOST
              value: $(POD_NAME).flood
            - name: FLOOD_PORT
              value: "4053"
            # Give each environment its own label.
            - name: FLOOD_LABEL
              value: production
            - name: FLOOD_SEED_1
              value: flood-0.flood:4053
            - name: FLOOD_SEED_2
              value: flood-1.flood:4053
            - name: FLOOD_SEED_3
              value: flood-2.flood:4053
            - name: FLOOD_CAPACITY
              value: "1000"
            # A replacement pod resumes from its predecessor's store.
            - name: FLOOD_STORE
              value: /data/flood.db
            # .NET writes its diagnostics socket to /tmp, which is read-only here.
            - name: DOTNET_EnableDiagnostics
              value: "0"
          volumeMounts:
            - name: data
              mountPath: /data
          startupProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 1
            timeoutSeconds: 4
            failureThreshold: 60
          # A node without links is healthy, because a restart would not give it peers.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 4
            failureThreshold: 3
          # Pauses a rollout until the new pod has finished its initial sync. Otherwise the rollout could replace every
          # node that has the messages.
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 4
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              # Peak usage with the default settings and a few peers; see docs/internals/memory.md.
              memory: 640Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            # flood.store.keep-bytes (1 GiB), plus the same again for bursts that precede compaction.
            storage: 2Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flood
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flood
---
# Neither port requires authentication (docs/guides/security.md), so only nodes may reach the peer port, and only the
# monitoring namespace may reach the dashboard. Probes come from the pod's host, which is always allowed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: flood
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: flood
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: flood
      ports:
        - port: flood
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: http
