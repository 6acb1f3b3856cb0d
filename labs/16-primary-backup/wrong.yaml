read-without-backup:
  check: old-primary/linearizable
  says: the read by readers-client-0
  replace: {'and await self.tell_backup(view, "forward", message.body)': 'and (message.body["f"] == "read" or await self.tell_backup(view, "forward", message.body))'}
ready-before-transfer:
  check: hidden-4
  says: is not linearizable
  replace: {'"ready": self.ready})': '"ready": self.view["number"]})'}
performs-twice:
  check: hidden-1
  says: is not linearizable
  replace: {'if latest is None or request["id"] > latest["id"]:': 'if True:'}
no-transfer:
  check: crashes/linearizable
  says: is not linearizable
  replace: {'self.state, self.ready = content, number': 'self.ready = number'}
forwards-twice:
  check: calm/messages
  says: at most 3 messages are allowed
  replace: {'                is_copied = ': "                await self.tell_backup(view, \"forward\", message.body)\n                is_copied = "}
