package io.stave.server.redis;

import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Transaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The commands between MULTI and EXEC. */
public final class TransactionQueue {

    /** The approximate size of the objects that a queued script needs in addition to its request. */
    private static final int SCRIPT_OVERHEAD = 512;

    private static final Reply<Outcome> SCRIPT_REPLY = (outcome, out) ->
            out.reply(Objects.requireNonNull(outcome.result().value()).bytes());

    /** How to reply to one command: with the results of so many commands of the service. */
    private record Part(int first, int count, Reply<Outcome> answer) {}

    /** A script, and its place among the commands of the service. */
    public record QueuedScript(int commandsBefore, Call call) {}

    private final Namespace before;
    private final List<Command> commands = new ArrayList<>();
    private final List<QueuedScript> scripts = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();
    private final List<Runnable> afterwards = new ArrayList<>();
    private long bytes;
    private boolean aborted;

    TransactionQueue(Namespace before) {
        this.before = before;
    }

    /** The namespace that was chosen when it began. */
    public Namespace before() {
        return before;
    }

    /** Adds a command, which takes so many bytes. */
    void add(List<Command> more, long cost, Reply<Outcome> answer) {
        if (!aborted) {
            bytes += cost;
            parts.add(new Part(commands.size() + scripts.size(), more.size(), answer));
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

    /** Takes note that a command was refused, so that the transaction will not take place. */
    public void abort() {
        aborted = true;
        bytes = 0;
        commands.clear();
        scripts.clear();
        parts.clear();
        afterwards.clear();
    }

    /** Has something done once the transaction has taken effect, whether or not the client is still there. */
    public void afterwards(Runnable action) {
        afterwards.add(action);
    }

    /** {@return what is to be done then, in this order} */
    public List<Runnable> afterwards() {
        return afterwards;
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

    /** About how much memory it takes. */
    public long bytes() {
        return bytes;
    }

    /** Writes the reply to the only command. */
    public void writeOne(Outcome outcome, Output out) {
        out.write(parts.get(0).answer, outcome);
    }

    /** Writes the replies to all commands. */
    public void write(Outcome outcome, Output out) {
        out.array(parts.size());
        for (Part part : parts) {
            Outcome own = new Outcome(true, -1, outcome.results().subList(part.first, part.first + part.count));
            out.write(part.answer, own);
        }
    }
}
