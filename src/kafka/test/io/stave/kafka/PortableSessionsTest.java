package io.stave.kafka;

import static io.stave.kafka.TestTask.EXACTLY_ONCE;
import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.values;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.processor.internals.RecordCollector;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Sessions that emit on window close. {@link OtherReleaseTest} repeats these tests. */
class PortableSessionsTest {
    private static final long GAP = 100;

    @TempDir
    Path directory;

    private final List<String> emitted = new ArrayList<>();
    private TestDriver run;

    private void start(long retention, Map<String, Object> settings, EmitStrategy strategy) {
        run = new TestDriver(
                directory,
                settings,
                builder -> builder.<String, String>stream(TestDriver.INPUT.topic())
                        .groupByKey()
                        .windowedBy(SessionWindows.ofInactivityGapWithNoGrace(Duration.ofMillis(GAP)))
                        .emitStrategy(strategy)
                        .count(Materialized.<String, Long>as(
                                        StaveStores.persistentSessionStore("table", Duration.ofMillis(retention)))
                                .withCachingDisabled())
                        .toStream()
                        .foreach((session, count) -> emitted.add(session.key() + "=" + count)));
    }

    @AfterEach
    void close() {
        run.close();
    }

    /** Kafka emits only after a second of wall-clock time. */
    private void sendAndEmit(String key, long time) {
        run.driver.advanceWallClockTime(Duration.ofSeconds(2));
        run.send(key, time);
    }

    private StaveSessionStore store() {
        return (StaveSessionStore) PortableTest.store(run.driver);
    }

    private void restart() {
        run.task.postCommit(true);
        run.stop(true);
        run.start();
    }

    private void restore(long offset, String key, long time) {
        byte[] stored = Layout.session(key(key), time, time);
        byte[] count = Serdes.Long().serializer().serialize("", 1L);
        store().storage()
                .restore(List.of(
                        new ConsumerRecord<>("", 0, offset, Arrays.copyOfRange(stored, 1, stored.length), count)));
    }

    static Stream<Arguments> setups() {
        return Stream.of(Map.of(), EXACTLY_ONCE, TRANSACTIONAL)
                .limit(KafkaRelease.HAS_TRANSACTIONS ? 3 : 2)
                .flatMap(
                        settings -> Stream.of(0L, GAP, 1000 * GAP).map(retention -> Arguments.of(retention, settings)));
    }

    @ParameterizedTest
    @MethodSource("setups")
    void allAreEmittedAcrossARestartAndThenExpire(long retention, Map<String, Object> settings) {
        start(retention, settings, EmitStrategy.onWindowClose());
        run.send("a", 0);
        run.send("b", GAP);
        run.send("a", GAP);
        run.send("c", 0);
        run.send("d", 10 * GAP);
        assertEquals(List.of(), emitted);
        restart();
        assertEquals(retention > GAP ? 1 : 0, values(store().fetch(key("a"))).size());
        sendAndEmit("e", 20 * GAP);
        sendAndEmit("f", 5000 * GAP);
        assertEquals(List.of("a=2", "b=1", "c=1", "d=1", "e=1"), emitted);
        assertEquals(1, PortableTest.storedTimes(store().storage()).size());
    }

    @Test
    void restoreKeepsWhatMayNotHaveBeenEmitted() {
        start(GAP, Map.of(), EmitStrategy.onWindowClose());
        assertTrue(store().retentionPeriod() > Long.MAX_VALUE / 2, "Kafka must not skip a part of the changelog");
        restore(0, "b", 10 * GAP);
        restore(1, "a", 0);
        restart();
        sendAndEmit("c", 20 * GAP);
        assertEquals(List.of("a=1", "b=1"), emitted);
    }

    @Test
    void standbyExpiresWithALagThatOutlastsRestarts() {
        start(GAP, Map.of(), EmitStrategy.onWindowClose());
        RecordCollector collector = run.context().recordCollector();
        for (int i = 0; i < 3; i++) {
            run.context().transitionToActive(null, null, run.context().cache()); // the context of a standby
            restart();
            restore(i * PendingSessions.STANDBY_LAG_RECORDS, "k" + i, i * 10 * GAP);
        }
        run.task.postCommit(true);
        assertEquals(1, values(store().findSessions(0, Long.MAX_VALUE)).size());
        run.context().transitionToActive(run.task, collector, run.context().cache());
        sendAndEmit("next", 100 * GAP);
        assertEquals(List.of("k1=1", "k2=1"), emitted);
    }

    @Test
    void aggregationThatEmitsUpdatesKeepsNothing() {
        start(GAP, Map.of(), EmitStrategy.onWindowUpdate());
        run.send("a", 0);
        run.send("b", 10 * GAP);
        assertEquals(GAP, store().retentionPeriod());
        assertEquals(1, PortableTest.storedTimes(store().storage()).size());
    }
}
