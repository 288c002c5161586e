package io.stave.engine.query.size;

import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.recovery.KeydirLoad;
import java.util.ArrayList;
import java.util.List;

/**
 * The tables of the image that the keydir was loaded from. They lack the keys that earlier processes swept, which the
 * hints still have. Those are unexpired again if the clock was set back (I17), so a count is right only for a keydir
 * from the same tables or later ones (I19).
 */
public final class KeydirOrigin {

    private final KeydirLoad load;
    private final List<Summary.Table> tables = new ArrayList<>();
    private final int rejectedAtOpen;

    public KeydirOrigin(KeydirLoad load) {
        this.load = load;
        KeydirImage image = load.image();
        this.rejectedAtOpen = image.rejected().size();
        for (int i = 0; image.exists() && i < CompactKeydir.stripes(); i++) {
            if (image.isUsable(i)) {
                tables.add(new Summary.Table(i, image.lastSequence(i)));
            }
        }
    }

    public List<Summary.Table> tables() {
        return tables;
    }

    /** Whether this keydir lacks all swept keys that one from these tables lacked. */
    public boolean descendsFrom(List<Summary.Table> earlier) {
        KeydirImage image = load.image();
        for (Summary.Table table : earlier) {
            int i = table.index();
            if (i >= CompactKeydir.stripes() || !image.isUsable(i) || image.lastSequence(i) < table.lastSequence()) {
                return false;
            }
        }
        return true;
    }

    /** Changes when a table turns out to be damaged, and again when all such tables are rebuilt from the hints. */
    int generation() {
        int damaged = load.image().rejected().size() - rejectedAtOpen;
        return load.isComplete() ? -damaged : damaged;
    }
}
