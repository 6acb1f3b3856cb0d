# The liveness probe asks only the front itself, which goes on answering while the catalog is away.
apiVersion: v1
kind: Namespace
metadata: {name: liveness-asks-dependency-mended}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: front-code, namespace: liveness-asks-dependency-mended}
data:
  server.py: |
    import os, signal, sys, urllib.request
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    def catalog():
        try:
            with urllib.request.urlopen(os.environ["CATALOG_URL"], timeout=0.5) as response:
                return response.read()
        except OSError:
            return None

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            if self.path == "/ping":
                self.answer(200, b"pong\n")
            elif self.path == "/health":
                self.answer(200 if catalog() else 503, b"")
            else:
                self.answer(200, catalog() or b"our best sellers\n")

        def answer(self, status, body):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: front, namespace: liveness-asks-dependency-mended}
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop, component: front}
  template:
    metadata:
      labels: {app: shop, component: front}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: shop, component: front}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: shop, component: front}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: front
        image: python:3.12-slim
        command: [python, /app/server.py]
        env:
        - {name: CATALOG_URL, value: "http://catalog:8080/"}
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /ping, port: http}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /ping, port: http}
          initialDelaySeconds: 5
          periodSeconds: 1
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
        volumeMounts:
        - {name: code, mountPath: /app}
      volumes:
      - name: code
        configMap: {name: front-code}
---
apiVersion: v1
kind: Service
metadata: {name: front, namespace: liveness-asks-dependency-mended}
spec:
  selector: {app: shop, component: front}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: front, namespace: liveness-asks-dependency-mended}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: shop, component: front}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: catalog, namespace: liveness-asks-dependency-mended}
spec:
  serviceName: catalog
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: shop, component: catalog}
  template:
    metadata:
      labels: {app: shop, component: catalog}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: shop, component: catalog}}
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: shop, component: catalog}}
      containers:
      - name: catalog
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: http}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: http}
          initialDelaySeconds: 5
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: catalog, namespace: liveness-asks-dependency-mended}
spec:
  selector: {app: shop, component: catalog}
  ports:
  - {name: http, port: 8080, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: catalog, namespace: liveness-asks-dependency-mended}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: shop, component: catalog}
