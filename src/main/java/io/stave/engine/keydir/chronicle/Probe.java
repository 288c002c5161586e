package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;

/** A thread-local key and value buffer, which keeps lookups allocation-free. */
final class Probe {

    private static final ThreadLocal<Probe> CURRENT = ThreadLocal.withInitial(Probe::new);

    final MapKey key = new MapKey();
    final MapValue value = new MapValue();

    private Probe() {}

    /** Returns the calling thread's probe, loaded with this key. */
    static Probe of(Key key) {
        Probe probe = CURRENT.get();
        probe.key.set(key);
        return probe;
    }
}
