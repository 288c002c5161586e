package io.stave.server.run;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.server.redis.RawClient;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.TestServices;
import io.stave.server.util.AccessControl;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a server with one event loop, whose disk reads block until the test releases them. */
class ColdServerTest {

    @ParameterizedTest
    @ValueSource(strings = {"GET k", "MGET k k", "GETDEL k", "MULTI\r\nGET k\r\nEXEC"})
    void laterWriteOfTheSameConnectionDoesNotOvertakeAColdRead(String read, @TempDir Path path) throws Exception {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        try (StandaloneService service = TestServices.store(() -> Engine.open(disk, Options.defaults(), true));
                FrontEnds server = new FrontEnds(service, new AccessControl(path));
                RawClient client = new RawClient(server.redisPort())) {
            server.redis("SET k old");
            disk.resident(false);
            GateDirectory.Gate gate = disk.hold(FileOp.READ, GateDirectory::segment);
            try {
                client.send((read + "\r\n").getBytes(StandardCharsets.US_ASCII));
                gate.awaitArrivals(1);
                disk.resident(true);
                client.send(RawClient.command("SET", "k", "newer"));
                // This passes through the same event loop and write queue after it.
                assertEquals(List.of("+OK", ":3"), server.redis("SET other 1", "STRLEN k"));
            } finally {
                disk.open(gate);
            }
            String reply = "";
            for (long i = read.lines().count(); i > 0; i--) {
                reply = client.read();
            }
            assertTrue(reply.contains("old"), reply);
            assertEquals("+OK", client.read());
            assertEquals("newer", client.call("GET", "k"));
        }
    }

    @Test
    void coldReadsOverlapAndDelayNoOtherClient(@TempDir Path path) throws Exception {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        ExecutorService clients = Executors.newCachedThreadPool();
        try (StandaloneService service = TestServices.store(() -> Engine.open(disk, Options.defaults(), true));
                FrontEnds server = new FrontEnds(service, new AccessControl(path))) {
            server.redis("MSET a 1 b 22 c 333");
            disk.resident(false);
            GateDirectory.Gate gate = disk.hold(FileOp.READ, GateDirectory::segment);
            try {
                var pipeline = clients.submit(() -> server.redis("STRLEN a", "PING", "STRLEN b", "INCR b"));
                var multiKey = clients.submit(() -> server.redis("EXISTS b c absent"));
                var http = clients.submit(() -> server.http("GET", "/kv/c", ""));
                gate.awaitArrivals(2 + 2 + 1);

                disk.resident(true);
                assertEquals(List.of(":3", ":2", "+OK"), server.redis("STRLEN c", "EXISTS a b", "SET a longer"));
                assertEquals(200, server.http("GET", "/kv/c", "").statusCode());

                disk.open(gate);
                assertEquals(List.of(":1", "+PONG", ":2", ":23"), pipeline.get());
                assertEquals(List.of(":2"), multiKey.get());
                assertEquals(200, http.get().statusCode());
            } finally {
                disk.open(gate);
                clients.shutdownNow();
            }
        }
    }
}
