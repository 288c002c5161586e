package io.stave.kafka;

import static io.stave.kafka.TestTask.TRANSACTIONAL;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.internals.RecordCollector;
import org.apache.kafka.streams.state.ValueAndTimestamp;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Makes the calls of Kafka's task manager after a transaction that has not been committed. */
class FailedCommitTest {

    @TempDir
    Path directory;

    private TestDriver run;

    @BeforeEach
    void commitOneWriteAndBufferAnother() {
        run = new TestDriver(
                directory,
                TRANSACTIONAL,
                builder -> builder.table(
                        TestDriver.INPUT.topic(),
                        Materialized.<String, String>as(StaveStores.persistentTimestampedKeyValueStore("table"))
                                .withCachingDisabled()));
        run.send("a", 0);
        run.driver.getTimestampedKeyValueStore("table").put("a", ValueAndTimestamp.make("buffered", 0));
    }

    @AfterEach
    void close() {
        run.close();
    }

    private String valueAfterRestart() {
        run.stop(false);
        run.start();
        return run.store("table").get("a");
    }

    @Test
    void failedCommitKeepsNeitherWritesNorOffset() {
        Map<TopicPartition, Long> committed = PortableTest.storage(run.driver).committedOffsets();
        run.task.postCommit(true);
        assertEquals("a", valueAfterRestart());
        assertEquals(committed, PortableTest.storage(run.driver).committedOffsets());
    }

    @Test
    void transactionThatAnotherTaskHasAbortedIsDiscarded() {
        run.context().recordCollector().closeDirty();
        run.task.suspend();
        run.task.postCommit(true);
        assertEquals("a", valueAfterRestart());
    }

    @Test
    void skippedWritesJoinTheNextCommit() {
        run.task.postCommit(true);
        run.send("b", 0);
        assertEquals("buffered", valueAfterRestart());
    }

    @Test
    void commitCountsAlthoughTheNextTransactionHasBegun() {
        run.task.updateCommittedOffsets(TestDriver.INPUT, 2L);
        run.task.postCommit(false);
        assertEquals("buffered", valueAfterRestart());
    }

    @Test
    void storeRunsAndWarnsOnceIfTheProducerIsHidden() {
        RecordCollector real = run.context().recordCollector();
        RecordCollector opaque = (RecordCollector) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {RecordCollector.class},
                (proxy, method, arguments) -> method.invoke(real, arguments));
        run.context().transitionToActive(run.task, opaque, run.context().cache());
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        PrintStream previous = System.err;
        System.setErr(new PrintStream(log, true, UTF_8));
        try {
            run.send("b", 0);
            assertEquals("buffered", valueAfterRestart());
            run.send("c", 0);
        } finally {
            System.setErr(previous);
        }
        assertEquals(
                1,
                log.toString(UTF_8)
                        .lines()
                        .filter(line -> line.contains("aborted writes"))
                        .count());
    }
}
