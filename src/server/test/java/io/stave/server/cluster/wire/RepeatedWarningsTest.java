package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RepeatedWarningsTest {

    @Test
    void repeatedWarningIsLoggedOncePerMinutePerSubject() {
        AtomicLong nanos = new AtomicLong();
        RepeatedWarnings warnings = new RepeatedWarnings(nanos::get);
        assertEquals("first", warnings.filter("a", "first"));
        assertNull(warnings.filter("a", "second"));
        assertEquals("other", warnings.filter("b", "other"));
        nanos.set(TimeUnit.SECONDS.toNanos(59));
        assertNull(warnings.filter("a", "third"));
        nanos.set(TimeUnit.SECONDS.toNanos(60));
        assertEquals("fourth (2 similar warnings were suppressed)", warnings.filter("a", "fourth"));
    }
}
