package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class CampaignTest {

    @Test
    void exhaustedBudgetSkipsBuiltInFaultsButNoKillAfterAWrite() throws Exception {
        Application application = new Application(
                (store, done) -> {
                    store.put(new byte[1], new byte[1]);
                    done.accept("put");
                },
                options -> options,
                List.of(),
                Duration.ofMinutes(2));
        List<List<String>> checked = new ArrayList<>();

        new Campaign(application, (store, done) -> checked.add(done), Faults.load(List.of(), ""), 1)
                .run("test", "", Duration.ZERO);

        assertEquals(List.of(List.of("put"), List.of()), checked, "the baseline, and the kill after the write");
    }
}
