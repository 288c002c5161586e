package io.stave.engine.faults;

import io.stave.Stave;
import io.stave.engine.StoreComponents;
import io.stave.engine.segments.ManifestEditor;
import java.lang.reflect.Field;

/**
 * Moves an open store close to its sequence and segment id ceilings, as 16 million writes or 64 segments would. Uses
 * private fields, because the store should offer no way to do this. Skipped numbers count as issued.
 */
public final class Ceilings {

    /** The number of values left below the ceiling. */
    private static final int HEADROOM = 2;

    private Ceilings() {}

    /** Advances the next version to just below the MANIFEST's current ceiling. */
    public static void skipVersions(Stave store) {
        StoreComponents components = (StoreComponents) get(store, "components");
        ManifestEditor manifestEditor = components.storage.manifestEditor;
        set(components.writes.queue, "nextSequence", manifestEditor.sequenceCeiling() - HEADROOM + 1);
    }

    /** Advances the next segment id to just below the ceiling. */
    public static void skipSegmentIds(Stave store) {
        Object manifestEditor = get(get(get(store, "components"), "storage"), "manifestEditor");
        long next = (long) get(manifestEditor, "nextSegmentId");
        set(manifestEditor, "nextSegmentId", next + ManifestEditor.SEGMENT_ID_BLOCK - 1 - HEADROOM);
    }

    private static Object get(Object owner, String name) {
        try {
            return field(owner, name).get(owner);
        } catch (IllegalAccessException e) {
            throw new AssertionError(e);
        }
    }

    private static void set(Object owner, String name, long value) {
        try {
            field(owner, name).setLong(owner, value);
        } catch (IllegalAccessException e) {
            throw new AssertionError(e);
        }
    }

    private static Field field(Object owner, String name) {
        try {
            Field field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field;
        } catch (NoSuchFieldException e) {
            throw new AssertionError(e);
        }
    }
}
