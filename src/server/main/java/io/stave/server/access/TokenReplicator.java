package io.stave.server.access;

import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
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
 * Synchronizes the access tokens of a cluster's nodes by three-way merge. The inputs are the replicated token list,
 * this node's token file, and the replicated list as this node last saw it. So changes made on several nodes, even
 * while some were down, are all kept.
 */
public final class TokenReplicator {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final NamespacedKey KEY = NamespacedKey.clusterRecord("tokens");

    /**
     * This file exists while a node is joining, so that it stays closed to clients if it restarts before it has the
     * tokens.
     */
    private static final String UNKNOWN = "tokens.unknown";

    private final KeyValueService service;
    private final AccessControl access;
    private final Path file;
    private final Path lastCommon;
    private final Path unknown;
    private CompletableFuture<?> inFlight = CompletableFuture.completedFuture(null);

    public TokenReplicator(KeyValueService service, AccessControl access, Path data) {
        this.service = service;
        this.access = access;
        this.file = AccessControl.file(data);
        this.lastCommon = AccessControl.file(NodeDirectory.of(data));
        this.unknown = data.resolve(UNKNOWN);
    }

    /**
     * Whether the server may belong to a cluster whose tokens it does not know yet.
     *
     * @param joins whether it is about to join one, which is recorded on disk
     */
    public static boolean areUnknown(Path data, boolean joins) throws IOException {
        Path file = data.resolve(UNKNOWN);
        if (joins && !Files.exists(file)) {
            Path unused = Files.createFile(file);
        }
        return joins || (NodeDirectory.isNode(data) && Files.exists(file));
    }

    /** Starts a synchronization round. Call about once per second, from one thread at a time. */
    public synchronized void exchange() {
        if (!inFlight.isDone()) {
            return;
        }
        boolean isMember = service.health().ready();
        inFlight = service.get(KEY, Consistency.ONE)
                // The local replica may be older than the token file, so it only decides whether to ask the leader.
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
                    LOG.log(Level.DEBUG, "cannot synchronize the access tokens with the cluster yet", e);
                    return null;
                });
    }

    private void endJoining() {
        if (access.isJoining()) {
            access.setJoining(false);
            try {
                boolean unused = Files.deleteIfExists(unknown);
            } catch (IOException e) {
                LOG.log(
                        Level.WARNING,
                        "cannot record that the cluster's access tokens have arrived; the next start will wait for them again: "
                                + e);
            }
        }
    }

    /** Waits for the current round. */
    synchronized void await() {
        Object unused = inFlight.join();
    }

    private static List<String> lines(@Nullable Value common) {
        return common == null
                ? List.of()
                : withoutBlankLines(new String(common.bytes(), StandardCharsets.UTF_8)
                        .lines()
                        .toList());
    }

    private static List<String> lines(Path file) throws IOException {
        return withoutBlankLines(AccessControl.lines(file));
    }

    /** A trailing blank line would be lost in the round trip and look like a new change forever. */
    private static List<String> withoutBlankLines(List<String> lines) {
        return lines.stream().filter(line -> !line.isBlank()).toList();
    }

    /** Whether nothing has changed, locally or in the cluster. */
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
                AccessControl.requireNonEmpty(file); // otherwise every node would lose its tokens
            }
            List<String> own = lines(file);
            if (!own.equals(before)) {
                access.requireTokens(own); // otherwise no node could start with the file
            }
            List<String> merged = new ArrayList<>(theirs);
            merged.removeIf(line -> before.contains(line) && !own.contains(line));
            own.stream()
                    .filter(line -> !before.contains(line) && !theirs.contains(line))
                    .forEach(merged::add);
            List<String> next = AccessControl.withoutRevoked(merged);
            if (next.equals(theirs)) {
                take(next, own, before);
                return CompletableFuture.completedFuture(null);
            }
            Condition unchanged = common == null ? Condition.ABSENT : Condition.version(common.version());
            byte[] text = String.join("\n", next).getBytes(StandardCharsets.UTF_8);
            // If another node wins the race, the next round merges with its result.
            return service.execute(
                            ServiceTransaction.of(new Put(KEY, text, null, Value.NEVER, unchanged, false)),
                            Consistency.QUORUM)
                    .thenApply(outcome -> null);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private void take(List<String> common, List<String> own, List<String> before) throws IOException {
        if (!common.equals(own)) {
            AccessControl.change(file, now -> withoutBlankLines(now).equals(own) ? common : now);
        }
        // If the file changed in the meantime it was not updated, and the next round merges again.
        if (!common.equals(before) && common.equals(lines(file))) {
            AccessControl.write(common, lastCommon);
        }
    }
}
