capstan: 1
name: mongo-primary-cut-off
title: MongoDB's primary is cut off, and the other two members elect a new one
teaches: |
  A primary of MongoDB that hears from no majority for 10 s steps down, and after the same time the other members elect
  a new one. Writes that wait for a majority then succeed again. The old primary returns as a secondary and copies them.
  All members listen on port 27017, which needs the private pod network: MongoDB takes every address in 127.0.0.0/8 with
  its own port for itself.
worlds: [proc]
realImages: true
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  podNetwork: private
  objects: [mongo.yaml]
steadyState:
  within: 2m
  after: 2m
  conditions:
  - job initiate is complete
  # Each member says what it knows about all three.
  - >-
    pods app=mongo where "mongo --quiet --eval 'rs.status().members.map(m => m.stateStr).sort().join()'"
    prints PRIMARY,SECONDARY,SECONDARY = 3
duration: 1s
timeline:
# A first primary that is cut off before its first commit has no state to roll back to, and crashes on its return.
- await: >-
    pods app=mongo where "mongo --quiet --eval 'db.hello().isWritablePrimary
    && db.first.insertOne({}, {writeConcern: {w: 3, j: true}}).acknowledged'" prints true = 1
- partition: the pod of app=mongo where "mongo --quiet --eval 'db.hello().isWritablePrimary'" prints true | pods:app=mongo
- say: Two members have a primary and miss the third, which has stepped down and misses them both.
- await: >-
    pods app=mongo where "mongo --quiet --eval 'rs.status().members.map(m => m.stateStr).sort().join()'"
    prints "(not reachable/healthy),PRIMARY,SECONDARY" = 2
  within: 2m
- await: >-
    pods app=mongo where "mongo --quiet --eval 'rs.status().members.map(m => m.stateStr).sort().join()'"
    prints "(not reachable/healthy),(not reachable/healthy),SECONDARY" = 1
  within: 2m
- say: The new primary takes a write that a majority has to acknowledge.
- await: >-
    pods app=mongo where "mongo --quiet --eval 'db.hello().isWritablePrimary
    && db.notes.replaceOne({_id: 1}, {}, {upsert: true, writeConcern: {w: 2}}).acknowledged'" prints true = 1
  within: 2m
- heal
- await: pods app=mongo where "mongo --quiet --eval 'rs.secondaryOk(); db.notes.find().itcount()'" prints 1 = 3
  within: 2m
checks:
- faults-hit
