capstan: 1
name: mongodb-weak
title: MongoDB's primary acknowledges a write by itself
worlds: [proc]
realImages: true
cluster: {objects: [manifest.yaml]}
workload:
  type: set
  rate: 10
  timeout: 3s
  client: {command: [client.py], within: 90s, env: {W: "1"}}
nemesis: {pods: app=mongodb, down: minority}
