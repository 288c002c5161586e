package io.stave.server.cluster.control;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.replica.Replica;
import io.stave.server.service.Command.Put;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Raises the cluster's feature version once every member supports a higher one, like etcd's cluster version. New
 * formats are used only from then on, which makes rolling upgrades safe ({@link FeatureVersions}). The version is
 * replicated to every node. It never decreases, and nodes that do not support it are rejected.
 */
final class FeatureVersionPlanner implements Planner {

    /** The key that the first release reads; see {@link FeatureVersions#FIRST}. */
    private static final NamespacedKey FIRST_KEY = NamespacedKey.clusterRecord("forms");

    private static final NamespacedKey KEY = NamespacedKey.clusterRecord("reads");

    /** The feature version stored in a home group replica. */
    static int read(Replica replica) {
        return read(replica::get);
    }

    static int read(Function<NamespacedKey, @Nullable Value> records) {
        return Math.max(Math.min(FeatureVersions.FIRST, number(records.apply(FIRST_KEY))), number(records.apply(KEY)));
    }

    private static int number(@Nullable Value record) {
        return record == null ? 0 : Integer.parseInt(new String(record.bytes(), StandardCharsets.US_ASCII));
    }

    /**
     * Checks that a joining node supports the cluster's feature version.
     *
     * @throws ServiceException if its release is too old
     */
    static void check(FeatureVersions featureVersions, int supported) {
        if (featureVersions.has(supported + 1)) {
            String release = FeatureVersions.class.getPackage().getImplementationVersion();
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "this cluster uses formats that an older release cannot read: start this node with "
                            + (release == null ? "theirs" : "release " + release));
        }
    }

    @Override
    public @Nullable Step next(ClusterState state) {
        if (!state.regions().changing().isEmpty()) {
            return null; // A member is briefly out of the group.
        }
        // A member that is down may come back with a different release.
        int known = state.members().stream()
                .map(member ->
                        state.silent().contains(member) ? null : state.reports().get(member))
                .mapToInt(report -> report == null ? 0 : report.maxFeatureVersion())
                .min()
                .orElse(0);
        return known > state.featureVersion() ? new NodeStep.RaiseFeatureVersion(known) : null;
    }

    /** The transaction that stores a feature version. */
    static ServiceTransaction storeVersion(int number) {
        return new ServiceTransaction(
                List.of(put(FIRST_KEY, Math.min(FeatureVersions.FIRST, number)), put(KEY, number)),
                List.of(),
                false,
                null);
    }

    private static Put put(NamespacedKey key, int number) {
        return new Put(key, Integer.toString(number).getBytes(StandardCharsets.US_ASCII));
    }
}
