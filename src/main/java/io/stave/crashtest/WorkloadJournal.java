package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * What a child JVM has done so far. Each event is one line, handed to the operating system before the thread continues,
 * so it survives a kill.
 */
final class WorkloadJournal {

    enum Event {
        /** A write begins at this call site. */
        WRITING,
        /** A write from this call site has returned. */
        WROTE,
        /** The store has failed a write or a sync from this call site. */
        FAILED,
        /** The workload has reported this operation. */
        DONE,
        /** The workload has reported an operation from this call site. */
        REPORTED,
        /** A segment of the log is durable up to an offset; see {@link PowerCut}. */
        SYNCED,
        /** A thread has ended with this exception, which stems from the store. */
        STORE_THREW,
        /** A thread has ended with any other exception. */
        THREW,
        /** The {@link Watchdog} has given up, for this reason. */
        TIMED_OUT,
        /** The workload has called {@code System.exit} from this place. */
        EXITED,
        /** The child has run to its end. */
        FINISHED
    }

    private static final String FILE = "journal";

    // Not a channel, which interrupts would close and rules would fail. Open until the JVM halts.
    private final FileOutputStream out;

    private final AtomicLong events = new AtomicLong();

    private WorkloadJournal(FileOutputStream out) {
        this.out = out;
    }

    static WorkloadJournal append(Path directory) throws IOException {
        return new WorkloadJournal(new FileOutputStream(directory.resolve(FILE).toFile(), true));
    }

    synchronized void add(Event event, String text) {
        events.incrementAndGet();
        String escaped = text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r");
        try {
            out.write((event.name() + ' ' + escaped + '\n').getBytes(UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the crash test's journal", e);
        }
    }

    /** The number of events that this JVM has added. */
    long events() {
        return events.get();
    }

    /** Returns the texts of one kind of event, in order. An unterminated last line is ignored. */
    static List<String> read(Path directory, Event event) throws IOException {
        Path file = directory.resolve(FILE);
        String text = Files.exists(file) ? new String(Files.readAllBytes(file), UTF_8) : "";
        String tag = event.name() + ' ';
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .filter(line -> line.startsWith(tag))
                .map(line -> line.substring(tag.length()).translateEscapes())
                .toList();
    }
}
