# Two replicas of a server that listens on localhost only, each behind a proxy in its own pod.
apiVersion: v1
kind: ConfigMap
metadata: {name: proxy}
data:
  default.conf: |
    server {
        listen 80;
        location / { proxy_pass http://localhost:8080; }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  replicas: 2
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: server
          image: busybox:debian
          command: [sh, -c, "mkdir /www && hostname >/www/index.html && exec httpd -f -p 127.0.0.1:8080 -h /www"]
        - name: proxy
          image: nginx:debian
          readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 1, timeoutSeconds: 30}
          volumeMounts: [{name: proxy, mountPath: /etc/nginx/conf.d/default.conf, subPath: default.conf}]
      volumes:
        - {name: proxy, configMap: {name: proxy}}
