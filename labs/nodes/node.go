// A node to start from: go build node.go && capstan lab run -w echo --bin ./node
package main

import (
	"encoding/json"
	"os"
)

type Body = map[string]any

type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

var out = json.NewEncoder(os.Stdout) // stdout is the network: log to stderr

func reply(request Message, body Body) {
	body["in_reply_to"] = request.Body["msg_id"]
	out.Encode(Message{request.Dest, request.Src, body})
}

func main() {
	in := json.NewDecoder(os.Stdin)
	for m := (Message{}); in.Decode(&m) == nil; m = (Message{}) {
		switch m.Body["type"] {
		case "init": // It has node_id, node_ids and seed. Leave out `turns` to use goroutines and the real clock.
			reply(m, Body{"type": "init_ok", "turns": m.Body["turns"] == true})
		case "turn": // Timers go here: `now` is the time, `wake` the seconds until the next turn at the latest.
			reply(m, Body{"type": "turn_ok", "wake": 1})
		case "echo":
			reply(m, Body{"type": "echo_ok", "echo": m.Body["echo"]})
		default:
			if m.Body["in_reply_to"] == nil {
				reply(m, Body{"type": "error", "code": 10, "text": "not supported"})
			}
		}
	}
}
