package io.stave.server.util;

import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Transaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the tokens of a cluster's nodes the same: what is changed in the file of one reaches those of the others. The
 * cluster has the common text; each node has its own, and what was common when it last looked, so that changes on
 * several nodes, also while some were down, add up.
 */
public final class SharedTokens {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final Key KEY = Key.ofServers("tokens");

    /** This file is there while a node joins: if it is restarted before it knows the tokens, nobody must get in. */
    private static final String UNKNOWN = "tokens.unknown";

    private final KeyValueService service;
    private final Access access;
    private final Path file;
    private final Path lastCommon;
    private final Path unknown;
    private CompletableFuture<?> underWay = CompletableFuture.completedFuture(null);

    public SharedTokens(KeyValueService service, Access access, Path data) {
        this.service = service;
        this.access = access;
        this.file = Access.file(data);
        this.lastCommon = Access.file(NodeDirectory.of(data));
        this.unknown = data.resolve(UNKNOWN);
    }

    /**
     * Whether a server may belong to a cluster whose tokens it does not know yet.
     *
     * @param joins whether it is about to join one, which is remembered
     */
    public static boolean areUnknown(Path data, boolean joins) throws IOException {
        Path file = data.resolve(UNKNOWN);
        if (joins && !Files.exists(file)) {
            Path unused = Files.createFile(file);
        }
        return joins || NodeDirectory.isNode(data) && Files.exists(file);
    }

    /** To be called about once a second, by one thread at a time. */
    public synchronized void exchange() {
        if (!underWay.isDone()) {
            return;
        }
        boolean isMember = service.health().ready();
        underWay = service.get(KEY, Consistency.ONE)
                // The data of this node may be older than its tokens, and only tells whether to ask the leader.
                .thenCompose(seen -> isSettled(seen)
                        ? CompletableFuture.completedFuture(null)
                        : service.get(KEY, Consistency.QUORUM).thenCompose(this::exchange))
                .thenAccept(done -> {
                    if (isMember) {
                        access.refresh();
                        endJoining();
                    }
                })
                .exceptionally(e -> {
                    LOG.log(Level.DEBUG, "the tokens are not exchanged yet", e);
                    return null;
                });
    }

    private void endJoining() {
        if (access.isJoining()) {
            access.setJoining(false);
            try {
                boolean unused = Files.deleteIfExists(unknown);
            } catch (IOException e) {
                LOG.log(Level.WARNING, "the next start will wait for the tokens again: " + e);
            }
        }
    }

    /** Waits until the last exchange is over. */
    synchronized void await() {
        Object unused = underWay.join();
    }

    private static List<String> lines(@Nullable Value common) {
        return common == null
                ? List.of()
                : filled(new String(common.bytes(), StandardCharsets.UTF_8)
                        .lines()
                        .toList());
    }

    private static List<String> lines(Path file) throws IOException {
        return filled(Access.lines(file));
    }

    /** An empty last line would not survive the way through the cluster, and so look new for ever. */
    private static List<String> filled(List<String> lines) {
        return lines.stream().filter(line -> !line.isBlank()).toList();
    }

    /** Whether nothing has changed, here or elsewhere. */
    private boolean isSettled(@Nullable Value common) {
        try {
            List<String> before = lines(lastCommon);
            return before.equals(lines(common)) && before.equals(lines(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private CompletableFuture<@Nullable Void> exchange(@Nullable Value common) {
        try {
            List<String> theirs = lines(common);
            List<String> before = lines(lastCommon);
            if (!before.isEmpty()) {
                Access.requireWhole(file); // else all nodes would forget their tokens
            }
            List<String> own = lines(file);
            if (!own.equals(before)) {
                access.requireTokens(own); // else no node would start with them
            }
            List<String> merged = new ArrayList<>(theirs);
            merged.removeIf(line -> before.contains(line) && !own.contains(line));
            own.stream()
                    .filter(line -> !before.contains(line) && !theirs.contains(line))
                    .forEach(merged::add);
            List<String> next = Access.withoutWithdrawn(merged);
            if (next.equals(theirs)) {
                take(next, own, before);
                return CompletableFuture.completedFuture(null);
            }
            Condition unchanged = common == null ? Condition.ABSENT : Condition.version(common.version());
            byte[] text = String.join("\n", next).getBytes(StandardCharsets.UTF_8);
            // If another node was faster, the next look begins with what it has written.
            return service.execute(
                            Transaction.of(new Put(KEY, text, null, Value.NEVER, unchanged, false)), Consistency.QUORUM)
                    .thenApply(outcome -> null);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private void take(List<String> common, List<String> own, List<String> before) throws IOException {
        if (!common.equals(own)) {
            Access.change(file, now -> filled(now).equals(own) ? common : now);
        }
        // If the file was changed meanwhile, it has not got them, and all is exchanged again.
        if (!common.equals(before) && common.equals(lines(file))) {
            Access.write(common, lastCommon);
        }
    }
}
