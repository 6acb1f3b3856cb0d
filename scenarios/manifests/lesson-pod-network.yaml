# A client and a server on two nodes, for following a packet from one to the other.
apiVersion: v1
kind: Pod
metadata: {name: here}
spec:
  nodeName: worker-0
  containers:
  - {name: shell, image: busybox, command: [sleep, infinity]}
---
apiVersion: v1
kind: Pod
metadata: {name: there, labels: {app: there}}
spec:
  nodeName: worker-1
  containers:
  - {name: web, image: "whoami:1", readinessProbe: {httpGet: {port: 80}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {name: there}
spec: {selector: {app: there}, ports: [{name: http, port: 80}]}
