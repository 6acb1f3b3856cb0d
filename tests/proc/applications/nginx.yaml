# nginx, configured by a ConfigMap, with its pages in another.
apiVersion: v1
kind: ConfigMap
metadata: {name: web-config}
data:
  shop.conf: |
    server {
        listen 80;
        root /srv/shop;
        location = /host { return 200 "$hostname\n"; }
    }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: web-pages}
data:
  index.html: |
    Welcome to the shop.
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: nginx
          image: nginx:debian
          ports: [{name: http, containerPort: 80}]
          readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 1, timeoutSeconds: 30}
          volumeMounts:
            - {name: config, mountPath: /etc/nginx/conf.d}
            - {name: pages, mountPath: /srv/shop}
      volumes:
        - {name: config, configMap: {name: web-config}}
        - {name: pages, configMap: {name: web-pages}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: http}]
