capstan: 1
name: sqlite-crash-points
title: SQLite keeps every commit at every crash point, unless its syncs are turned off
teaches: |
  SQLite makes a commit atomic with a rollback journal or with a write-ahead log, and both depend on syncs in the right places.
  Four pods run the same program: each kind of journal with synchronous=OFF, and with synchronous=EXTRA. Each pod loses power
  after its first call, then after its second, and so on through a commit, and the seed chooses which unsynced pages stay.
  With OFF, commits are lost or the database is damaged. With EXTRA, every acknowledged commit is there after every cut.
worlds: [proc]
realImages: true
cluster:
  profile: fast
  masters: 1
  workers: 4
  objects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: program}
    data:
      lists.py: |
        import json, os, sqlite3, sys, time

        def connect():
            db = sqlite3.connect("/data/db", isolation_level=None)
            db.execute(f"PRAGMA synchronous = {os.environ['SYNCHRONOUS']}")
            db.execute(f"PRAGMA journal_mode = {os.environ['JOURNAL']}")
            db.execute("PRAGMA wal_autocheckpoint = 4")  # so that a short sweep reaches checkpoints too
            db.execute("CREATE TABLE IF NOT EXISTS lists (key TEXT, element INTEGER)")
            if (found := db.execute("PRAGMA integrity_check").fetchone()[0]) != "ok":
                raise sqlite3.DatabaseError(found)
            return db

        try:
            db = connect()
        except sqlite3.OperationalError:  # such as a lock, which is no damage
            raise
        except sqlite3.DatabaseError as error:  # a damaged database counts as the loss of all that it held
            print(f"the database is damaged: {error}", file=sys.stderr)
            for name in os.listdir("/data"):
                os.remove(f"/data/{name}")
            db = connect()

        for line in sys.stdin:
            request = json.loads(line)
            if request["f"] == "open":
                time.sleep(1)  # the next count begins when the pod is Ready, and should not begin inside a commit
            steps = request.get("value", [])
            db.execute("BEGIN")
            for step in steps:
                if step[0] == "append":
                    db.execute("INSERT INTO lists VALUES (?, ?)", step[1:])
                else:
                    rows = db.execute("SELECT element FROM lists WHERE key = ? ORDER BY rowid", [step[1]])
                    step[2] = [element for (element,) in rows]
            db.execute("COMMIT")
            print(json.dumps({"id": request["id"], "type": "ok", "value": steps}), flush=True)
  - apiVersion: v1
    kind: Pod
    metadata: {name: journal-off, labels: {app: sqlite, journal: DELETE, synchronous: "OFF"}}
    spec:
      nodeName: worker-0
      <<: &pod
        # It recovers the database after each cut, so that the calls of the recovery do not shift the next count.
        initContainers:
        - &container
          name: recover
          image: python:3.12-slim
          command: &program [python3, /app/lists.py]
          env:
          - {name: JOURNAL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['journal']"}}}
          - {name: SYNCHRONOUS, valueFrom: {fieldRef: {fieldPath: "metadata.labels['synchronous']"}}}
          volumeMounts: [{name: data, mountPath: /data}, {name: program, mountPath: /app}]
        containers: [{name: python, command: [sleep, infinity], <<: *container}]     # the workload runs the program in it
        volumes: [{name: data, emptyDir: {}}, {name: program, configMap: {name: program}}]
  - apiVersion: v1
    kind: Pod
    metadata: {name: journal-extra, labels: {app: sqlite, journal: DELETE, synchronous: EXTRA}}
    spec: {nodeName: worker-1, <<: *pod}
  - apiVersion: v1
    kind: Pod
    metadata: {name: wal-off, labels: {app: sqlite, journal: WAL, synchronous: "OFF"}}
    spec: {nodeName: worker-2, <<: *pod}
  - apiVersion: v1
    kind: Pod
    metadata: {name: wal-extra, labels: {app: sqlite, journal: WAL, synchronous: EXTRA}}
    spec: {nodeName: worker-3, <<: *pod}
workloads:
- name: journal-off
  client: {pod: "pod:journal-off", command: *program}
  <<: &workload {type: append, clients: 1, rate: 20, keys: 1, timeout: 10s, options: {length: 3, appends: 20%}}
- {name: journal-extra, client: {pod: "pod:journal-extra", command: *program}, <<: *workload}
- {name: wal-off, client: {pod: "pod:wal-off", command: *program}, <<: *workload}
- {name: wal-extra, client: {pod: "pod:wal-extra", command: *program}, <<: *workload}
steadyState: [pods app=sqlite ready = 4]
duration: 1s
settle: 0s
timeline:
- await: operations of journal-off ok >= 30
- await: operations of journal-extra ok >= 30
- await: operations of wal-off ok >= 30
- await: operations of wal-extra ok >= 30
- parallel:     # the file db-shm is left out, since SQLite builds it anew after a crash
  - {crashPoint: "pod:journal-off", unsynced: any, n: 1, upTo: 10}
  - {crashPoint: "pod:journal-extra", unsynced: any, n: 1, upTo: 20}
  - {crashPoint: "pod:wal-off", files: [db, db-wal], unsynced: any, n: 1, upTo: 10}
  - {crashPoint: "pod:wal-extra", files: [db, db-wal], unsynced: any, n: 1, upTo: 22}
tests: [volume-syncs]
checks:
- lost-writes: {workload: journal-off}
  expect: violated
  because: without syncs, neither the journal nor the database has to be on the disk
- lost-writes: {workload: journal-extra}
- list-append: {workload: journal-extra, model: serializable}       # no transaction is there in part
- lost-writes: {workload: wal-off}
  expect: violated
  because: without syncs, neither the log nor its checkpoint has to be on the disk
- lost-writes: {workload: wal-extra}
- list-append: {workload: wal-extra, model: serializable}
- faults-hit
