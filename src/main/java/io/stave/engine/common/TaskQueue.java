package io.stave.engine.common;

import org.jspecify.annotations.Nullable;

/** The tasks of a {@link Worker}, linked through themselves so that it never allocates. Changed under its mutex. */
final class TaskQueue {

    private volatile Worker.@Nullable Task first;
    private Worker.@Nullable Task last;

    void add(Worker.Task task) {
        assert task.next == null && !task.equals(last) : "the task is already queued";
        if (last == null) {
            first = task;
        } else {
            last.next = task;
        }
        last = task;
    }

    Worker.@Nullable Task poll() {
        Worker.Task task = first;
        if (task != null) {
            first = task.next;
            last = task.next == null ? null : last;
            task.next = null;
        }
        return task;
    }

    /** Needs no lock. */
    boolean isEmpty() {
        return first == null;
    }
}
