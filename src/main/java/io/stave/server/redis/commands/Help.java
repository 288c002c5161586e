package io.stave.server.redis.commands;

import io.stave.server.redis.Verb.Handler;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** What commands of two words answer if the second one is {@code HELP}: each second word, and what it does. */
final class Help {

    private static final List<String> LAST = List.of("HELP", "    Show this text.");

    private static final Map<String, List<String>> LINES = Map.of(
            "CLIENT",
            List.of(
                    "GETNAME",
                    "    Return the name of this connection.",
                    "ID",
                    "    Return the number of this connection.",
                    "INFO",
                    "    Describe this connection.",
                    "LIST",
                    "    Describe all connections.",
                    "NO-EVICT (ON|OFF), NO-TOUCH (ON|OFF)",
                    "    Change nothing: no key is evicted.",
                    "REPLY (ON|OFF|SKIP)",
                    "    Say whether this connection gets replies.",
                    "SETINFO (LIB-NAME|LIB-VER) <text>",
                    "    Say which library this connection uses.",
                    "SETNAME <name>",
                    "    Name this connection."),
            "CLUSTER",
            List.of(
                    "INFO",
                    "    Return the state of the cluster.",
                    "KEYSLOT <key>",
                    "    Return the slot of a key.",
                    "MYID",
                    "    Return the id of this node.",
                    "NODES",
                    "    Describe the nodes, a line for each.",
                    "SHARDS",
                    "    Return which nodes have which slots, by shard.",
                    "SLOTS",
                    "    Return which nodes have which slots, by slots."),
            "COMMAND",
            List.of(
                    "(without a second word)",
                    "    Describe all commands.",
                    "COUNT",
                    "    Return how many commands there are.",
                    "DOCS [<command> ...]",
                    "    Return a document for each of these commands, or of all.",
                    "GETKEYS <command> [<argument> ...]",
                    "    Return which arguments of a command are keys.",
                    "INFO [<command> ...]",
                    "    Describe these commands, or all.",
                    "LIST",
                    "    Return the names of all commands."),
            "CONFIG",
            List.of(
                    "GET <pattern> [<pattern> ...]",
                    "    Return the settings whose names match.",
                    "RESETSTAT",
                    "    Change nothing.",
                    "SET <setting> <value> [<setting> <value> ...]",
                    "    Change notify-keyspace-events; succeed if all others have these values already."),
            "FUNCTION",
            List.of("FLUSH", "    Change nothing: there are no functions.", "LIST", "    Return no functions."),
            "LATENCY",
            List.of(
                    "HISTORY <event>, LATEST",
                    "    Return nothing: slow requests are in the log of the server.",
                    "RESET",
                    "    Change nothing."),
            "MEMORY",
            List.of("USAGE <key> [SAMPLES <count>]", "    Return the length of a key and its value, in bytes."),
            "OBJECT",
            List.of(
                    "ENCODING <key>",
                    "    Return how Redis would store the value.",
                    "FREQ <key>",
                    "    Fail: nobody counts how often a key is used.",
                    "IDLETIME <key>",
                    "    Return how many seconds ago the value was written.",
                    "REFCOUNT <key>",
                    "    Return 1."),
            "PUBSUB",
            List.of(
                    "CHANNELS [<pattern>], SHARDCHANNELS [<pattern>]",
                    "    Return the channels that somebody on this node listens to.",
                    "NUMPAT",
                    "    Return how many patterns are listened to.",
                    "NUMSUB [<channel> ...], SHARDNUMSUB [<channel> ...]",
                    "    Return how many listen to each of these channels."),
            "SLOWLOG",
            List.of(
                    "GET [<count>], LEN",
                    "    Return nothing: slow requests are in the log of the server.",
                    "RESET",
                    "    Change nothing."));

    private Help() {}

    /** Answers {@code HELP} to the command of this name, and leaves all else to its handler. */
    static Handler beside(String name, Handler handler) {
        List<String> lines = Objects.requireNonNull(LINES.get(name));
        return (client, words) -> {
            if (words.count() != 2 || !words.is(1, "HELP")) {
                handler.run(client, words);
                return;
            }
            client.reply((nothing, out) -> {
                out.array(1 + lines.size() + LAST.size());
                out.simple(name + " <subcommand> [<argument> ...]. There are these:");
                lines.forEach(out::simple);
                LAST.forEach(out::simple);
            });
        };
    }
}
