# The orders program looks up the headless Service stock once, at its start. After the pod with that address is
# replaced, every request fails until the program is restarted.
apiVersion: v1
kind: Namespace
metadata: {name: address-resolved-once}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: orders-code, namespace: address-resolved-once}
data:
  server.py: |
    import os, signal, socket, sys, time, urllib.request
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    def resolve():
        while True:
            try:
                return socket.gethostbyname(os.environ["STOCK_HOST"])
            except OSError:
                time.sleep(1)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            if self.path == "/healthz":
                return self.answer(200, b"ok\n")
            try:
                with urllib.request.urlopen(f"http://{address}/", timeout=1) as response:
                    stock = response.read()
            except OSError:
                return self.answer(502, b"the stock is unknown\n")
            self.answer(200, stock)

        def answer(self, status, body):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    address = resolve()
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, namespace: address-resolved-once}
spec:
  replicas: 2
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: orders}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: orders}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: orders
        image: python:3.12-slim
        command: [python, /app/server.py]
        env:
        - {name: STOCK_HOST, value: stock}
        ports:
        - {name: http, containerPort: 8080}
        startupProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 1
          failureThreshold: 60
        readinessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 1
          failureThreshold: 2
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 2
          timeoutSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 3}
        volumeMounts:
        - {name: code, mountPath: /app}
      volumes:
      - name: code
        configMap: {name: orders-code}
---
apiVersion: v1
kind: Service
metadata: {name: orders, namespace: address-resolved-once}
spec:
  selector: {app: orders}
  ports:
  - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: orders, namespace: address-resolved-once}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: orders}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: stock, namespace: address-resolved-once}
spec:
  replicas: 2
  selector:
    matchLabels: {app: stock}
  template:
    metadata:
      labels: {app: stock}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: stock}}
        matchLabelKeys: [pod-template-hash]
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: stock}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: stock
        image: traefik/whoami:v1.10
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
            sleep: {seconds: 5}
---
apiVersion: v1
kind: Service
metadata: {name: stock, namespace: address-resolved-once}
spec:
  clusterIP: None
  selector: {app: stock}
  ports:
  - {name: http, port: 80}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: stock, namespace: address-resolved-once}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: stock}
