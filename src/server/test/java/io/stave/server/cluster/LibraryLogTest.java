package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** Tests which log messages of third-party libraries reach the operator. */
class LibraryLogTest {

    private final List<String> seen = new ArrayList<>();

    private final Handler handler = new Handler() {
        @Override
        public void publish(LogRecord message) {
            seen.add(message.getLevel() + " " + message.getMessage());
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    };

    private void log(String name) {
        Logger log = Logger.getLogger(name);
        log.setUseParentHandlers(false);
        log.addHandler(handler);
        org.slf4j.Logger library = new LibraryLog().getLoggerFactory().getLogger(name);
        library.info("here {}", 1);
        library.warn("careful {}", 2);
        library.error("broken {}", 3);
        library.error("broken {}", 3); // suppressed as a duplicate
        library.error("Fail to connect {}", "10.0.0.1");
        log.removeHandler(handler);
    }

    @Test
    void jraftErrorsAreLoggedExceptConnectionFailures() {
        log("com.alipay.sofa.jraft.Some");
        assertEquals(List.of("SEVERE broken 3"), seen);
    }

    @Test
    void librariesOtherThanJraftLogWarningsAndErrors() {
        log("org.example.Some");
        assertEquals(List.of("WARNING careful 2", "SEVERE broken 3", "SEVERE Fail to connect 10.0.0.1"), seen);
    }
}
