package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.DiskRoom;
import io.stave.Stats;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.cli.common.Json;
import io.stave.server.http.exchange.AnswerJson;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ShardInfo;
import io.stave.server.util.Grant;
import io.stave.server.util.Shared;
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

/** Tells how the server is: to probes, to Prometheus, and to people. */
public final class Reports {

    private static final CharSequence TEXT = HttpHeaders.createOptimized("text/plain; charset=utf-8");
    private static final CharSequence PROMETHEUS =
            HttpHeaders.createOptimized("text/plain; version=0.0.4; charset=utf-8");

    private final Vertx vertx;
    private final Shared shared;

    public Reports(Vertx vertx, Shared shared) {
        this.vertx = vertx;
        this.shared = shared;
    }

    /** What answers is alive. A store that has stopped is opened again without a restart. */
    public static void live(Exchange exchange) {
        exchange.send(200, TEXT, "live\n".getBytes(StandardCharsets.US_ASCII));
    }

    /** Finds out why no requests should be sent here; there may be no reason. */
    public void reasonsToWait(Exchange exchange, Consumer<List<String>> next) {
        elsewhere(exchange, shared::reasonsToWait, next);
    }

    /** A server with a low disk still serves reads and deletes, and deletes are how clients free space. */
    private List<String> reasonsExceptLowDisk() {
        StoreHealth health = shared.service().health();
        boolean serves = !shared.stopping().get()
                && !shared.access().isJoining()
                && health.recovered()
                && health.writable()
                && health.lastForceSucceeded();
        return serves ? List.of() : shared.reasonsToWait();
    }

    /** Reports whether requests should be sent here, and if not, why. {@code exclude=disk} ignores a low disk. */
    public void ready(Exchange exchange) {
        String excluded = exchange.target().text("exclude");
        if (excluded != null && !excluded.equals("disk")) {
            throw HttpException.invalid("'exclude' must be 'disk'");
        }
        elsewhere(exchange, excluded == null ? shared::reasonsToWait : this::reasonsExceptLowDisk, reasons -> {
            if (reasons.isEmpty()) {
                if (shared.service().isDivided()) {
                    elsewhere(exchange, this::underReplicated, note -> sendReady(exchange, note));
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

    /** Not a reason to be unready: the loss of one node would take all others out of the load balancer. */
    private String underReplicated() {
        try {
            return ShardInfo.describeUnderReplicated(
                    shared.service().members(), shared.service().shardList());
        } catch (StaveException | ServiceException e) {
            return ""; // A replica is being reopened.
        }
    }

    /** Gives all figures to Prometheus. */
    public void metrics(Exchange exchange) {
        elsewhere(
                exchange,
                shared.figures(),
                figures -> exchange.send(200, PROMETHEUS, figures.getBytes(StandardCharsets.UTF_8)));
    }

    /** Shows the state of the server. */
    public void status(Exchange exchange) {
        elsewhere(
                exchange,
                () -> new State(
                        shared.service().stats(),
                        shared.service().health(),
                        shared.reasonsToWait(),
                        shared.warnings().get(),
                        shared.service().members(),
                        shared.service().shardList()),
                state -> {
                    String version = Reports.class.getPackage().getImplementationVersion();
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
     * Tells what the last seconds have brought.
     *
     * @param clients whether the answer may name clients
     */
    public void recent(Exchange exchange, boolean clients) {
        exchange.json(200, json -> shared.requests().recent().write(json, AnswerJson::writeKey, clients));
    }

    /** Tells somebody what he may do, and in which namespaces. */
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

    /** Takes a checkpoint beside the store, and tells what is in it. */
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

        /** Those too that keep nothing from working. */
        List<String> problems() {
            List<String> problems = new ArrayList<>(reasons.isEmpty() ? health.problems() : reasons);
            problems.addAll(warnings);
            long unled = shards.stream()
                    .filter(shard -> !shard.isLed() && !shard.isEverywhere())
                    .count();
            if (unled > 0) {
                problems.add("no node leads " + unled + " of " + shards.size()
                        + " shards, and requests for their keys wait until more of their nodes are up:"
                        + " 'stave cluster status' names them");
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

    /** Not on the event loop: some figures take a while. */
    private <T> void elsewhere(Exchange exchange, Supplier<T> question, Consumer<T> answer) {
        CompletableFuture<T> result = new CompletableFuture<>();
        var unused =
                vertx.executeBlocking(question::get, false).onComplete(result::complete, result::completeExceptionally);
        exchange.then(result, answer);
    }
}
