# Replicas of your own service, whose stores last only while one of them runs. See docs/guides/containers.md.
# That is safe if all work goes through an outbox with KeepUntilFinished, as in samples/JobService with its database.
# See docs/guides/no-lasting-disk.md. Otherwise use statefulset.yaml: if all pods crash, the rollout of the fix loses
# every unfinished job, scheduled message and key, even those that were accepted as OnDisk.
#   connection='Host=...;Username=...;Password=...;GSS Encryption Mode=Disable'
#   kubectl create secret generic shop-database --from-literal=connection="$connection"
#   kubectl apply -f deploy/service/deployment.yaml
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
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  # A new pod must stay ready this long before an old one stops, so that an image that soon crashes cannot replace
  # every copy of the data.
  minReadySeconds: 10
  strategy:
    # An old pod stops only after its replacement has the data.
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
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
      # Prefer different machines, so that a failed machine does not take every copy of the data.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: shop
          # Count only the pods of one revision, because a rollout removes the others. Needs Kubernetes 1.27.
          matchLabelKeys: [pod-template-hash]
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
            # Only for a store whose contents you can afford to lose.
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
      volumes:
        - name: data
          emptyDir: {}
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
