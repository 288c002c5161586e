package io.stave;

import io.stave.DurableQueue.Lease;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestSettings;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;

/** A queue of strings on a simulated disk. */
@ExtendWith(QuietLog.class)
abstract class QueueFixture {

    static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();
    static final Duration INSTANT = Duration.ofNanos(1);

    SimulatedDirectory disk = new SimulatedDirectory();
    GateDirectory gates;
    Stave store;
    DurableQueue<String> queue;

    @BeforeEach
    void open() {
        gates = new GateDirectory(disk);
        // The sync marker of an idle store could take a fault or a gate that is meant for a call.
        store = Engine.open(gates, Options.defaults(), TestSettings.NEVER_IDLE);
        queue = space().queue(Codec.STRING);
    }

    @AfterEach
    void close() {
        store.close();
    }

    void reopen() {
        close();
        disk = disk.afterCrash(CrashState.everything());
        open();
    }

    KeySpace space() {
        return store.space("q");
    }

    void add(String... elements) {
        Stream.of(elements).forEach(queue::add);
    }

    Lease<String> lease() {
        return queue.lease(FOREVER, Duration.ZERO);
    }

    List<String> drain() {
        return Stream.generate(queue::poll).takeWhile(Objects::nonNull).toList();
    }
}
