package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.kafka.SwitchApplication.End;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Takes {@link SwitchApplication} through switches, kills and an upgrade of Kafka Streams, against a real broker. Every
 * run checks that no store has lost anything. {@code test-releases} runs this for each supported release.
 */
class SwitchCampaign {
    private static final int STEP = 100;
    private static final int STORES = 4;
    private static final boolean STAVE = true;
    private static final boolean ROCKS_DB = false;
    private static final List<Long> NOTHING = List.of(0L, 0L);

    @TempDir
    Path directory;

    private String address;
    private int sent;

    @Test
    void stateSurvivesSwitchesKillsAndAnUpgrade() throws Exception {
        ChildJvm release = ChildJvm.other();
        try (LoopbackBroker broker = new LoopbackBroker(directory.resolve("broker"))) {
            address = broker.address();
            try (Admin admin = Admin.create(clientConfig())) {
                admin.createTopics(List.of(
                                new NewTopic(SwitchApplication.INPUT, 1, (short) 1),
                                new NewTopic(SwitchApplication.GLOBAL, 1, (short) 1)))
                        .all()
                        .get();
            }
            run(release, ROCKS_DB, End.CLOSE);

            assertTrue(run(release, STAVE, End.CALL_OFF).stream().allMatch(restored -> restored < STEP));
            assertEquals(NOTHING, run(release, ROCKS_DB, End.CLOSE), "RocksDB's copy outlives an unfinished restore");

            assertEquals(everything(), run(release, STAVE, End.CLOSE), "the switch to Stave");
            for (String guarantee : SwitchApplication.GUARANTEES) {
                for (String copy : List.of("0_0/rocksdb/counts", "0_0/windows", "global/rocksdb/global")) {
                    assertTrue(Files.notExists(directory.resolve(guarantee).resolve(copy)), copy);
                }
            }
            assertEquals(NOTHING, run(release, STAVE, End.KILL), "a clean restart");
            List<Long> afterKill = run(release, STAVE, End.KILL);
            assertTrue(afterKill.get(0) <= STORES * STEP, "at-least-once resumes from its offsets");
            assertTrue(afterKill.get(1) >= STORES * 3 * STEP, "exactly-once starts again");

            run(release, ROCKS_DB, End.CLOSE);
            run(release, STAVE, End.CLOSE);

            assertEquals(NOTHING, run(ChildJvm.current(), STAVE, End.CLOSE), "the upgrade");
            assertEquals(NOTHING, run(release, STAVE, End.CLOSE), "the downgrade");
            run(ChildJvm.current(), ROCKS_DB, End.CLOSE);
        }
    }

    private List<Long> everything() {
        return List.of((long) STORES * sent, (long) STORES * sent);
    }

    /** Sends more input, and runs the application. Returns the number of records restored under each guarantee. */
    private List<Long> run(ChildJvm release, boolean stave, End end) throws Exception {
        if (end != End.CALL_OFF) {
            send();
        }
        String output = release.run(
                directory,
                end == End.KILL ? 137 : 0,
                SwitchApplication.class,
                directory.toString(),
                address,
                Boolean.toString(stave),
                end.name(),
                Integer.toString(sent));
        List<Long> restored = Pattern.compile("(?m)^\\w+ restored (\\d+)$")
                .matcher(output)
                .results()
                .map(line -> Long.valueOf(line.group(1)))
                .toList();
        assertEquals(SwitchApplication.GUARANTEES.size(), restored.size(), output);
        System.out.println((stave ? "Stave, " : "RocksDB, ") + end + ": restored " + restored);
        return restored;
    }

    private void send() {
        try (KafkaProducer<String, String> producer =
                new KafkaProducer<>(clientConfig(), new StringSerializer(), new StringSerializer())) {
            for (int last = sent + STEP; sent < last; sent++) {
                for (String topic : List.of(SwitchApplication.GLOBAL, SwitchApplication.INPUT)) {
                    producer.send(new ProducerRecord<>(topic, SwitchApplication.key(sent), "value"));
                }
            }
        }
    }

    private Map<String, Object> clientConfig() {
        return Map.of(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, address);
    }
}
