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
  options: {enqueues: 80%}
  client: {command: [client.py], within: 90s, env: {QUEUE_TYPE: classic}}
settle: 8s    # the nodes are Ready before they have noticed that a partition is over
nemesis: {pods: app=rabbitmq, down: minority}
