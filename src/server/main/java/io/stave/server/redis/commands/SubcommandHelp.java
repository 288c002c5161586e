package io.stave.server.redis.commands;

import io.stave.server.redis.RedisCommand.Handler;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The {@code HELP} texts of commands that have subcommands. */
final class SubcommandHelp {

    private static final List<String> FOOTER = List.of("HELP", "    Show this text.");

    private static final Map<String, List<String>> LINES = Map.of(
            "CLIENT",
            List.of(
                    "GETNAME",
                    "    Return the name of this connection.",
                    "ID",
                    "    Return the ID of this connection.",
                    "INFO",
                    "    Describe this connection.",
                    "LIST",
                    "    Describe all connections.",
                    "NO-EVICT (ON|OFF), NO-TOUCH (ON|OFF)",
                    "    No effect: keys are never evicted.",
                    "REPLY (ON|OFF|SKIP)",
                    "    Control the replies sent to this connection.",
                    "SETINFO (LIB-NAME|LIB-VER) <text>",
                    "    Set the client library's name or version.",
                    "SETNAME <name>",
                    "    Set the name of this connection."),
            "CLUSTER",
            List.of(
                    "INFO",
                    "    Return the state of the cluster.",
                    "KEYSLOT <key>",
                    "    Return the slot of a key.",
                    "MYID",
                    "    Return the id of this node.",
                    "NODES",
                    "    Describe the nodes, one per line.",
                    "SHARDS",
                    "    Return the slots and nodes of each shard.",
                    "SLOTS",
                    "    Return the nodes of each slot range."),
            "COMMAND",
            List.of(
                    "(no subcommand)",
                    "    Describe all commands.",
                    "COUNT",
                    "    Return the number of commands.",
                    "DOCS [<command> ...]",
                    "    Return documentation for these commands, or for all.",
                    "GETKEYS <command> [<argument> ...]",
                    "    Return the key arguments of a command.",
                    "INFO [<command> ...]",
                    "    Describe these commands, or all.",
                    "LIST",
                    "    Return the names of all commands."),
            "CONFIG",
            List.of(
                    "GET <pattern> [<pattern> ...]",
                    "    Return the settings whose names match.",
                    "RESETSTAT",
                    "    No effect.",
                    "SET <setting> <value> [<setting> <value> ...]",
                    "    Set notify-keyspace-events. Other settings cannot be changed."),
            "FUNCTION",
            List.of("FLUSH", "    No effect: functions are not supported.", "LIST", "    Return an empty list."),
            "LATENCY",
            List.of(
                    "HISTORY <event>, LATEST",
                    "    Always empty: slow requests are written to the server log.",
                    "RESET",
                    "    No effect."),
            "MEMORY",
            List.of("USAGE <key> [SAMPLES <count>]", "    Return the length of a key and its value, in bytes."),
            "OBJECT",
            List.of(
                    "ENCODING <key>",
                    "    Return how Redis would store the value.",
                    "FREQ <key>",
                    "    Always fails: access frequency is not tracked.",
                    "IDLETIME <key>",
                    "    Return how many seconds ago the value was written.",
                    "REFCOUNT <key>",
                    "    Return 1."),
            "PUBSUB",
            List.of(
                    "CHANNELS [<pattern>], SHARDCHANNELS [<pattern>]",
                    "    Return the channels that have subscribers.",
                    "NUMPAT",
                    "    Return the number of subscribed patterns.",
                    "NUMSUB [<channel> ...], SHARDNUMSUB [<channel> ...]",
                    "    Return the number of subscribers of each channel."),
            "SLOWLOG",
            List.of(
                    "GET [<count>], LEN",
                    "    Always empty: slow requests are written to the server log.",
                    "RESET",
                    "    No effect."));

    private SubcommandHelp() {}

    /** Wraps a handler so that it also answers the {@code HELP} subcommand. */
    static Handler withHelp(String name, Handler handler) {
        List<String> lines = Objects.requireNonNull(LINES.get(name));
        return (client, words) -> {
            if (words.count() != 2 || !words.is(1, "HELP")) {
                handler.run(client, words);
                return;
            }
            client.reply((nothing, out) -> {
                out.array(1 + lines.size() + FOOTER.size());
                out.simple(name + " <subcommand> [<argument> ...]. Subcommands are:");
                lines.forEach(out::simple);
                FOOTER.forEach(out::simple);
            });
        };
    }
}
