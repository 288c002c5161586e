package io.stave.crash.check;

import java.io.Closeable;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The log of one workload thread's intents, results and observations. Each line is written to the operating system
 * before the thread continues, so it survives the death of the process. An unterminated last line is ignored.
 *
 * <pre>
 *   put KEY COUNT LENGTH         about to be issued
 *   delete KEY COUNT             about to be issued
 *   batchput KEY COUNT LENGTH    about to be issued, in one batch with this writer's other lines of the same count
 *   batchdelete KEY COUNT        likewise
 *   ack KEY COUNT TIME VERSION   acknowledged; version 0 means that nothing was deleted
 *   not KEY COUNT TIME           rejected by an exception that guarantees that it had no effect
 *   seen KEY COUNT TIME VERSION  a reader observed this value
 *   gone KEY COUNT TIME VERSION  a reader had observed this value, and now the key is absent
 *   call KEY ID KIND EXPECTED TIME      about to be invoked; see {@link Call}
 *   response KEY ID TIME VERSION VALUE  returned
 *   refused KEY ID TIME                 had no effect, because of another write in its batch
 * </pre>
 *
 * <p>Times come from the monotonic clock, which all processes share. They are taken after the store returns, or before
 * a call.
 */
public final class Journal implements Closeable {

    private static final String SUFFIX = ".journal";

    private final FileOutputStream out;

    private Journal(FileOutputStream out) {
        this.out = out;
    }

    public static Journal create(Path directory, String name) throws IOException {
        return new Journal(new FileOutputStream(directory.resolve(name + SUFFIX).toFile(), true));
    }

    public void put(int key, long count, int length) {
        line("put " + key + ' ' + count + ' ' + length);
    }

    public void delete(int key, long count) {
        line("delete " + key + ' ' + count);
    }

    public void batchPut(int key, long count, int length) {
        line("batchput " + key + ' ' + count + ' ' + length);
    }

    public void batchDelete(int key, long count) {
        line("batchdelete " + key + ' ' + count);
    }

    public void ack(int key, long count, long version) {
        line("ack " + key + ' ' + count + ' ' + System.nanoTime() + ' ' + version);
    }

    public void not(int key, long count) {
        line("not " + key + ' ' + count + ' ' + System.nanoTime());
    }

    public void seen(int key, long count, long version) {
        line("seen " + key + ' ' + count + ' ' + System.nanoTime() + ' ' + version);
    }

    public void gone(int key, long count, long version) {
        line("gone " + key + ' ' + count + ' ' + System.nanoTime() + ' ' + version);
    }

    public void call(int key, long id, Call.Kind kind, long expected) {
        line("call " + key + ' ' + id + ' ' + kind + ' ' + expected + ' ' + System.nanoTime());
    }

    public void response(int key, long id, long version, long value) {
        line("response " + key + ' ' + id + ' ' + System.nanoTime() + ' ' + version + ' ' + value);
    }

    public void refuse(int key, long id) {
        line("refused " + key + ' ' + id + ' ' + System.nanoTime());
    }

    private void line(String line) {
        try {
            out.write((line + '\n')
                    .getBytes(StandardCharsets.US_ASCII)); // a single write(2), since the stream is unbuffered
        } catch (IOException e) {
            throw new UncheckedIOException("the journal cannot be written, so this run proves nothing", e);
        }
    }

    @Override
    public void close() throws IOException {
        out.close();
    }

    /**
     * Returns the complete lines of all journals in a directory, split into words. Each thread's lines stay in order.
     */
    public static List<String[]> read(Path directory) throws IOException {
        List<String[]> lines = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file :
                    files.filter(f -> f.toString().endsWith(SUFFIX)).sorted().toList()) {
                String text = Files.readString(file, StandardCharsets.US_ASCII);
                text.substring(0, text.lastIndexOf('\n') + 1).lines().forEach(line -> lines.add(line.split(" ")));
            }
        }
        return lines;
    }
}
