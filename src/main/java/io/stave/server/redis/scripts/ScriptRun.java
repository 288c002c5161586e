package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.StoppedException;
import io.stave.server.redis.lua.Table;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Namespace;

/** One run of a script for a client, with the commands that it may use. */
final class ScriptRun extends Run {

    private final ScriptClient client;
    private final Output out;
    private final boolean onlyReads;

    ScriptRun(Table globals, long millis, Budget budget, ScriptClient client, Output out, boolean onlyReads) {
        super(globals, millis, budget);
        this.client = client;
        this.out = out;
        this.onlyReads = onlyReads;
    }

    ScriptClient client() {
        return client;
    }

    /** The namespace that the script uses now. */
    Namespace namespace() {
        return client.namespace();
    }

    /** Says in which form it wants the replies to its commands. */
    void resp3(boolean wanted) {
        out.form(wanted);
    }

    boolean isResp3() {
        return out.isResp3();
    }

    @Override
    protected long bytesHeld() {
        return client.bytesHeld();
    }

    /** Carries out a command, and returns its reply as a value. */
    Object call(Words words) {
        try {
            build(words.cost()); // One string may be passed many times, and is copied for each key.
            long before = bytesHeld();
            client.run(words, onlyReads, out);
            allocate(bytesHeld() - before);
            if (!out.gaps().isEmpty()) {
                throw new StoppedException("a script can read values of up to " + Words.LONGEST + " bytes");
            }
            return ReplyReader.read(this, out);
        } finally {
            out.clear();
        }
    }
}
