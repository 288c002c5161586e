package io.stave.server.redis;

import io.stave.server.redis.KeyVersions.KeyVersion;
import io.stave.server.service.Condition;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The keys named by {@code WATCH}, with the versions they must still have at {@code EXEC}. */
public final class WatchedKeys {

    /** Per-key memory overhead. */
    private static final int OVERHEAD = 160;

    private final Map<NamespacedKey, Condition> keys = new LinkedHashMap<>();
    private long bytes;

    /** Watches a key at the given version, unless it is already watched. */
    public void add(KeyVersion version) {
        Condition unchanged = version.number() == 0 ? Condition.ABSENT : Condition.version(version.number());
        if (keys.putIfAbsent(version.key(), unchanged) == null) {
            bytes += OVERHEAD + version.key().length();
        }
    }

    /** Returns the approximate memory held. */
    long bytes() {
        return bytes;
    }

    public List<Requirement> requirements() {
        List<Requirement> all = new ArrayList<>();
        keys.forEach((key, condition) -> all.add(new Requirement(key, condition)));
        return all;
    }

    int size() {
        return keys.size();
    }

    public void clear() {
        keys.clear();
        bytes = 0;
    }
}
