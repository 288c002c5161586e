package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * What a child JVM has done so far. Each event is one line, handed to the operating system before the thread continues,
 * so it survives a kill. A call site can take kilobytes, so only its first event spells it out, and later ones have the
 * number of that line.
 */
final class WorkloadJournal {

    enum Event {
        /** A write begins at this call site. */
        WRITING,
        /** A write from this call site has returned. */
        WROTE,
        /** The store has failed a write or a sync from this call site. */
        FAILED,
        /** A checkpoint from this call site has fixed its point in time. */
        CHECKPOINTING,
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

    // Guarded by this.
    private final Map<String, Long> firstLines = new HashMap<>();

    private WorkloadJournal(FileOutputStream out, long lines) {
        this.out = out;
        events.set(lines);
    }

    static WorkloadJournal append(Path directory) throws IOException {
        return new WorkloadJournal(
                new FileOutputStream(directory.resolve(FILE).toFile(), true),
                lines(directory).size());
    }

    synchronized void add(Event event, String text) {
        long line = events.getAndIncrement();
        Long first = text.startsWith("\n\tat ") ? firstLines.putIfAbsent(text, line) : null;
        String body = first != null
                ? "=" + first
                : " " + text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r");
        try {
            out.write((event.name() + body + '\n').getBytes(UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the crash test's journal", e);
        }
    }

    /** The number of events so far. */
    long events() {
        return events.get();
    }

    /** Returns the texts of one kind of event, in order. */
    static List<String> read(Path directory, Event event) throws IOException {
        List<String> texts = new ArrayList<>();
        List<String> found = new ArrayList<>();
        for (String line : lines(directory)) {
            int space = line.indexOf(' ');
            int end = space >= 0 ? space : line.indexOf('=');
            String body = line.substring(end + 1);
            String text = space >= 0 ? body.translateEscapes() : texts.get(Integer.parseInt(body));
            texts.add(text);
            if (line.substring(0, end).equals(event.name())) {
                found.add(text);
            }
        }
        return found;
    }

    /** Ignores an unterminated last line. */
    private static List<String> lines(Path directory) throws IOException {
        Path file = directory.resolve(FILE);
        String text = Files.exists(file) ? new String(Files.readAllBytes(file), UTF_8) : "";
        return text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
    }
}
