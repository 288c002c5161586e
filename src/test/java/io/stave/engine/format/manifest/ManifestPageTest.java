package io.stave.engine.format.manifest;

import io.stave.engine.io.PageExample;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that the MANIFEST example in {@code docs/internals/FORMAT.md} matches what the code writes. */
class ManifestPageTest {

    @Test
    void documentedExampleMatchesWrittenBytes() throws IOException {
        StoreId storeId = new StoreId(0x1716151413121110L, 0x1F1E1D1C1B1A1918L);
        StoreId origin = new StoreId(0x0706050403020100L, 0x0F0E0D0C0B0A0908L);
        Manifest manifest = new Manifest(
                storeId,
                new StoreSecret(0x2726252423222120L, 0x2F2E2D2C2B2A2928L),
                9,
                10_000,
                64,
                List.of(origin),
                List.of(
                        ListedSegment.sealed(origin, 5, 8192, 0x0123456789ABCDEFL, 1, 30),
                        ListedSegment.sealed(storeId, 7, 194, 0x12FEBD11CED46EBCL, 41, 43),
                        ListedSegment.active(storeId, 8, 44)));
        SimulatedDirectory directory = new SimulatedDirectory();
        ManifestFile.install(directory, manifest);
        PageExample.assertShown(Path.of("docs/internals/FORMAT.md"), "manifest", directory.content(ManifestFile.NAME));
    }
}
