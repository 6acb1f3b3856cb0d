# Mutants of the reference that break no rule of the text.
- place: shards.py
  old: RETRY_SECONDS = 0.4
  new: [RETRY_SECONDS = 0.2, RETRY_SECONDS = 0.8]
  why: The text leaves the time of a retry open, and these times keep to the budgets.
- place: shards.py Client.__init__
  old: self.host, self.number, self.steps, self.leaders = host, 0, None, {}
  new: ['self.host, self.number, _, self.leaders = host, 0, None, {}']
  why: No message and no timer comes before the first `ask`, which sets the steps.
- place: shards.py Client.__init__
  old: self.host, self.number, self.steps, self.leaders = host, 0, None, {}
  new: ['self.host, self.number, self.steps, self.leaders = host, 1, None, {}']
  why: Any rising numbers above 0 tell requests apart.
- place: shards.py Client.ask
  old: self.number += 1
  new: [self.number += 2]
  why: Any rising numbers above 0 tell requests apart.
- place: shards.py Client.step
  old: self.leaders[group] = [src]
  new: [pass]
  why: A request to all four servers and its answer are 5 messages, and the budget is 8.
- place: shards.py Server.configure
  old: 'self.on_take(index, group, 0, {"data": {}, "sessions": {}, "lock": None})'
  new: ['self.on_take(index, group, -1, {"data": {}, "sessions": {}, "lock": None})']
  why: Every move has a number above 0, so -1 and 0 compare alike.
- place: shards.py Server.configure
  old: self.tick()
  new: [pass]
  why: The move then begins at the next tick, well within its 5 s.
- place: shards.py Server.tick
  old: 'if not self.host.leads:'
  new: ['if False:']
  why: A follower's proposals are dropped by its host, and its messages by `send`.
- place: shards.py Server.tick
  old: return
  new: [pass]
  why: A follower's proposals are dropped by its host, and its messages by `send`.
- place: shards.py Server.tick
  old: 'if self.owners[index] != self.host.group:'
  new: ['if True:']
  why: After each configuration a group then hands its shards to itself, which needs no other group and takes milliseconds.
- place: shards.py Server.on_run
  old: last = shard["sessions"].get(client, [0])[0]
  new: ['last = shard["sessions"].get(client, [-1])[0]']
  why: A client's numbers begin at 1.
- place: shards.py Server.on_run
  old: 'if number > last:'
  new: ['if number != last:']
  why: A lower number has returned before.
- place: shards.py Server.on_run
  old: 'if index < max(shards_of(steps)):'
  new: ['if index != max(shards_of(steps)):']
  why: The index is one of the transaction's shards, so it is never above the highest.
- place: shards.py Server.on_run
  old: 'if index > first:'
  new: ['if index != first:']
  why: The index is one of the transaction's shards, so it is never below the lowest.
- place: shards.py Server.on_run
  old: self.pass_on(client, number, steps)
  new: [pass]
  why: The next tick passes the transaction on, which is within the budget of 0.6 s.
- place: shards.py Server.on_done
  old: self.answer(shard, client)
  new: [pass]
  why: The client's first retry gets the answer from the session, which is within the budget of 0.6 s.
- place: shards.py Server.execute
  old: data[key] = data.get(key, "") + text[0]
  new: ['data[key] = data.get(key, "") + text[-1]']
  why: An append has one text.
- place: shards.py Server.on_give
  old: 'if index in self.shards and number > self.arrived[index]:'
  new: ['if index in self.shards and number >= self.arrived[index]:']
  why: The configuration that has brought a shard here names this group as its owner, so no leader gives it away under that number.
- place: shards.py Server.on_give
  old: self.hand_over(index)
  new: [pass]
  why: The next tick hands the shard over, well within the 5 s of a move.
- place: shards.py Server.answer
  old: 'if self.host.leads:'
  new: ['if True:']
  why: A follower answers only what is committed, the client takes one answer, and the copies keep to the budgets.
