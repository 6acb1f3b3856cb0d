#!/usr/bin/env node
// A node to start from: capstan lab run -w echo --bin node.js
"use strict";

let me = "";
let nodes = [];
let ids = 0;

function send(dest, body) {
  console.log(JSON.stringify({ src: me, dest, body: { msg_id: ++ids, ...body } }));
}

function reply(request, body) {
  send(request.src, { in_reply_to: request.body.msg_id, ...body });
}

// stdout is the network: log with console.error
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const message = JSON.parse(line);
  const body = message.body;
  switch (body.type) {
    case "init":
      me = body.node_id;
      nodes = body.node_ids;
      // Leave out `turns` to use setTimeout and the real clock.
      return reply(message, { type: "init_ok", turns: body.turns });
    case "turn":
      // Timers go here: body.now is the time, `wake` the seconds until the next turn at the latest.
      return reply(message, { type: "turn_ok", wake: 1 });
    case "echo":
      return reply(message, { type: "echo_ok", echo: body.echo });
    default:
      if (!("in_reply_to" in body)) reply(message, { type: "error", code: 10, text: "not supported" });
  }
});
