package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;

/** The key and place that a thread needs for a lookup, reused so that a lookup allocates nothing. */
final class Probe {

    private static final ThreadLocal<Probe> OWN = ThreadLocal.withInitial(Probe::new);

    final MapKey key = new MapKey();
    final Place place = new Place();

    private Probe() {}

    /** Returns the probe of the calling thread, with this key. */
    static Probe of(Key key) {
        Probe probe = OWN.get();
        probe.key.set(key);
        return probe;
    }
}
