# What the Kubernetes templates leave to their user: a database, and an ordinary Service for HTTP requests.
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app.kubernetes.io/name: shop}
  ports: [{port: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app.kubernetes.io/name: db}
  ports: [{port: 5432}]
---
apiVersion: v1
kind: Pod
metadata:
  name: db
  labels: {app.kubernetes.io/name: db}
spec:
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 1654
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: db
      image: postgres
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      env:
        - {name: POSTGRES_USER, value: shop}
        # The password in the Secret of deploy/README.md, whose command the check runs unchanged.
        - {name: POSTGRES_PASSWORD, value: "..."}
        - {name: PGDATA, value: /data/pg}
      readinessProbe:
        tcpSocket: {port: 5432}
        periodSeconds: 2
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, emptyDir: {}}]
