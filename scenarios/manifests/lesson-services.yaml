# With blue-and-green.yaml: a client, and each other type of Service.
apiVersion: v1
kind: Pod
metadata: {name: client, labels: {app: client}}
spec: {containers: [{name: shell, image: busybox, command: [sleep, "86400"]}]}
---
apiVersion: v1
kind: Service
metadata: {name: public}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: blue}, ports: [{port: 8080, targetPort: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: members}
spec: {clusterIP: None, selector: {app: blue}, ports: [{name: http, port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: alias}
spec: {type: ExternalName, externalName: green.default.svc.cluster.local}
---
# Its name resolves, and connections are refused. `get endpointslices` shows why.
apiVersion: v1
kind: Service
metadata: {name: broken}
spec: {selector: {app: bleu}, ports: [{port: 80}]}
