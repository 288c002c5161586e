package io.stave.engine.disk;

import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Words the remedy for a full store, as sentences that start with a space. Thread-safe. */
public final class SpaceAdvice {

    static final String USUAL =
            " Free disk space, or delete keys and merge. If a delete was refused, merge, then retry it.";

    private final DiskLimit limit;
    private final HardLinks links;
    private volatile LongSupplier pinnedBytes = () -> 0;

    SpaceAdvice(DiskLimit limit, HardLinks links) {
        this.limit = limit;
        this.links = links;
    }

    /** Registers the length of the obsolete files that snapshots and checkpoints keep. */
    public void pinned(LongSupplier bytes) {
        pinnedBytes = bytes;
    }

    /** Names what holds the space. It ends with {@code usual}, unless the limit or hard links need another remedy. */
    public String remedy(String usual) {
        return limit.isBinding()
                ? aboutReaders() + limit.advice()
                : aboutReaders() + aboutQuarantine() + Objects.requireNonNullElse(links.advice(), usual);
    }

    /** The same for a store whose reserve may lack bytes. Without them, it may be unable to delete or merge. */
    public String remedy(String usual, long missingReserve) {
        return missingReserve == 0
                ? remedy(usual)
                : " The reserve for deletes and merges lacks " + missingReserve + " bytes."
                        + remedy(" Merge. If that frees too little, free the missing bytes outside the store.");
    }

    /** Returns the remedy, or null if it is only the usual one. */
    public @Nullable String unusualRemedy() {
        String remedy = remedy(USUAL);
        return remedy.equals(USUAL) ? null : remedy;
    }

    private String aboutReaders() {
        long held = pinnedBytes.getAsLong();
        return held == 0
                ? ""
                : " Obsolete files of " + held + " bytes are still in use. If a snapshot or a transaction is open,"
                        + " close it.";
    }

    /** A repair on a full disk leaves its damaged files where the reserve was. */
    private String aboutQuarantine() {
        try {
            return limit.directory().exists(StoreFiles.QUARANTINE)
                    ? " If a repair has left files in the store's directory '" + StoreFiles.QUARANTINE
                            + "', move it to another disk."
                    : "";
        } catch (IOException e) {
            return "";
        }
    }
}
