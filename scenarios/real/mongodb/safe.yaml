capstan: 1
name: mongodb-safe
title: MongoDB acknowledges a write when a majority has it
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: set
  rate: 10
  timeout: 3s
  client: {command: [client.py], within: 90s, env: {W: majority}}
nemesis: {pods: app=mongodb, down: minority}
