package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.DiskRoom;
import io.stave.Stats;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.cli.common.Json;
import io.stave.server.access.Grant;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ShardInfo;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpHeaders;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Serves the health, metrics and status endpoints. */
public final class StatusHandler {

    private static final CharSequence TEXT = HttpHeaders.createOptimized("text/plain; charset=utf-8");
    private static final CharSequence PROMETHEUS =
            HttpHeaders.createOptimized("text/plain; version=0.0.4; charset=utf-8");

    private final Vertx vertx;
    private final ServerContext shared;

    public StatusHandler(Vertx vertx, ServerContext shared) {
        this.vertx = vertx;
        this.shared = shared;
    }

    /** Responding at all means alive. A stopped store is reopened without a restart. */
    public static void live(Exchange exchange) {
        exchange.send(200, TEXT, "live\n".getBytes(StandardCharsets.US_ASCII));
    }

    /** Collects the reasons why the server is not ready; empty if it is. */
    public void notReadyReasons(Exchange exchange, Consumer<List<String>> next) {
        runBlocking(exchange, shared::notReadyReasons, next);
    }

    /** A server with a low disk still serves reads and deletes, and deletes are how clients free space. */
    private List<String> reasonsExceptLowDisk() {
        StoreHealth health = shared.service().health();
        boolean serves = !shared.stopping().get()
                && !shared.access().isJoining()
                && health.recovered()
                && health.writable()
                && health.lastForceSucceeded();
        return serves ? List.of() : shared.notReadyReasons();
    }

    /** Reports whether requests should be sent here, and if not, why. {@code exclude=disk} ignores a low disk. */
    public void ready(Exchange exchange) {
        String excluded = exchange.target().text("exclude");
        if (excluded != null && !excluded.equals("disk")) {
            throw HttpException.invalid("'exclude' must be 'disk'");
        }
        runBlocking(exchange, excluded == null ? shared::notReadyReasons : this::reasonsExceptLowDisk, reasons -> {
            if (reasons.isEmpty()) {
                if (shared.service().isSharded()) {
                    runBlocking(exchange, this::underReplicated, note -> sendReady(exchange, note));
                } else {
                    sendReady(exchange, "");
                }
                return;
            }
            exchange.json(503, json -> {
                json.writeStringField("error", "NOT_READY");
                json.writeStringField("message", String.join("; ", reasons));
                json.writeFieldName("reasons");
                Json.value(reasons, json);
            });
        });
    }

    private static void sendReady(Exchange exchange, String note) {
        String body = note.isEmpty() ? "ready\n" : "ready\n" + note + "\n";
        exchange.send(200, TEXT, body.getBytes(StandardCharsets.US_ASCII));
    }

    /** Does not affect readiness: otherwise losing one node would take all its peers out of the load balancer. */
    private String underReplicated() {
        try {
            return ShardInfo.describeUnderReplicated(
                    shared.service().members(), shared.service().shardList());
        } catch (StaveException | ServiceException e) {
            return ""; // A replica is being reopened.
        }
    }

    /** Serves all metrics in the Prometheus format. */
    public void metrics(Exchange exchange) {
        runBlocking(
                exchange,
                shared.metrics(),
                metrics -> exchange.send(200, PROMETHEUS, metrics.getBytes(StandardCharsets.UTF_8)));
    }

    /** Serves the server's status. */
    public void status(Exchange exchange) {
        runBlocking(
                exchange,
                () -> new State(
                        shared.service().stats(),
                        shared.service().health(),
                        shared.notReadyReasons(),
                        shared.warnings().get(),
                        shared.service().members(),
                        shared.service().shardList()),
                state -> {
                    String version = StatusHandler.class.getPackage().getImplementationVersion();
                    exchange.json(200, json -> {
                        json.writeStringField("version", version == null ? "(not packaged)" : version);
                        json.writeBooleanField("ready", state.reasons.isEmpty());
                        json.writeFieldName("problems");
                        Json.value(state.problems(), json);
                        json.writeNumberField("uptime_seconds", state.stats.uptimeNanos() / 1_000_000_000);
                        json.writeNumberField("keys", state.stats.keys());
                        json.writeNumberField("last_version", state.stats.lastVersion());
                        json.writeNumberField("replicas", shared.service().replicas(Consistency.QUORUM));
                        json.writeObjectFieldStart("disk");
                        json.writeNumberField("used_bytes", state.stats.space().diskBytes());
                        json.writeNumberField("live_bytes", state.stats.space().liveBytes());
                        DiskRoom disk = state.health.disk();
                        if (disk != null) {
                            json.writeNumberField("free_bytes", disk.usableBytes());
                            json.writeNumberField("writable_bytes", disk.spareBytes());
                            json.writeStringField("level", disk.level().name().toLowerCase(Locale.ROOT));
                        }
                        json.writeEndObject();
                        json.writeFieldName("merges");
                        Json.value(merges(state.stats), json);
                        if (!state.members.isEmpty()) {
                            json.writeNumberField("spare_nodes", ShardInfo.spare(state.members, state.shards));
                            json.writeNumberField(
                                    "underreplicated_shards",
                                    ShardInfo.underReplicated(state.members, state.shards)
                                            .size());
                            json.writeArrayFieldStart("cluster");
                            for (MemberState member : state.members) {
                                write(member, json);
                            }
                            json.writeEndArray();
                            json.writeArrayFieldStart("shards");
                            for (ShardInfo shard : state.shards) {
                                write(shard, json);
                            }
                            json.writeEndArray();
                        }
                    });
                });
    }

    private static void write(MemberState member, JsonGenerator json) throws IOException {
        json.writeStartObject();
        json.writeStringField("node", member.node());
        json.writeBooleanField("answers", member.answers());
        json.writeBooleanField("leads", member.leads());
        json.writeStringField("region", member.region());
        json.writeBooleanField("votes", member.votes());
        json.writeStringField("problem", member.problem());
        json.writeStringField("warning", member.warning());
        json.writeStringField("participation", member.participation().name().toLowerCase(Locale.ROOT));
        json.writeNumberField("term", member.term());
        json.writeNumberField("applied", member.applied());
        json.writeNumberField("behind", member.behind());
        json.writeNumberField("behind_ms", member.behindMillis());
        json.writeNumberField("clock_ahead_ms", member.clockMillis());
        json.writeNumberField("used_bytes", member.usedBytes());
        json.writeNumberField("free_bytes", member.freeBytes());
        json.writeBooleanField("short_of_space", member.shortOfSpace());
        json.writeStringField("data", member.data().name().toLowerCase(Locale.ROOT));
        if (member.comparedAt() > 0) {
            json.writeStringField(
                    "compared", Instant.ofEpochMilli(member.comparedAt()).toString());
        }
        json.writeStringField("http", member.http());
        json.writeStringField("redis", member.redis());
        json.writeStringField("release", member.release());
        json.writeNumberField("hand_offs", member.handOffs());
        json.writeNumberField("refused_hand_offs", member.refusedHandOffs());
        json.writeEndObject();
    }

    private static void write(ShardInfo shard, JsonGenerator json) throws IOException {
        json.writeStartObject();
        json.writeNumberField("number", shard.number());
        json.writeStringField("slots", shard.slots().toString());
        json.writeBooleanField("led", shard.isLed());
        json.writeFieldName("nodes");
        Json.value(shard.nodes(), json);
        json.writeEndObject();
    }

    private static Map<String, Object> merges(Stats stats) {
        Map<String, Object> merges = new LinkedHashMap<>();
        merges.put("running", stats.merges().running());
        merges.put("count", stats.merges().count());
        merges.put("freed_bytes", stats.merges().bytesReclaimed());
        merges.put("writes_wait", stats.backPressure().engaged());
        return merges;
    }

    /**
     * Serves request statistics for the last few seconds.
     *
     * @param clients whether the response may identify clients
     */
    public void recent(Exchange exchange, boolean clients) {
        exchange.json(200, json -> shared.requests().recent().write(json, ResponseJson::writeKey, clients));
    }

    /** Serves the client's permission level and accessible namespaces. */
    public void namespaces(Exchange exchange, Grant grant) {
        Namespace only = grant.namespace();
        exchange.then(
                only == null ? shared.service().namespaces() : CompletableFuture.completedFuture(List.of(only)),
                namespaces -> exchange.json(200, json -> {
                    json.writeStringField("right", grant.right().toString());
                    json.writeFieldName("namespaces");
                    Json.value(namespaces.stream().map(Namespace::name).toList(), json);
                    json.writeStringField(
                            "time", Instant.ofEpochMilli(shared.service().now()).toString());
                }));
    }

    /** Creates a checkpoint next to the store and describes it. */
    public void checkpoint(Exchange exchange) {
        exchange.then(
                shared.service().checkpoint(),
                report -> exchange.json(200, json -> {
                    json.writeStringField("directory", report.directory().toString());
                    json.writeNumberField("version", report.version());
                    json.writeNumberField("segments", report.segments());
                    json.writeNumberField("bytes", report.bytes());
                }));
    }

    private record State(
            Stats stats,
            StoreHealth health,
            List<String> reasons,
            List<String> warnings,
            List<MemberState> members,
            List<ShardInfo> shards) {

        /** Includes warnings that do not prevent serving requests. */
        List<String> problems() {
            List<String> problems = new ArrayList<>(reasons.isEmpty() ? health.problems() : reasons);
            problems.addAll(warnings);
            long unled = shards.stream()
                    .filter(shard -> !shard.isLed() && !shard.isEverywhere())
                    .count();
            if (unled > 0) {
                problems.add("no node leads " + unled + " of " + shards.size()
                        + " shards, and requests for their keys wait until more of their nodes are up:"
                        + " 'stave cluster status' lists them");
            }
            String underReplicated = ShardInfo.describeUnderReplicated(members, shards);
            if (!underReplicated.isEmpty()) {
                problems.add(underReplicated);
            }
            members.stream()
                    .filter(member -> !member.warning().isEmpty())
                    .forEach(member -> problems.add(member.node() + ": " + member.warning()));
            return problems;
        }
    }

    /** Runs off the event loop, because some statistics are slow to compute. */
    private <T> void runBlocking(Exchange exchange, Supplier<T> call, Consumer<T> onResult) {
        CompletableFuture<T> result = new CompletableFuture<>();
        var unused =
                vertx.executeBlocking(call::get, false).onComplete(result::complete, result::completeExceptionally);
        exchange.then(result, onResult);
    }
}
