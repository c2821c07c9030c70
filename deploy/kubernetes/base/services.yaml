# Any monitor tells which server is the primary: http://lockstep:8990/v1/clusters/main/primary
apiVersion: v1
kind: Service
metadata:
  name: lockstep
  labels: {app.kubernetes.io/name: lockstep, app.kubernetes.io/component: api}
spec:
  selector: {app.kubernetes.io/name: lockstep}
  ports:
    - {name: http, port: 8990, targetPort: http}
---
# The monitors one by one: http://lockstep-0.lockstep-monitors:8990
apiVersion: v1
kind: Service
metadata:
  name: lockstep-monitors
  labels: {app.kubernetes.io/name: lockstep}
spec:
  selector: {app.kubernetes.io/name: lockstep}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8990, targetPort: http}
---
# Any monitor forwards to the primary: mariadb -h lockstep-write
apiVersion: v1
kind: Service
metadata:
  name: lockstep-write
  labels: {app.kubernetes.io/name: lockstep, app.kubernetes.io/component: write}
spec:
  selector: {app.kubernetes.io/name: lockstep}
  ports:
    - {name: mysql, port: 3306, targetPort: write}
---
# Any monitor forwards to a healthy replica, or else the primary: mariadb -h lockstep-read
apiVersion: v1
kind: Service
metadata:
  name: lockstep-read
  labels: {app.kubernetes.io/name: lockstep, app.kubernetes.io/component: read}
spec:
  sessionAffinity: ClientIP # a cancel must pass the monitor that carries its query
  selector: {app.kubernetes.io/name: lockstep}
  ports:
    - {name: mysql, port: 3306, targetPort: read}
