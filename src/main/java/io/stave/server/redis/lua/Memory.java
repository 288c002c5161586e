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
 * How much memory a script holds. What it asks for is added up; each time that has come to what may still be free, all
 * that the script can reach is measured.
 */
final class Memory {

    private static final int CLOSURE_BYTES = 64;
    private static final int NUMBER_BYTES = 16;
    private static final int STRING_BYTES = 40;

    /** Each measurement has another number, so that what it has seen can say so. */
    private static final AtomicInteger NUMBERS = new AtomicInteger();

    /** So much is not taken from others. */
    private static final long FREE = 256 << 10;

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

    private final Run.Budget budget;
    private long granted = FREE;
    private long asked;
    private long next = FREE;

    private final ArrayDeque<Object> found = new ArrayDeque<>();
    private Set<Object> seen = Set.of();
    private int number;
    private long held;

    Memory(Run.Budget budget) {
        this.budget = budget;
    }

    /** Takes note that the script is about to get so many bytes. */
    void ask(Run run, long bytes) {
        asked += Math.min(bytes, Long.MAX_VALUE / 2); // must not overflow
        if (asked > next) {
            measure(run, bytes);
        }
    }

    private void measure(Run run, long bytes) {
        long now = bytes > budget.most() ? bytes : bytes + measure(run);
        if (now > budget.most()) {
            throw new StoppedException("the script needs more than " + budget.most() + " bytes of memory");
        }
        long wanted = Math.min(budget.most(), 2 * now);
        if (wanted > granted) {
            if (!budget.take(wanted - granted)) {
                throw new StoppedException("there is not enough memory for the script now");
            }
            granted = wanted;
        }
        asked = bytes;
        next = Math.max(FREE, granted - now) + bytes;
    }

    /** The script has ended. */
    void release() {
        budget.give(granted - FREE);
        granted = FREE;
    }

    private long measure(Run run) {
        number = NUMBERS.incrementAndGet();
        held = 0;
        seen = Collections.newSetFromMap(new IdentityHashMap<>());
        run.measure(this);
        for (Object next = found.poll(); next != null; next = found.poll()) {
            if (next instanceof Table table) {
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

    /** Counts so many bytes. */
    void add(long bytes) {
        held += bytes;
    }

    /** Counts a value, and later what it refers to. */
    void add(Object value) {
        if (value instanceof Table table && table.measured != number) {
            table.measured = number;
            held += table.bytes();
            found.add(table);
        } else if (value instanceof LuaString text && text.measured != number) {
            text.measured = number;
            held += STRING_BYTES + text.length();
        } else if (value instanceof Closure closure && closure.measured != number) {
            closure.measured = number;
            held += CLOSURE_BYTES;
            found.add(closure);
        } else if (value instanceof Double) {
            held += NUMBER_BYTES;
        } else if (value instanceof Cell cell) {
            held += NUMBER_BYTES;
            add(cell.value);
        } else if (!isKnown(value) && seen.add(value)) {
            found.add(value);
        }
    }

    /** Whether an object is counted elsewhere, or takes no memory of its own. */
    private static boolean isKnown(Object value) {
        return value instanceof Table
                || value instanceof LuaString
                || value instanceof Closure
                || value instanceof Boolean
                || value == Nil.NIL
                || value instanceof Run;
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
