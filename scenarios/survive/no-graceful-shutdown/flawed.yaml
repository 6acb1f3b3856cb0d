# The program exits at SIGTERM, and no preStop hook delays the signal. A pod that is deleted drops the requests that
# it is working on, and those that are still sent to it.
apiVersion: v1
kind: Namespace
metadata: {name: no-graceful-shutdown}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: checkout, namespace: no-graceful-shutdown}
data:
  server.py: |
    import signal, sys, time
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            time.sleep(0.2)  # This stands for the work of a request.
            self.answer(200, b"order accepted\n")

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
metadata: {name: checkout, namespace: no-graceful-shutdown}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: checkout}
  template:
    metadata:
      labels: {app.kubernetes.io/name: checkout}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/zone
            labelSelector: {matchLabels: {app.kubernetes.io/name: checkout}}
            matchLabelKeys: [pod-template-hash]
      containers:
      - name: app
        image: python:3.12-slim
        command: [python, /app/server.py]
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /, port: http}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: http}
          initialDelaySeconds: 10
          periodSeconds: 2
          timeoutSeconds: 2
        volumeMounts:
        - {name: code, mountPath: /app}
      volumes:
      - name: code
        configMap: {name: checkout}
---
apiVersion: v1
kind: Service
metadata: {name: checkout, namespace: no-graceful-shutdown}
spec:
  selector: {app.kubernetes.io/name: checkout}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: checkout, namespace: no-graceful-shutdown}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: checkout}
