capstan: 1
name: rabbitmq-weak
title: RabbitMQ mirrors a classic queue to all nodes
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: queue
  keys: 1
  rate: 10
  timeout: 5s
  client: {command: [client.py], within: 90s, env: {QUEUE_TYPE: classic}}
nemesis: {pods: app=rabbitmq, down: minority}
