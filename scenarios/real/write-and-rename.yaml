capstan: 1
name: write-and-rename
title: A file that is replaced by a rename survives a power cut only with two syncs
teaches: |
  Writing a new file and renaming it over the old one is atomic while the machine runs. It is durable only if the program
  syncs the file before the rename, and the folder after it. Two pods run the same program, one without these syncs and one
  with them. Each pod loses power after its first call, then after its second, and so on, until every call has been the last.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: program}
    data:
      lists.py: |
        import json, os, sys

        def save(lists, sync):
            with open("/data/new", "w") as file:
                file.write(json.dumps(lists))
                file.flush()
                if sync:
                    os.fsync(file.fileno())
            os.rename("/data/new", "/data/lists")
            if sync:
                os.fsync(folder)

        def load():
            try:
                with open("/data/lists") as file:
                    return json.load(file)
            except (FileNotFoundError, ValueError):  # a damaged file counts as the loss of all that it held
                return {}

        folder = os.open("/data", os.O_RDONLY)
        for line in sys.stdin:
            request, lists = json.loads(line), load()
            steps = request.get("value", [])
            for step in steps:
                if step[0] == "append":
                    lists.setdefault(step[1], []).append(step[2])
                else:
                    step[2] = list(lists.get(step[1], []))
            if any(step[0] == "append" for step in steps):
                save(lists, sync=os.environ["SYNC"] == "yes")
            print(json.dumps({"id": request["id"], "type": "ok", "value": steps}), flush=True)
  - apiVersion: v1
    kind: Pod
    metadata: {name: no-sync, labels: {app: lists}}
    spec:
      nodeName: worker-0
      <<: &pod
        containers:
        - name: python
          image: python:3.12-slim
          command: [sleep, infinity]       # the workload starts the program in this container
          volumeMounts: [{name: data, mountPath: /data}, {name: program, mountPath: /app}]
        volumes: [{name: data, emptyDir: {}}, {name: program, configMap: {name: program}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: both-syncs, labels: {app: lists}}
    spec: {nodeName: worker-1, <<: *pod}
workloads:
- name: no-sync
  <<: &workload {type: append, clients: 1, rate: 20, keys: 1, timeout: 10s, options: {length: 3, appends: 20%}}
  client: {pod: "pod:no-sync", command: [python3, /app/lists.py], env: {SYNC: "no"}}
- name: both-syncs
  <<: *workload
  client: {pod: "pod:both-syncs", command: [python3, /app/lists.py], env: {SYNC: "yes"}}
steadyState: [pods app=lists ready = 2]
duration: 1s
settle: 0s
timeline:
- await: operations of no-sync ok >= 30
- await: operations of both-syncs ok >= 30
- parallel:     # saving takes two calls without the syncs, and four with them
  - {crashPoint: "pod:no-sync", n: 1, upTo: 4}
  - {crashPoint: "pod:both-syncs", n: 1, upTo: 8}
tests: [volume-syncs]
checks:
- lost-writes: {workload: no-sync}
  expect: violated
  because: neither the new file nor its name had reached the disk
- lost-writes: {workload: both-syncs}
- faults-hit
