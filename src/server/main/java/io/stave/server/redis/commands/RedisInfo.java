package io.stave.server.redis.commands;

import com.sun.management.OperatingSystemMXBean;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.RedisTraffic;
import io.stave.server.redis.SessionRegistry;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.channels.SubscriptionKind;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.MemberState;
import io.stave.server.service.Namespace;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The {@code INFO} command: server statistics under their Redis names. Some client libraries and monitoring tools fail
 * if a field is missing, so fields that do not apply are reported as 0.
 */
final class RedisInfo {

    /** Changes with every restart. */
    private static final String RUN_ID =
            (UUID.randomUUID().toString() + UUID.randomUUID()).replace("-", "").substring(0, 40);

    private static final double KIB = 1 << 10;

    private RedisInfo() {}

    static void run(RedisSession client, CommandArgs words, PubSubBroker channels) {
        if (client.deferUntilIdle()) {
            return;
        }
        List<String> wanted = new ArrayList<>();
        for (int i = 1; i < words.count(); i++) {
            wanted.add(words.text(i).toLowerCase(Locale.ROOT));
        }
        boolean all = wanted.isEmpty()
                || wanted.contains("all")
                || wanted.contains("default")
                || wanted.contains("everything");
        Namespace namespace = client.namespace();

        CompletableFuture<Long> keys = client.mayRead() && (all || wanted.contains("keyspace"))
                ? client.service().estimateCount(namespace)
                : CompletableFuture.completedFuture(0L);
        client.await(keys, (count, out) -> {
            StringBuilder text = new StringBuilder();
            sections(client, namespace, count, channels).forEach((name, section) -> {
                if (all || wanted.contains(name.toLowerCase(Locale.ROOT))) {
                    text.append(text.isEmpty() ? "" : "\r\n")
                            .append("# ")
                            .append(name)
                            .append("\r\n");
                    section.forEach((key, value) ->
                            text.append(key).append(':').append(value).append("\r\n"));
                }
            });
            out.text(text.toString());
        });
    }

    private static Map<String, Map<String, Object>> sections(
            RedisSession client, Namespace namespace, long keys, PubSubBroker channels) {
        Map<String, Map<String, Object>> sections = new LinkedHashMap<>();
        sections.put("Server", server(client));
        sections.put(
                "Clients", fields("connected_clients", client.clients().all().size(), "blocked_clients", 0));
        sections.put("Memory", memory());
        sections.put(
                "Persistence",
                fields(
                        "loading", 0,
                        "rdb_changes_since_last_save", 0,
                        "rdb_bgsave_in_progress", 0,
                        "rdb_last_bgsave_status", "ok",
                        "aof_enabled", 1,
                        "aof_rewrite_in_progress", 0,
                        "aof_last_write_status", client.service().health().writable() ? "ok" : "err"));
        sections.put("Stats", stats(client.clients(), channels));
        sections.put("Replication", replication(client.service()));
        sections.put("CPU", cpu());
        sections.put("Cluster", fields("cluster_enabled", client.service().isSharded() ? 1 : 0));
        String database = "db" + (namespace.equals(Namespace.DEFAULT) ? "0" : namespace.name());
        sections.put("Keyspace", keys == 0 ? Map.of() : Map.of(database, "keys=" + keys + ",expires=0,avg_ttl=0"));
        return sections;
    }

    private static Map<String, Object> fields(Object... namesAndValues) {
        Map<String, Object> fields = new LinkedHashMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            fields.put((String) namesAndValues[i], namesAndValues[i + 1]);
        }
        return fields;
    }

    private static Map<String, Object> server(RedisSession client) {
        long seconds = TimeUnit.NANOSECONDS.toSeconds(client.clients().uptimeNanos());
        return fields(
                "redis_version",
                ConnectionCommands.VERSION,
                "redis_mode",
                ConnectionCommands.mode(client),
                "server_name",
                "stave",
                "os",
                System.getProperty("os.name"),
                "arch_bits",
                64,
                "process_id",
                ProcessHandle.current().pid(),
                "run_id",
                RUN_ID,
                "tcp_port",
                client.connection().socket().localAddress().port(),
                "uptime_in_seconds",
                seconds,
                "uptime_in_days",
                TimeUnit.SECONDS.toDays(seconds));
    }

    private static Map<String, Object> memory() {
        Runtime runtime = Runtime.getRuntime();
        long used = runtime.totalMemory() - runtime.freeMemory();
        Map<String, Object> memory = fields(
                "used_memory",
                used,
                "used_memory_human",
                human(used),
                "used_memory_rss",
                runtime.totalMemory(),
                "used_memory_peak",
                runtime.totalMemory(),
                "maxmemory",
                0,
                "maxmemory_human",
                "0B",
                "maxmemory_policy",
                "noeviction",
                "mem_fragmentation_ratio",
                "1.00");
        if (ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system) {
            memory.put("total_system_memory", system.getTotalMemorySize());
            memory.put("total_system_memory_human", human(system.getTotalMemorySize()));
        }
        return memory;
    }

    private static String human(long bytes) {
        return String.format(Locale.ROOT, "%.2fM", bytes / KIB / KIB);
    }

    private static Map<String, Object> stats(SessionRegistry clients, PubSubBroker channels) {
        RedisTraffic traffic = clients.traffic;
        return fields(
                "total_connections_received", clients.count(),
                "total_commands_processed", traffic.commands.sum(),
                "instantaneous_ops_per_sec", traffic.commands.perSecond(),
                "total_net_input_bytes", traffic.bytesRead.sum(),
                "total_net_output_bytes", traffic.bytesSent.sum(),
                "instantaneous_input_kbps", kibs(traffic.bytesRead.perSecond()),
                "instantaneous_output_kbps", kibs(traffic.bytesSent.perSecond()),
                "rejected_connections", 0,
                "expired_keys", 0,
                "evicted_keys", 0,
                "keyspace_hits", traffic.hits.sum(),
                "keyspace_misses", traffic.misses.sum(),
                "pubsub_channels", channels.count(SubscriptionKind.CHANNEL),
                "pubsub_patterns", channels.count(SubscriptionKind.PATTERN),
                "pubsubshard_channels", channels.count(SubscriptionKind.SHARD));
    }

    private static String kibs(long bytes) {
        return String.format(Locale.ROOT, "%.2f", bytes / KIB);
    }

    /** The JVM reports only total CPU time, not the split between user and system. */
    private static Map<String, Object> cpu() {
        long nanos = ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
                ? Math.max(0, system.getProcessCpuTime())
                : 0;
        double seconds = (double) nanos / TimeUnit.SECONDS.toNanos(1);
        return fields("used_cpu_sys", "0.000000", "used_cpu_user", String.format(Locale.ROOT, "%.6f", seconds));
    }

    /**
     * Every node reports itself as master, because clients only write to masters. {@code stave_leader} names the real
     * leader.
     */
    private static Map<String, Object> replication(KeyValueService service) {
        List<MemberState> members = service.members();
        Map<String, Object> replication = fields(
                "role",
                ConnectionCommands.ROLE,
                "connected_slaves",
                members.stream().skip(1).filter(MemberState::answers).count(),
                "master_repl_offset",
                0);
        if (!members.isEmpty()) {
            replication.put(
                    "stave_leader",
                    members.stream()
                            .filter(MemberState::leads)
                            .map(MemberState::node)
                            .findFirst()
                            .orElse(""));
            replication.put("stave_lag_ms", service.lag());
        }
        return replication;
    }
}
