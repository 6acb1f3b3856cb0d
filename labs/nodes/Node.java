// A node to start from: javac Node.java && capstan lab run -w echo --bin java -- -cp . Node
import java.util.*;

public class Node {
    /** The fields of a JSON object, each as its JSON text. Take a library when you need more. */
    static Map<String, String> fields(String json) {
        var found = new TreeMap<String, String>();
        boolean quoted = false;
        for (int i = 1, depth = 0, start = 1, colon = 0; i < json.length(); i++) {
            char c = json.charAt(i);
            if (c == '\\') i++;
            else if (c == '"') quoted = !quoted;
            else if (quoted) continue;
            else if (depth == 0 && c == ':') colon = i;
            else if (depth == 0 && (c == ',' || c == '}') && colon > start) {
                found.put(json.substring(start + 1, colon - 1), json.substring(colon + 1, i));
                start = i + 1;
            } else if (c == '{' || c == '[') depth++;
            else if (c == '}' || c == ']') depth--;
        }
        return found;
    }

    public static void main(String[] args) {
        for (var in = new Scanner(System.in); in.hasNextLine(); ) { // stdout is the network: log to stderr
            Map<String, String> message = fields(in.nextLine()), body = fields(message.get("body"));
            if (body.containsKey("in_reply_to")) continue;
            String answer = switch (body.get("type").replace("\"", "")) {
                // It has node_id, node_ids and seed. Leave out `turns` to use threads and the real clock.
                case "init" -> "\"type\":\"init_ok\",\"turns\":" + body.containsKey("turns");
                // Timers go here: `now` is the time, `wake` the seconds until the next turn at the latest.
                case "turn" -> "\"type\":\"turn_ok\",\"wake\":1";
                case "echo" -> "\"type\":\"echo_ok\",\"echo\":" + body.get("echo");
                default -> "\"type\":\"error\",\"code\":10,\"text\":\"not supported\"";
            };
            System.out.println("{\"src\":%s,\"dest\":%s,\"body\":{\"in_reply_to\":%s,%s}}"
                .formatted(message.get("dest"), message.get("src"), body.get("msg_id"), answer));
        }
    }
}
