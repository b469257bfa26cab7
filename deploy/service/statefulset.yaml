# Replicas of your own service with a store, which outlasts their pods. See docs/guides/containers.md.
#   connection='Host=...;Username=...;Password=...;GSS Encryption Mode=Disable'
#   kubectl create secret generic shop-database --from-literal=connection="$connection"
#   kubectl apply -f deploy/service/statefulset.yaml
# The replicas find each other through this Service. Send HTTP requests through another, ordinary Service.
apiVersion: v1
kind: Service
metadata:
  name: shop-flood
spec:
  # The name must resolve to the address of every pod, ready or not.
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: shop
  ports:
    - name: flood
      port: 4053
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop-flood
  # A rollout stops each pod before it starts the replacement, so a single replica has downtime.
  replicas: 3
  # With the default policy, one unready pod keeps later pods from starting, and blocks the rollout of its own fix.
  podManagementPolicy: Parallel
  # A new pod must stay ready this long before the next one stops, so that an image that soon crashes stops the rollout.
  # This needs Kubernetes 1.34. For earlier versions, see "Rollouts before Kubernetes 1.34" in deploy/README.md.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: shop
  template:
    metadata:
      labels:
        app.kubernetes.io/name: shop
    spec:
      # Handlers get up to 30 s (HostOptions.ShutdownTimeout), and the node then leaves within 4 s.
      terminationGracePeriodSeconds: 45
      # With the container's settings below, the pod meets the Pod Security level "restricted".
      securityContext:
        runAsNonRoot: true
        # The unprivileged user (APP_UID) of the .NET images.
        runAsUser: 1654
        seccompProfile: {type: RuntimeDefault}
        # Makes the volume writable for that user.
        fsGroup: 1654
      # Prefer different machines, so that a failed machine does not take the service down.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: shop
      containers:
        - name: shop
          image: shop
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          # A machine that runs out of memory first evicts the pods that use more than they request.
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          env:
            - name: Flood__Seeds
              value: shop-flood:4053
            # Give each environment its own label.
            - name: Flood__Label
              value: shop-production
            - name: Flood__Hostname
              value: "*"
            - name: Flood__Port
              value: "4053"
            # A replica that has joined stays in service when it loses all its peers.
            - name: Flood__StayReady
              value: "true"
            - name: Flood__Store__Path
              value: /data/flood.db
            # The database of the outbox and the inbox. Without the Secret, samples/JobService takes no orders.
            - name: ConnectionStrings__Shop
              valueFrom:
                secretKeyRef: {name: shop-database, key: connection, optional: true}
          readinessProbe:
            httpGet:
              path: /ready
              port: 8080
            periodSeconds: 2
            timeoutSeconds: 4
          volumeMounts:
            - name: data
              mountPath: /data
  # Kubernetes keeps these volumes when it deletes pods, also when you scale down or delete the StatefulSet.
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
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: shop
