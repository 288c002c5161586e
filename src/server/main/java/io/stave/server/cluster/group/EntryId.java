package io.stave.server.cluster.group;

/** Identifies an entry of a Raft log. The log that ends with the greater one is more up to date. */
public record EntryId(long index, long term) implements Comparable<EntryId> {

    /** Sorts before all entries. */
    public static final EntryId NONE = new EntryId(0, 0);

    @Override
    public int compareTo(EntryId other) {
        return term == other.term ? Long.compare(index, other.index) : Long.compare(term, other.term);
    }
}
