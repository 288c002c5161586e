package io.stave;

import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;

/** A workload of transfers between accounts. Each transfer also counts itself, in a second key space. */
public final class Bank {
    public static final int THREADS = 16;
    public static final long TOTAL = 1000;

    private final Stave store;
    private final int accounts;
    private final TypedStave<Integer, Long> balances;
    private final TypedStave<Integer, Long> transfers;

    public Bank(Stave store, int accounts) {
        this.store = store;
        this.accounts = accounts;
        this.balances = store.space("balances").typed(Codec.INTEGER, Codec.LONG);
        this.transfers = store.space("transfers").typed(Codec.INTEGER, Codec.LONG);
    }

    /** Puts all money into the first account. */
    public Bank fund() {
        balances.put(0, TOTAL);
        return this;
    }

    /** Moves a random amount and returns the thread's number of transfers. Empty accounts are deleted. */
    public long transfer(int thread) {
        return store.transaction(randomTransfer(thread));
    }

    /** Like {@link #transfer}, with a handle that is begun again after each conflict. */
    public long transferWithHandle(int thread) {
        Function<Transaction, Long> transfer = randomTransfer(thread);
        while (true) {
            try (TransactionHandle tx = store.begin()) {
                long count = transfer.apply(tx);
                tx.commit();
                return count;
            } catch (TransactionConflictException e) {
                // Nothing was written.
            }
        }
    }

    private Function<Transaction, Long> randomTransfer(int thread) {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        int from = random.nextInt(accounts);
        int to = random.nextInt(accounts);
        long wanted = random.nextLong(1, TOTAL);
        return tx -> {
            long amount = Math.min(wanted, tx.on(balances).getOrDefault(from, 0L));
            add(tx, from, -amount);
            add(tx, to, amount);
            long count = tx.on(transfers).getOrDefault(thread, 0L) + 1;
            tx.on(transfers).put(thread, count);
            return count;
        };
    }

    private void add(Transaction tx, int account, long amount) {
        long balance = tx.on(balances).getOrDefault(account, 0L) + amount;
        if (balance == 0) {
            tx.on(balances).delete(account);
        } else {
            tx.on(balances).put(account, balance);
        }
    }

    /** Sums the balances in a read-only transaction. */
    public long total() {
        return store.transaction(tx -> {
            long total = 0;
            for (int account = 0; account < accounts; account++) {
                total += tx.on(balances).getOrDefault(account, 0L);
            }
            return total;
        });
    }

    /** Returns how many transfers a thread has committed. */
    public long transfers(int thread) {
        return transfers.asMap().getOrDefault(thread, 0L);
    }
}
