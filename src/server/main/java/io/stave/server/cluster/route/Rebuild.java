package io.stave.server.cluster.route;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;

/** How far the rebuild of a replica with damaged data has come. Peers receive the names. */
public enum Rebuild {
    /** The data is intact, or a rebuild cannot help. Releases before 0.10 report nothing else. */
    NONE,
    /** The replica still commits writes. */
    WAITING,
    /** The replica is paused, and receives the leader's data. */
    RUNNING;

    private static final String FIELD = "rebuild";

    /** {@return the fields of a report} */
    public Struct encode() {
        return this == NONE ? Fields.of() : Fields.of(FIELD, name());
    }

    /** Reads the state from a report. */
    public static Rebuild decode(Struct report) {
        String name = Fields.text(report, FIELD);
        return name.equals(RUNNING.name()) ? RUNNING : name.equals(WAITING.name()) ? WAITING : NONE;
    }
}
