package io.stave.engine.segments;

import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An empty file whose name has the ids of the segments that a rebuild is writing. No MANIFEST excludes these segments
 * after a crash, and some of them alone may have a put without its tombstone (I6). So the next rebuild ignores them.
 */
public record RebuildMarker(long firstId, long lastId) {

    static final String NAMES = "rebuild-([0-7][0-9a-f]{15})-([0-7][0-9a-f]{15})\\.tmp";

    private static final Pattern NAME = Pattern.compile(NAMES);

    /** Returns those among a directory's files. */
    public static List<RebuildMarker> among(List<String> names) {
        List<RebuildMarker> markers = new ArrayList<>();
        for (String name : names) {
            Matcher ids = NAME.matcher(name);
            if (ids.matches()) {
                markers.add(new RebuildMarker(Long.parseLong(ids.group(1), 16), Long.parseLong(ids.group(2), 16)));
            }
        }
        return markers;
    }

    public String name() {
        return String.format(Locale.ROOT, "rebuild-%016x-%016x.tmp", firstId, lastId);
    }

    public boolean covers(long id) {
        return firstId <= id && id <= lastId;
    }

    /** Must precede the first of the segments. */
    public void create(StoreDirectory directory) throws IOException {
        directory.create(name()).close();
        directory.forceNames();
    }

    /** Must follow the fsyncs of all segments and their names, and precede the first file that lists them. */
    public void delete(StoreDirectory directory) throws IOException {
        directory.delete(name());
        directory.forceNames();
    }
}
