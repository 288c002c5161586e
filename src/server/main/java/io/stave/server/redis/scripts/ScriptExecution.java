package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.StoppedException;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Namespace;

/** One execution of a script for a client, with access to Redis commands. */
final class ScriptExecution extends LuaState {

    private final ScriptSession client;
    private final RespOutput out;
    private final boolean onlyReads;

    ScriptExecution(
            LuaTable globals, long millis, Budget budget, ScriptSession client, RespOutput out, boolean onlyReads) {
        super(globals, millis, budget);
        this.client = client;
        this.out = out;
        this.onlyReads = onlyReads;
    }

    ScriptSession client() {
        return client;
    }

    /** Returns the script's currently selected namespace. */
    Namespace namespace() {
        return client.namespace();
    }

    /** Selects the protocol version of the replies to the script's commands. */
    void resp3(boolean wanted) {
        out.setResp3(wanted);
    }

    boolean isResp3() {
        return out.isResp3();
    }

    @Override
    protected long bytesHeld() {
        return client.bytesHeld();
    }

    /** Executes a command and returns its reply as a Lua value. */
    Object call(CommandArgs words) {
        try {
            build(words.cost()); // One string may be passed many times, and is copied for each key.
            long before = bytesHeld();
            client.run(words, onlyReads, out);
            allocate(bytesHeld() - before);
            if (!out.gaps().isEmpty()) {
                throw new StoppedException(
                        "a script can only read values of up to " + CommandArgs.MAX_BUFFERED_LENGTH + " bytes");
            }
            return ReplyReader.read(this, out);
        } finally {
            out.clear();
        }
    }
}
