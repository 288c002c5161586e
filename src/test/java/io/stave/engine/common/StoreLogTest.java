package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class StoreLogTest {

    /** The JDK's default handler throws if there are no file descriptors left when it logs its first line. */
    @Test
    void failingLogHandlerDoesNotAffectTheCaller() {
        AtomicInteger told = new AtomicInteger();
        Handler failing = new Handler() {
            @Override
            public void publish(LogRecord line) {
                told.incrementAndGet();
                throw new NoClassDefFoundError("no file descriptor to load it with");
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Logger log = Logger.getLogger("io.stave");
        Level before = log.getLevel();
        log.setLevel(Level.WARNING); // other tests may have silenced it
        log.addHandler(failing);
        try {
            new StoreLog(Path.of("store")).warn("STATS cannot be written", null);
        } finally {
            log.removeHandler(failing);
            log.setLevel(before);
        }
        assertEquals(1, told.get());
    }
}
