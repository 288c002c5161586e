package io.stave.server.cluster.control;

import io.stave.server.cluster.group.Forms;
import io.stave.server.replica.Replica;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Key;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Agrees on the {@link Forms} that are written. When all members have said that they know a higher one, it is noted,
 * and each node reads that on its own disk. It stays: who knows less is not let in any more.
 */
final class FormAgreement implements Planner {

    /** For the first release, see {@link Forms#FIRST}. */
    private static final Key FIRST_KEY = Key.ofServers("forms");

    private static final Key KEY = Key.ofServers("reads");

    /** Up to which all nodes can read them, as a replica of the group of all nodes has it. */
    static int read(Replica replica) {
        return read(replica::get);
    }

    static int read(Function<Key, @Nullable Value> records) {
        return Math.max(Math.min(Forms.FIRST, number(records.apply(FIRST_KEY))), number(records.apply(KEY)));
    }

    private static int number(@Nullable Value record) {
        return record == null ? 0 : Integer.parseInt(new String(record.bytes(), StandardCharsets.US_ASCII));
    }

    /**
     * Checks that a node which wants to join can read everything.
     *
     * @throws ServiceException if it has an older release
     */
    static void check(Forms forms, int supported) {
        if (forms.has(supported + 1)) {
            String release = Forms.class.getPackage().getImplementationVersion();
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "the nodes of this cluster write what an older release cannot read: start this one with "
                            + (release == null ? "theirs" : "release " + release));
        }
    }

    @Override
    public @Nullable Step next(ClusterState state) {
        if (!state.regions().changing().isEmpty()) {
            return null; // A member is out of the group for a moment.
        }
        // Who is silent may come back with another release.
        int known = state.members().stream()
                .map(member ->
                        state.silent().contains(member) ? null : state.reports().get(member))
                .mapToInt(said -> said == null ? 0 : said.forms())
                .min()
                .orElse(0);
        return known > state.forms() ? new NodeStep.Agree(known) : null;
    }

    /** Notes that all nodes can read the forms up to a number. */
    static Transaction note(int number) {
        return new Transaction(
                List.of(put(FIRST_KEY, Math.min(Forms.FIRST, number)), put(KEY, number)), List.of(), false, null);
    }

    private static Put put(Key key, int number) {
        return new Put(key, Integer.toString(number).getBytes(StandardCharsets.US_ASCII));
    }
}
