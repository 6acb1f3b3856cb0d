// A node to start from: rustc node.rs && capstan lab run -w echo --bin ./node
use std::collections::BTreeMap;

/// The fields of a JSON object, each as its JSON text. Take serde_json when you need more.
fn fields(json: &str) -> BTreeMap<&str, &str> {
    let (mut found, mut depth, mut start, mut colon) = (BTreeMap::new(), 0, 1, 0);
    let (mut quoted, mut escaped) = (false, false);
    for (i, c) in json.char_indices().skip(1) {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' => quoted = !quoted,
            _ if quoted => {}
            ':' if depth == 0 => colon = i,
            ',' | '}' if depth == 0 && colon > start => {
                found.insert(&json[start + 1..colon - 1], &json[colon + 1..i]);
                start = i + 1;
            }
            '{' | '[' => depth += 1,
            '}' | ']' => depth -= 1,
            _ => {}
        }
    }
    found
}

fn main() {
    // stdout is the network: log with eprintln!
    for line in std::io::stdin().lines().map(Result::unwrap) {
        let message = fields(&line);
        let body = fields(message["body"]);
        let answer = match body["type"].trim_matches('"') {
            // It has node_id, node_ids and seed. Leave out `turns` to use threads and the real clock.
            "init" => format!(r#""type":"init_ok","turns":{}"#, body.contains_key("turns")),
            // Timers go here: `now` is the time, `wake` the seconds until the next turn at the latest.
            "turn" => r#""type":"turn_ok","wake":1"#.to_string(),
            "echo" => format!(r#""type":"echo_ok","echo":{}"#, body["echo"]),
            _ if body.contains_key("in_reply_to") => continue,
            _ => r#""type":"error","code":10,"text":"not supported""#.to_string(),
        };
        let (src, dest, id) = (message["dest"], message["src"], body["msg_id"]);
        println!(r#"{{"src":{src},"dest":{dest},"body":{{"in_reply_to":{id},{answer}}}}}"#);
    }
}
