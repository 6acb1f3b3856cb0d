"""Raft after Ongaro's thesis, as a pure core: time, messages and randomness are arguments.

`node.py` has the interface (step, tick, propose, ready, advance, applied_to); `state.py` holds what a member knows, and
`leader.py`, `follower.py` and `election.py` act on it. `log.py`, `progress.py`, `read_index.py`, `quorum.py`,
`confchange.py` and `adaptive_timeout.py` each have one concept. `decisions.py` keeps the reasons for what a member
does. `store/member.py` is the loop around it.

Disk ids. A member's votes and acknowledgements are on its disk. With an empty disk it is another server, even under the
same name, and if its answers counted as the old one's, committed entries could be lost. So:

1. A member that starts with an empty disk draws an id (HardState.id) and stores it before it sends anything; its
   replies carry it.
2. The configuration, which is in the log, holds the disk id of every voter. Answers under a voter's name with another
   id count for nothing: no vote, no entry, no read round, no contact. The leader sends that member a `Refused`, and it
   stops campaigning. A member campaigns only if its own id is in its configuration.
3. Such a member comes back by being removed and added: a learner has no id in the configuration, since it decides
   nothing; the id that it answers with is recorded when it is promoted.
4. All first members found a cluster together: as long as there is no configuration with ids, a candidate needs every
   vote, and the first entry of the log is the configuration with the ids of those votes. A majority would not be
   enough: two of three might found the cluster and commit; one of them loses its disk, and together with the third,
   which knows of nothing yet, it could found the cluster once more. This happens once in a cluster's life.
"""
