package io.stave.crash.check;

import io.stave.Stave;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One client operation on one key: its arguments, result and timing. A batch is recorded as one call per write, all
 * with the batch's times.
 *
 * @param id the call's ID, which also identifies the value written by a put or compare-and-set
 * @param expected for conditional kinds, the expected version, or 0 for an absent key
 * @param start the invocation time on the monotonic clock
 * @param end the completion time or, if the call never returned, a time by which its process had certainly died
 * @param completed whether the call returned
 * @param version for a write, the version assigned, or 0 if it was rejected or deleted nothing; for a read, the value's
 *     version, or 0 if absent
 * @param value for a read, the ID of the call that wrote the value
 */
public record Call(
        Kind kind, int key, long id, long expected, long start, long end, boolean completed, long version, long value) {

    public enum Kind {
        GET,
        PUT,
        DELETE,
        /** Puts if the key has the expected version. */
        SET_IF,
        /** Deletes if the key has the expected version. */
        DELETE_IF;

        boolean writes() {
            return this != GET;
        }

        public boolean deletes() {
            return this == DELETE || this == DELETE_IF;
        }

        boolean conditional() {
            return this == SET_IF || this == DELETE_IF;
        }
    }

    /** Whether the call is known to have written. */
    boolean wrote() {
        return kind.writes() && completed && version != Stave.NO_VERSION;
    }

    /** Parses all calls from the journals of one process, which had exited by {@code over}. */
    public static List<Call> read(List<String[]> lines, long over) {
        Map<Long, Call> calls = new HashMap<>();
        for (String[] line : lines) {
            switch (line[0]) {
                case "call" -> {
                    long id = Long.parseLong(line[2]);
                    calls.put(
                            id,
                            new Call(
                                    Kind.valueOf(line[3]),
                                    Integer.parseInt(line[1]),
                                    id,
                                    Long.parseLong(line[4]),
                                    Long.parseLong(line[5]),
                                    over,
                                    false,
                                    Stave.NO_VERSION,
                                    0));
                }
                case "response" ->
                    calls.computeIfPresent(
                            Long.parseLong(line[2]),
                            (id, call) -> call.response(
                                    Long.parseLong(line[3]), Long.parseLong(line[4]), Long.parseLong(line[5])));
                case "refused" -> calls.remove(Long.parseLong(line[2]));
                default -> {
                    // A line from another thread's journal, which has a different format.
                }
            }
        }
        return new ArrayList<>(calls.values());
    }

    public Call response(long at, long returnedVersion, long readValue) {
        return new Call(kind, key, id, expected, start, at, true, returnedVersion, readValue);
    }
}
