# The program needs 3 s to start and has no readiness probe, so a new pod gets requests before it listens.
apiVersion: v1
kind: Namespace
metadata: {name: no-readiness-probe}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: search-code, namespace: no-readiness-probe}
data:
  server.py: |
    import signal, sys, time
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.answer(200, b"3 results\n")

        def answer(self, status, body):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    time.sleep(3)  # This stands for loading the index.
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: search, namespace: no-readiness-probe}
spec:
  replicas: 2
  selector:
    matchLabels: {app: search}
  template:
    metadata:
      labels: {app: search}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: search}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: search}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: search
        image: python:3.12-slim
        command: [python, /app/server.py]
        ports:
        - {containerPort: 8000}
        livenessProbe:
          httpGet: {path: /, port: 8000}
          initialDelaySeconds: 10
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
        volumeMounts:
        - {name: code, mountPath: /app}
      volumes:
      - name: code
        configMap: {name: search-code}
---
apiVersion: v1
kind: Service
metadata: {name: search, namespace: no-readiness-probe}
spec:
  selector: {app: search}
  ports:
  - {port: 80, targetPort: 8000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: search, namespace: no-readiness-probe}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: search}
