package io.stave.server.lua;

import java.util.ArrayDeque;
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

    private final Run.Budget budget;
    private long granted = FREE;
    private long asked;
    private long next = FREE;

    private final ArrayDeque<Object> found = new ArrayDeque<>();
    private int number;
    private long held;

    Memory(Run.Budget budget) {
        this.budget = budget;
    }

    /** Takes note that the script is about to get so many bytes. */
    void ask(Run run, long bytes) {
        asked += bytes;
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
        run.measure(this);
        for (Object next = found.poll(); next != null; next = found.poll()) {
            if (next instanceof Table table) {
                table.measure(this);
            } else if (next instanceof Closure closure) {
                closure.measure(this);
            }
        }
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
            add(cell.value);
        }
    }
}
