package io.stave.compare.peer;

/** The methods for writing many records. */
public enum WriteMethod {
    /** One blocking call per record. */
    PUT,
    /** Batches, or transactions, of {@value #BATCH_RECORDS} records. */
    BATCH,
    /** Asynchronous puts, waited for at the end. */
    ASYNC;

    /** Records per batch or transaction, the same for all peers. */
    public static final int BATCH_RECORDS = 1_000;
}
