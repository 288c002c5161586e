package io.stave;

/**
 * Which concurrent writes make the commit of a {@link TransactionHandle} fail. At either level, the transaction reads
 * one consistent state, and one that writes nothing never conflicts.
 *
 * @since 0.8
 */
public enum Isolation {

    /**
     * The commit fails if a key or the part of a range that the transaction has read has changed since it began. The
     * result is as if all transactions ran one after another.
     */
    SERIALIZABLE,

    /**
     * The commit fails only if a key that the transaction writes has been written or has expired since it began. A key
     * that was absent then and is absent again does not count. Reads take no memory and never cause a conflict. Two
     * transactions can therefore each break a rule that spans several keys, by writing different ones (<i>write
     * skew</i>). To prevent that, have both write a common key.
     */
    SNAPSHOT
}
