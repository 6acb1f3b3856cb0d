# The news page gives up on the weather after half a second, and answers without it.
apiVersion: v1
kind: Namespace
metadata: {name: call-without-timeout-mended}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: news, namespace: call-without-timeout-mended}
data:
  server.py: |
    import signal, sys, urllib.request
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    def weather():
        try:
            with urllib.request.urlopen("http://weather/", timeout=0.5) as response:
                return response.read()
        except OSError:
            return b"no forecast\n"

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.answer(200, b"ok\n" if self.path == "/healthz" else b"headlines\n" + weather())

        def answer(self, status, body):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", 5000), Handler).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: news, namespace: call-without-timeout-mended}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: news}
  template:
    metadata:
      labels: {app.kubernetes.io/name: news}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/zone
            labelSelector: {matchLabels: {app.kubernetes.io/name: news}}
            matchLabelKeys: [pod-template-hash]
      containers:
      - name: news
        image: python:3.12-slim
        command: [python, /app/server.py]
        ports:
        - {containerPort: 5000}
        readinessProbe:
          httpGet: {path: /healthz, port: 5000}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /healthz, port: 5000}
          initialDelaySeconds: 10
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            exec: {command: [sleep, "3"]}
        volumeMounts:
        - {name: code, mountPath: /app}
      volumes:
      - name: code
        configMap: {name: news}
---
apiVersion: v1
kind: Service
metadata: {name: news, namespace: call-without-timeout-mended}
spec:
  selector: {app.kubernetes.io/name: news}
  ports:
  - {port: 80, targetPort: 5000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: news, namespace: call-without-timeout-mended}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: news}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: weather, namespace: call-without-timeout-mended}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: weather}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weather}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/zone
            labelSelector: {matchLabels: {app.kubernetes.io/name: weather}}
            matchLabelKeys: [pod-template-hash]
      containers:
      - name: weather
        image: traefik/whoami:v1.10
        ports:
        - {containerPort: 80}
        readinessProbe:
          httpGet: {path: /, port: 80}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /, port: 80}
          initialDelaySeconds: 5
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: weather, namespace: call-without-timeout-mended}
spec:
  selector: {app.kubernetes.io/name: weather}
  ports:
  - {port: 80}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: weather, namespace: call-without-timeout-mended}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: weather}
