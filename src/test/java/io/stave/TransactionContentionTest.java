package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Transfers from 16 threads keep the total, and none of them starves. */
class TransactionContentionTest {

    private static final Options OPTIONS = Options.defaults().segmentLength(1 << 16);

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final AtomicLongArray acknowledged = new AtomicLongArray(Bank.THREADS);
    private final AtomicBoolean stop = new AtomicBoolean();

    /** A slow fsync makes transactions overlap. */
    private Stave openWithSlowSync() {
        GateDirectory slow = new GateDirectory(disk);
        slow.rule((act, name, position, length) -> LockSupport.parkNanos(act == FileOp.FORCE ? 200_000 : 0));
        return Engine.open(slow, OPTIONS, THREADED);
    }

    private List<Background<Boolean>> startTransfers(Bank bank, int perThread) {
        return IntStream.range(0, Bank.THREADS)
                .mapToObj(thread -> Background.start(() -> {
                    for (int i = 0; i < perThread && !stop.get(); i++) {
                        acknowledged.set(thread, bank.transfer(thread));
                    }
                }))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 20})
    void concurrentTransfersCommitOnceAndPreserveTheTotal(int accounts) throws Exception {
        int perThread = 150;
        try (Stave store = openWithSlowSync()) {
            Bank bank = new Bank(store, accounts).fund();
            List<Background<Boolean>> threads = startTransfers(bank, perThread);
            while (!threads.stream().allMatch(Background::done)) {
                assertEquals(Bank.TOTAL, bank.total());
            }
            for (int thread = 0; thread < Bank.THREADS; thread++) {
                threads.get(thread).join();
                assertEquals(perThread, bank.transfers(thread));
            }
            assertEquals(Bank.TOTAL, bank.total());
        }
    }

    @Test
    void powerLossKeepsTheTotalAndEveryAcknowledgedTransfer() throws Exception {
        int accounts = 8;
        try (Stave store = openWithSlowSync()) {
            List<Background<Boolean>> threads = startTransfers(new Bank(store, accounts).fund(), Integer.MAX_VALUE);
            try {
                for (int crash = 0; crash < 20; crash++) {
                    long before = acknowledged.get(0);
                    Background.await(() -> acknowledged.get(0) > before);
                    long[] expected = IntStream.range(0, Bank.THREADS)
                            .mapToLong(acknowledged::get)
                            .toArray();
                    CrashState state = crash % 4 == 0 ? CrashState.syncedOnly() : CrashState.random(crash);
                    try (Stave recovered = Engine.open(disk.afterCrash(state), OPTIONS, INLINE)) {
                        Bank bank = new Bank(recovered, accounts);
                        assertEquals(Bank.TOTAL, bank.total());
                        for (int thread = 0; thread < Bank.THREADS; thread++) {
                            assertTrue(bank.transfers(thread) >= expected[thread], "lost an acknowledged transfer");
                        }
                    }
                }
            } finally {
                stop.set(true);
            }
            for (Background<Boolean> thread : threads) {
                thread.join();
            }
        }
    }
}
