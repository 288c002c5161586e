package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Bank;
import io.stave.Options;
import io.stave.Stave;
import io.stave.crashtest.runner.Jvm;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** SIGKILL during transfers from 16 threads keeps the total and every acknowledged transfer. */
@Tag("long")
@Tag("proof")
class TransactionCrashIT {

    private static final int ACCOUNTS = 8;
    private static final int KILLS = 3;
    private static final String COMMITTED = "committed ";
    private static final Options OPTIONS = Options.defaults().segmentLength(1 << 14);

    @Test
    void bankTransfersPreserveTheTotalAcrossSigkill(@TempDir Path directory) throws Exception {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            new Bank(store, ACCOUNTS).fund();
        }
        for (int kill = 0; kill < KILLS; kill++) {
            String handles = String.valueOf(kill * Bank.THREADS / (KILLS - 1)); // none, half, all of the threads
            List<String> committed;
            try (Jvm child = Jvm.start(Child.class, List.of(), List.of(directory.toString(), handles))) {
                child.await(Duration.ofMinutes(2), () -> child.lines(COMMITTED).size() >= 200, "200 transfers");
                committed = child.lines(COMMITTED); // before the kill, which may truncate a line
                assertEquals(Jvm.KILLED, child.kill(), child::output);
            }
            try (Stave store = Stave.open(directory, OPTIONS)) {
                Bank bank = new Bank(store, ACCOUNTS);
                assertEquals(Bank.TOTAL, bank.total());
                for (String line : committed) {
                    String[] fields = line.split(" ");
                    assertTrue(bank.transfers(Integer.parseInt(fields[1])) >= Long.parseLong(fields[2]), line);
                }
            }
        }
    }

    /** Transfers money until it is killed, a thread fails, or the parent exits and closes its standard input. */
    static final class Child {
        private Child() {}

        public static void main(String[] arguments) throws IOException {
            Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
                failure.printStackTrace();
                Runtime.getRuntime().halt(1);
            });
            Bank bank = new Bank(Stave.open(Path.of(arguments[0]), OPTIONS), ACCOUNTS);
            for (int i = 0; i < Bank.THREADS; i++) {
                int thread = i;
                new Thread(() -> transferForever(bank, thread, thread < Integer.parseInt(arguments[1]))).start();
            }
            byte[] unused = System.in.readAllBytes();
            Runtime.getRuntime().halt(1);
        }

        private static void transferForever(Bank bank, int thread, boolean handle) {
            while (true) {
                long count = handle ? bank.transferWithHandle(thread) : bank.transfer(thread);
                System.out.println(COMMITTED + thread + " " + count);
            }
        }
    }
}
