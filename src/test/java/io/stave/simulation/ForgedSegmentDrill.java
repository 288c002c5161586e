package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.ReplacedSegments;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;

/**
 * A segment has the records of a fork, and its header does not show that: the MANIFEST is of a release that recorded no
 * nonces, or only the records were replaced. The digest must keep them out of merges, checkpoints and repairs (I21).
 */
final class ForgedSegmentDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private String name = "";
    private boolean sameLengths;
    /** It has other records in the segment {@link #name}, of the same lengths or not. */
    private SimulatedDirectory fork = new SimulatedDirectory();

    private ForgedSegmentDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ForgedSegmentDrill drill = new ForgedSegmentDrill(run, dice, side);
            drill.writeHistory();
            run.ledger.make(
                    Check.FOREIGN_FILE,
                    run.inTurn(
                            dice,
                            drill::adopt,
                            drill::replaceBeforeAdoption,
                            drill::replaceRecords,
                            drill::replaceLog,
                            drill::replaceWithoutManifest));
        }
    }

    private void writeHistory() {
        sameLengths = run.either(dice);
        side.open();
        side.put(0, 10);
        side.close();
        try (SideStore copy = side.fork()) {
            copy.putAll(sameLengths ? 100 : 110);
            copy.put(1, 1);
            fork = copy.files;
        }
        side.open();
        side.putAll(100);
        side.put(1, 1);
        side.close();
        name = side.newest(2).file();
    }

    private void forgetNonces() {
        Disks.editManifest(
                side.files,
                manifest -> manifest.withSegments(manifest.segments().stream()
                        .map(segment -> segment.withStamp(Stamp.NONE))
                        .toList()));
    }

    /** An open records the nonces that it finds, so later ones notice another file. */
    private void adopt() {
        forgetNonces();
        side.open();
        side.check();
        side.close();
        Disks.copy(fork, side.files, name);
        assertTrue(RecoveryDrill.refusal(run, side, side.files).getMessage().contains("another copy"));
    }

    private void replaceBeforeAdoption() {
        forgetNonces();
        Disks.copy(fork, side.files, name);
        assertRepairRefuses();
        side.open();
        assertEquals(
                List.of(SegmentNames.parse(name).orElseThrow()),
                side.store().merge().damagedSegments());
        assertTrue(side.files.has(name));
    }

    private void replaceRecords() {
        byte[] content = Disks.read(fork, name);
        System.arraycopy(Disks.read(side.files, name), 0, content, 0, SegmentHeader.LENGTH);
        side.files.damage(name, content);
        assertRepairRefuses();
        if (dice.oneIn(2)) {
            side.open();
            assertEquals(
                    name,
                    assertThrows(CorruptionException.class, side::checkpoint).file());
        } else {
            side.options = side.options.scrubPeriod(Duration.ofSeconds(2));
            side.settings = side.settings.withScrub(new ScrubSettings(0, 1 << 10));
            side.open();
            run.idle(Duration.ofSeconds(10));
            assertTrue(
                    side.store().health().describe().contains(name),
                    side.store().health()::describe);
        }
    }

    private void assertRepairRefuses() {
        String message = new Repairer(run, side).refusal(side.files);
        assertTrue(message.contains("another copy") && message.contains("Move that file out"), message);
        assertFalse(message.contains("If it is the MANIFEST"), "the hint shows that the MANIFEST belongs here");
        ListedSegment listed = Disks.manifest(side.files)
                .segment(SegmentNames.parse(name).orElseThrow())
                .orElseThrow();
        try {
            assertNotNull(ReplacedSegments.find(side.files, listed), "'stave verify' would call it damage");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** An unsealed segment has no digest, so only its nonce can tell. */
    private void replaceLog() {
        try (SideStore copy = side.fork()) {
            copy.put(0, new byte[1], SYNC);
            fork = copy.copy();
        }
        side.open();
        side.put(0, new byte[2], SYNC);
        side.kill();
        Disks.copy(fork, side.files, side.newest(0).file());
        assertTrue(new Repairer(run, side).refusal(side.files).contains("another copy"));
        assertTrue(RecoveryDrill.refusal(run, side, side.files).getMessage().contains("another copy"));
    }

    /** Its hint is all that describes it. */
    private void replaceWithoutManifest() {
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        Disks.copy(fork, files, name);
        assertTrue(new Repairer(run, side).refusal(files).contains("its hint"));
    }
}
