package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.replica.local.StoreCursors;
import io.stave.server.replica.local.StoreCursors.Relation;
import io.stave.server.service.Namespace;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * For {@code stave follow}, verifies that the followed server is still the one that the local copy was made from, and
 * has not been restored to an earlier state. Change feed cursors identify a data set and its history, so the copy needs
 * no other record of its source. Shared by the threads of all namespaces.
 */
final class SourceCheck {

    /** The advice appended to every rejection. */
    static final String OVERRIDE = "; the copy is kept. To make it equal to this server, which deletes the keys that"
            + " the server lacks, run once with --recopy";

    private final SourceServer source;

    /** The newest cursor of any namespace; its history includes that of the others. */
    private volatile @Nullable String newest;

    private volatile boolean verified;

    SourceCheck(SourceServer source) {
        this.source = source;
    }

    /** Records a cursor that the copy has reached. */
    synchronized void remember(String cursor) {
        String known = newest;
        Relation relation = known == null ? Relation.REACHED : StoreCursors.relate(cursor, known);
        if (relation == Relation.REACHED || relation == Relation.RECOVERED) {
            newest = cursor;
        }
    }

    /** Records a failed request, after which a different server may be at the same address. */
    void connectionLost() {
        verified = false;
    }

    /** As {@link #verify(Namespace)}, unless that has succeeded since the start or the last failure. */
    void verifyOnce(Namespace namespace) throws IOException {
        if (!verified) {
            verify(namespace);
            verified = true;
        }
    }

    /** Verifies the newest cursor, if there is one. */
    void verify(Namespace namespace) throws IOException {
        String cursor = newest;
        if (cursor != null) {
            verify(namespace, cursor);
        }
    }

    /**
     * Returns if the server accepts a cursor, or rejects it only because of its age or a cluster recovery.
     *
     * @param namespace any that may be read
     * @throws CommandException if the server has other data, or another history of it
     */
    void verify(Namespace namespace, String cursor) throws IOException {
        if (source.accepts(namespace, cursor)) {
            return;
        }
        String current = source.currentCursor(namespace);
        Relation relation = StoreCursors.relate(current, cursor);
        if (relation == Relation.RECOVERED) {
            return;
        }
        if (relation == Relation.UNRELATED) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "this is not the server that the copy was made from, or it was restored from a backup" + OVERRIDE);
        }
        if (relation == Relation.BEHIND || !source.accepts(namespace, StoreCursors.historyProbe(current, cursor))) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "the server's history has diverged from the copy's: its directory may have been restored to an older"
                            + " state" + OVERRIDE);
        }
    }
}
