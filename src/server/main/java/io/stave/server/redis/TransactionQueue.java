package io.stave.server.redis;

import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The commands queued between {@code MULTI} and {@code EXEC}. */
public final class TransactionQueue {

    /** The approximate size of the objects that a queued script needs in addition to its request. */
    private static final int SCRIPT_OVERHEAD = 512;

    private static final Reply<Outcome> SCRIPT_REPLY = (outcome, out) ->
            out.reply(Objects.requireNonNull(outcome.result().value()).bytes());

    /** One Redis command: the range of results that belongs to it, and how to reply. */
    private record Part(int first, int count, Reply<Outcome> replyWriter) {}

    /** A script and its position among the service commands. */
    public record QueuedScript(int commandsBefore, Call call) {}

    private final Namespace initialNamespace;
    private final List<Command> commands = new ArrayList<>();
    private final List<QueuedScript> scripts = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();
    private final List<Runnable> afterCommit = new ArrayList<>();
    private long bytes;
    private boolean aborted;

    TransactionQueue(Namespace before) {
        this.initialNamespace = before;
    }

    /** Returns the namespace that was selected at {@code MULTI}. */
    public Namespace initialNamespace() {
        return initialNamespace;
    }

    /** Adds a Redis command, given as its service commands and memory cost. */
    void add(List<Command> more, long cost, Reply<Outcome> replyWriter) {
        if (!aborted) {
            bytes += cost;
            parts.add(new Part(commands.size() + scripts.size(), more.size(), replyWriter));
            commands.addAll(more);
        }
    }

    /** Adds a script. It has one result in the outcome, whose value is its encoded reply. */
    public void add(Call script) {
        if (!aborted) {
            bytes += SCRIPT_OVERHEAD + 3L * script.request().length; // Allows for its keys and a copy at EXEC.
            parts.add(new Part(commands.size() + scripts.size(), 1, SCRIPT_REPLY));
            scripts.add(new QueuedScript(commands.size(), script));
        }
    }

    /** Adds a command that fails with this error when the transaction is executed. */
    public void addError(String line) {
        add(List.of(), SCRIPT_OVERHEAD, (outcome, out) -> out.error(line));
    }

    /** Marks the transaction as aborted because a command was rejected. */
    public void abort() {
        aborted = true;
        bytes = 0;
        commands.clear();
        scripts.clear();
        parts.clear();
        afterCommit.clear();
    }

    /** Registers an action to run after the commit, even if the client has disconnected. */
    public void afterCommit(Runnable action) {
        afterCommit.add(action);
    }

    /** {@return the actions to run after the commit, in order} */
    public List<Runnable> afterCommit() {
        return afterCommit;
    }

    public boolean isAborted() {
        return aborted;
    }

    int size() {
        return parts.size();
    }

    public List<Command> commands() {
        return commands;
    }

    public List<QueuedScript> scripts() {
        return scripts;
    }

    /** Returns the approximate memory held. */
    public long bytes() {
        return bytes;
    }

    /** Writes the reply of a queue that holds a single command. */
    public void writeOne(Outcome outcome, RespOutput out) {
        out.write(parts.get(0).replyWriter, outcome);
    }

    /** Writes the replies to all commands. */
    public void write(Outcome outcome, RespOutput out) {
        out.array(parts.size());
        for (Part part : parts) {
            Outcome own = new Outcome(true, -1, outcome.results().subList(part.first, part.first + part.count));
            out.write(part.replyWriter, own);
        }
    }
}
