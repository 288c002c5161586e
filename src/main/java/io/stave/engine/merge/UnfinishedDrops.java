package io.stave.engine.merge;

/** What an explicit merge needs from the drops. Both methods leave the keys that a snapshot sees. */
public interface UnfinishedDrops {

    /** Turns the records that they hide into garbage. */
    void release();

    /** Ends them. Returns whether there were any, since that leaves more to merge. */
    boolean finish();
}
