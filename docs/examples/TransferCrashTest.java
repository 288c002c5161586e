import io.stave.*;
import io.stave.crashtest.CrashTest;

/**
 * Checks that a crash during a transfer loses no money. To see the test fail, replace the transaction with two
 * increments on {@code accounts} itself.
 */
class TransferCrashTest {
    static TypedStave<String, Long> accounts(Stave store) {
        return store.space("accounts").typed(Codec.STRING, Codec.LONG);
    }

    static void transfer(Stave store, String from, String to, long amount) {
        TypedStave<String, Long> accounts = accounts(store);
        store.runInTransaction(tx -> {
            tx.on(accounts).increment(from, -amount);
            tx.on(accounts).increment(to, amount);
        });
    }

    public static void main(String[] args) {
        CrashTest test = CrashTest.of((store, done) -> {
            for (int i = 0; i < 3; i++) {
                transfer(store, "ada", "bob", 10);
                done.accept("transfer " + i);
            }
        });
        // Without "only", the kit also kills the JVM and makes the disk fail, for about half a minute.
        test.only("replay").verify((store, done) -> {
            long ada = accounts(store).asMap().getOrDefault("ada", 0L);
            long bob = accounts(store).asMap().getOrDefault("bob", 0L);
            if (ada + bob != 0) {
                throw new AssertionError("ada paid " + -ada + ", but bob received " + bob);
            }
            if (bob < 10L * done.size()) {
                throw new AssertionError("an acknowledged transfer is lost");
            }
        });
    }
}
