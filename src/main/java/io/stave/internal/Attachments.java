package io.stave.internal;

import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** State in memory that all views of one open store share, and that ends with the store. */
public final class Attachments {

    /** A store that has attachments. */
    public interface Owner {
        Attachments attachments();
    }

    /** Is notified, possibly more than once, that its store has been closed. */
    public interface Attachment {
        void storeClosed();
    }

    private final ConcurrentHashMap<String, Attachment> byName = new ConcurrentHashMap<>();
    private volatile boolean closed;

    /** Returns the attachment with this name. Concurrent calls may each create one, but return the same. */
    public Attachment get(String name, Supplier<? extends Attachment> create) {
        Attachment attachment = byName.get(name);
        if (attachment == null) {
            Attachment created = create.get(); // may do I/O, so not in the map's monitor
            Attachment earlier = byName.putIfAbsent(name, created);
            attachment = earlier == null ? created : earlier;
        }
        if (closed) {
            attachment.storeClosed();
        }
        return attachment;
    }

    public void close() {
        closed = true;
        if (!byName.isEmpty()) {
            byName.values().forEach(Attachment::storeClosed);
        }
    }
}
