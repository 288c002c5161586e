package io.stave.server.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.metrics.HotKeys.HotKey;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HotKeysTest {

    private static final int SECONDS = 10;

    private final HotKeys keys = new HotKeys();
    private final HotKeys.Sampler listener = keys.listener();

    private void request(String key) {
        listener.onRequest(Namespace.DEFAULT, NamespacedKey.of(Namespace.DEFAULT, key.getBytes(UTF_8)));
    }

    @Test
    void hotKeyIsDetectedAmongManyColdKeys() {
        Random random = new Random(7);
        int requests = 200_000;
        for (int i = 0; i < requests; i++) {
            request(random.nextInt(4) == 0 ? "hot" : "key " + random.nextInt(100_000));
        }
        List<HotKey> hottest = keys.hottest(SECONDS, 5);
        assertEquals(1, hottest.size(), hottest.toString());
        assertArrayEquals("hot".getBytes(UTF_8), hottest.get(0).key().bytes());
        double share = hottest.get(0).perSecond() * SECONDS / requests;
        assertTrue(share > 0.15 && share < 0.35, "a share of " + share);
    }

    @Test
    void hotKeyRatesAreExactAtLowTraffic() {
        request("a");
        request("b");
        request("b");
        assertEquals(
                List.of(0.2, 0.1),
                keys.hottest(SECONDS, 5).stream().map(HotKey::perSecond).toList());
    }
}
