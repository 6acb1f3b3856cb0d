capstan: 1
name: nats-power-cut
title: NATS JetStream loses acknowledged messages at a power cut, unless it syncs each one
teaches: |
  JetStream acknowledges a message when it has written it to a file, and by default syncs its files every two minutes. A power
  cut therefore takes messages that their publishers believe to be stored. Since NATS 2.10, the setting sync_interval: always
  makes the acknowledgement wait for the disk. Two servers, one with each setting, share a machine here.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 1
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: nats}, spec: {clusterIP: None, selector: {app: nats}}}
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: nats}
    data:
      defaults.conf: "jetstream {store_dir: /data}"
      always.conf: "jetstream {store_dir: /data, sync_interval: always}"
  - apiVersion: v1
    kind: Pod
    metadata: {name: defaults, labels: {app: nats}}
    spec:
      hostname: defaults
      subdomain: nats
      containers:
      - args: [--config, /etc/nats/defaults.conf]
        <<: &container
          name: nats
          image: nats:2.10
          readinessProbe: {tcpSocket: {port: 4222}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/nats}]
      volumes: &volumes [{name: data, emptyDir: {}}, {name: config, configMap: {name: nats}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: always, labels: {app: nats}}
    spec:
      hostname: always
      subdomain: nats
      containers: [{args: [--config, /etc/nats/always.conf], <<: *container}]
      volumes: *volumes
workloads:
- name: defaults
  <<: &workload {type: append, clients: 1, rate: 50, timeout: 5s, options: {length: 1, appends: 100%}}
  client:
    env: {HOST: defaults.nats}
    command: &client
    - python3
    - -c
    - |
      # A list is the messages of one subject in the stream `lists`.
      import base64, json, os, socket, sys

      def ask(subject, text):
          server.sendall(f"PUB {subject} answer {len(text)}\r\n{text}\r\n".encode())
          while not (line := replies.readline()).startswith(b"MSG"):
              if not line:
                  raise OSError("the server has closed the connection")
              if line.startswith(b"PING"):
                  server.sendall(b"PONG\r\n")
          reply = json.loads(replies.readline())
          if "error" in reply and reply["error"]["err_code"] != 10037:  # which says that there is no such message
              raise OSError(reply["error"]["description"])
          return reply

      def elements(key, number=0):
          wanted = {"seq": number + 1, "next_by_subj": f"lists.{key}"}
          found = ask("$JS.API.STREAM.MSG.GET.lists", json.dumps(wanted)).get("message")
          return [int(base64.b64decode(found["data"])), *elements(key, found["seq"])] if found else []

      server = None
      for line in sys.stdin:
          request, outcome = json.loads(line), "fail"
          try:
              if server is None:
                  server = socket.create_connection((os.environ["HOST"], 4222), timeout=4)
                  replies = server.makefile("rb")
                  server.sendall(b'CONNECT {"verbose": false}\r\nSUB answer 1\r\n')
                  ask("$JS.API.STREAM.CREATE.lists", '{"name": "lists", "subjects": ["lists.>"], "storage": "file"}')
              steps, outcome = request.get("value", []), "unknown"
              for step in steps:
                  if step[0] == "append":
                      ask(f"lists.{step[1]}", str(step[2]))
                  else:
                      step[2] = elements(step[1])
              answer = {"type": "ok", "value": steps}
          except (OSError, ValueError) as error:
              server, answer = None, {"type": outcome, "error": str(error)}
          print(json.dumps({"id": request["id"], **answer}), flush=True)
- name: always
  <<: *workload
  client: {env: {HOST: always.nats}, command: *client}
steadyState: [pods app=nats ready = 2]
duration: 1s
settle: 0s
timeline:
- &cut
  sequence:
  - await: operations of defaults answering >= 50
  - await: operations of always answering >= 10
  # JetStream does not sync the folders of a new stream. With `order: posix`, both servers would lose it whole.
  - {poweroff: worker-0, order: ext4, for: 500ms, blocking: true}
- *cut
tests: [volume-syncs]
checks:
- lost-writes: {workload: defaults}
  expect: violated
  because: JetStream answers up to two minutes before it syncs
- lost-writes: {workload: always}
- faults-hit
