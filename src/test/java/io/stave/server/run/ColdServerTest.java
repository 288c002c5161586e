package io.stave.server.run;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Options;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.TestServices;
import io.stave.server.util.AccessControl;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a server with one event loop, whose disk reads block until the test releases them. */
class ColdServerTest {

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
