package io.stave.engine.io;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/** The schedule of injected faults. Guarded by the directory's lock. */
final class FaultPlan {

    private static final class Planned {
        final Fault fault;
        final boolean forGood;
        long before;

        Planned(Fault fault, long n, boolean forGood) {
            this.fault = fault;
            this.before = n - 1;
            this.forGood = forGood;
        }
    }

    private final List<Planned> planned = new ArrayList<>();
    private final Map<Throwable, Long> numbers = new WeakHashMap<>();
    private long calls;
    private long fired;

    /** Schedules a fault for the nth matching call; 1 is the next. */
    void add(long n, Fault fault, boolean forGood) {
        if (n < 1) {
            throw new IllegalArgumentException("calls are counted from 1, not " + n);
        }
        planned.add(new Planned(fault, n, forGood));
    }

    void clear() {
        planned.clear();
    }

    long calls() {
        return calls;
    }

    long fired() {
        return fired;
    }

    /** Records the exception of the fault that has fired last. */
    IOException thrown(IOException exception) {
        numbers.put(exception, fired);
        return exception;
    }

    long numberOf(Throwable exception) {
        return numbers.getOrDefault(exception, 0L);
    }

    /** Returns the fault for this call, or null. */
    @Nullable
    Fault next(Fault.Call call) {
        calls++;
        Fault found = null;
        for (int i = 0; i < planned.size(); i++) {
            Planned plan = planned.get(i);
            if (!plan.fault.appliesTo(call)) {
                continue;
            }
            if (plan.before > 0) {
                plan.before--;
            } else if (found == null) {
                found = plan.fault;
                if (!plan.forGood) {
                    planned.remove(i--);
                }
            }
        }
        fired += found == null ? 0 : 1;
        return found;
    }
}
