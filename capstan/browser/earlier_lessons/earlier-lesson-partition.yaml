# Links of earlier releases lead into this lesson, whose successor has another cluster.
capstan: 1
name: earlier-lesson-partition
title: 'A lesson: the leader of the store is cut off'
teaches: |
  Only a majority can elect a leader and commit a write. The side without one keeps its data consistent by refusing to
  serve, and what it has appended meanwhile is overwritten when the cut heals.
timerPhases: shared
cluster:
  profile: kubernetes
steadyState:
- store has a leader
timeline:
- wait: 1s
- isolate: machine of leader:store
- wait: 400ms
- say: The leader has been cut off, and three timers are running out. Which member will lead next, and what becomes of the old leader?
- await: leader:store changed
  within: 10s
- wait: 3s
- say: A member of the majority has won the election, and the old leader has stepped down. It still has entries that no other member has. What happens to them when the cut heals?
- wait: 100ms
- heal:
- wait: 3s
- say: The new leader has overwritten them. No client was promised those writes, so nothing that was acknowledged is lost.
checks:
- one-leader-per-term
- converged
- faults-hit
