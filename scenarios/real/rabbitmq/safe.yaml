capstan: 1
name: rabbitmq-safe
title: RabbitMQ replicates a quorum queue with Raft
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: queue
  keys: 1
  rate: 10
  timeout: 5s
  client: {command: [client.py], within: 90s, env: {QUEUE_TYPE: quorum}}
nemesis: {pods: app=rabbitmq, down: minority}
