package io.stave.server.redis.lua;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Enforces a script's memory limit. Allocations are added up, and whenever they could have used the remaining headroom,
 * everything reachable from the script is measured.
 */
final class LuaMemoryMeter {

    private static final int CLOSURE_BYTES = 64;
    private static final int NUMBER_BYTES = 16;
    private static final int STRING_BYTES = 40;

    /** Each measurement gets a new id, with which it marks the objects it has visited. */
    private static final AtomicInteger MEASUREMENT_IDS = new AtomicInteger();

    /** A script may use this much without drawing on the shared budget. */
    private static final long UNCHARGED_BYTES = 256 << 10;

    /** The instance fields of Stave's own classes that refer to objects. */
    private static final ClassValue<List<Field>> REFERENCES = new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
            List<Field> fields = new ArrayList<>();
            for (Class<?> at = type; at != null && at.getName().startsWith("io.stave."); at = at.getSuperclass()) {
                for (Field field : at.getDeclaredFields()) {
                    if (!Modifier.isStatic(field.getModifiers())
                            && !field.getType().isPrimitive()) {
                        field.setAccessible(true);
                        fields.add(field);
                    }
                }
            }
            return fields;
        }
    };

    private final LuaState.Budget budget;
    private long granted = UNCHARGED_BYTES;
    private long allocatedSinceMeasurement;
    private long nextMeasurementAt = UNCHARGED_BYTES;

    private final ArrayDeque<Object> worklist = new ArrayDeque<>();
    private Set<Object> seen = Set.of();
    private int measurementId;
    private long held;

    LuaMemoryMeter(LuaState.Budget budget) {
        this.budget = budget;
    }

    /** Records an upcoming allocation. */
    void charge(LuaState run, long bytes) {
        allocatedSinceMeasurement += Math.min(bytes, Long.MAX_VALUE / 2); // must not overflow
        if (allocatedSinceMeasurement > nextMeasurementAt) {
            measure(run, bytes);
        }
    }

    private void measure(LuaState run, long bytes) {
        long now = bytes > budget.limit() ? bytes : bytes + measure(run);
        if (now > budget.limit()) {
            throw new StoppedException("the script needs more than " + budget.limit() + " bytes of memory");
        }
        long wanted = Math.min(budget.limit(), 2 * now);
        if (wanted > granted) {
            if (!budget.take(wanted - granted)) {
                throw new StoppedException("not enough memory is available for the script");
            }
            granted = wanted;
        }
        allocatedSinceMeasurement = bytes;
        nextMeasurementAt = Math.max(UNCHARGED_BYTES, granted - now) + bytes;
    }

    /** Returns the reserved memory when the script ends. */
    void release() {
        budget.give(granted - UNCHARGED_BYTES);
        granted = UNCHARGED_BYTES;
    }

    private long measure(LuaState run) {
        measurementId = MEASUREMENT_IDS.incrementAndGet();
        held = 0;
        seen = Collections.newSetFromMap(new IdentityHashMap<>());
        run.measure(this);
        for (Object next = worklist.poll(); next != null; next = worklist.poll()) {
            if (next instanceof LuaTable table) {
                table.measure(this);
            } else if (next instanceof Closure closure) {
                closure.measure(this);
            } else {
                measureFields(next);
            }
        }
        seen = Set.of();
        return held;
    }

    /** Adds bytes to the current measurement. */
    void add(long bytes) {
        held += bytes;
    }

    /** Counts a value, and queues it so that its references are counted too. */
    void add(Object value) {
        if (value instanceof LuaTable table && table.measured != measurementId) {
            table.measured = measurementId;
            held += table.bytes();
            worklist.add(table);
        } else if (value instanceof LuaString text && text.measured != measurementId) {
            text.measured = measurementId;
            held += STRING_BYTES + text.length();
        } else if (value instanceof Closure closure && closure.measured != measurementId) {
            closure.measured = measurementId;
            held += CLOSURE_BYTES;
            worklist.add(closure);
        } else if (value instanceof Double) {
            held += NUMBER_BYTES;
        } else if (value instanceof Cell cell) {
            held += NUMBER_BYTES;
            add(cell.value);
        } else if (!isKnown(value) && seen.add(value)) {
            worklist.add(value);
        }
    }

    /** Whether an object is counted elsewhere, or takes no memory of its own. */
    private static boolean isKnown(Object value) {
        return value instanceof LuaTable
                || value instanceof LuaString
                || value instanceof Closure
                || value instanceof Boolean
                || value == Nil.NIL
                || value instanceof LuaState;
    }

    /** Measures any other object by reflection, so that a new kind of value cannot hide what it refers to. */
    private void measureFields(Object object) {
        held += object instanceof Coroutine ? Coroutine.BYTES : STRING_BYTES;
        if (object instanceof Object[] elements) {
            held += (long) Integer.BYTES * elements.length;
            for (Object element : elements) {
                if (element != null) {
                    add(element);
                }
            }
        } else if (object instanceof NativeCall call) {
            held += call.built;
        } else if (object instanceof String text) {
            held += text.length();
        } else if (object instanceof byte[] bytes) {
            held += bytes.length;
        }
        for (Field field : REFERENCES.get(object.getClass())) {
            try {
                Object value = field.get(object);
                if (value != null) {
                    add(value);
                }
            } catch (IllegalAccessException e) {
                throw new IllegalStateException("cannot read " + field, e);
            }
        }
    }
}
