package io.stave.server.redis;

import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.Transaction.Outcome;
import java.util.ArrayList;
import java.util.List;

/** The commands between MULTI and EXEC. */
public final class TransactionQueue {

    /** How to reply to one command: with the results of so many commands of the service. */
    private record Part(int first, int count, Reply<Outcome> answer) {}

    private final Namespace before;
    private final List<Command> commands = new ArrayList<>();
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
            parts.add(new Part(commands.size(), more.size(), answer));
            commands.addAll(more);
        }
    }

    /** Takes note that a command was refused, so that the transaction will not take place. */
    void abort() {
        aborted = true;
        bytes = 0;
        commands.clear();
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
