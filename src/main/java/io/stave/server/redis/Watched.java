package io.stave.server.redis;

import io.stave.server.redis.Versions.Version;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.Transaction.Requirement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Keys that must not change before a transaction, and what they were like. */
public final class Watched {

    /** What a key takes beside its bytes. */
    private static final int OVERHEAD = 160;

    private final Map<Key, Condition> keys = new LinkedHashMap<>();
    private long bytes;

    /** Adds a key as it is now, unless it is watched already. */
    public void add(Version version) {
        Condition unchanged = version.number() == 0 ? Condition.ABSENT : Condition.version(version.number());
        if (keys.putIfAbsent(version.key(), unchanged) == null) {
            bytes += OVERHEAD + version.key().length();
        }
    }

    /** About how much memory they take. */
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
