# The built-in imitation of Redis has no volume here, and is restarted.
capstan: 1
worlds: [proc]
cluster:
  masters: 1
  workers: 1
  profile: kubernetes
  objects:
    - {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 6379}]}}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: db}
      spec:
        selector: {matchLabels: {app: db}}
        template:
          metadata: {labels: {app: db}}
          spec: {containers: [{name: redis, image: "redis:7"}]}
standIns: ["redis:7"]
steadyState: [deployment db is rolled out]
workload:
  type: register
  at: worker-0
  rate: 30
  timeout: 100s
  options: {swaps: 0}
  client: {command: [python3, redis_registers.py], within: 100s, env: {HOST: db}}
timeline:
  - await: operations ok >= 100
  - restart: pods:app=db
checks: [lost-writes]
duration: 1s
settle: 0s
