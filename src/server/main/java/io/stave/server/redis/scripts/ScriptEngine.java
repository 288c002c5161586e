package io.stave.server.redis.scripts;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.frontend.ServerContext;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.StoppedException;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Runs Lua scripts on a node, enforcing time and memory limits. Owns the script cache and tracks running scripts. */
public final class ScriptEngine implements Procedure {

    private static final long TIMEOUT_MILLIS = 5_000;

    /** The memory limit of one script. */
    static final long MAX_MEMORY_BYTES = HeapBudget.SCRIPT_MEMORY.bytes();

    /** The time limit while other work is blocked on the script. */
    private static final long SHORT_TIMEOUT_MILLIS = 10;

    private static final int INITIAL_REPLY_BYTES = 1 << 10;

    private final ScriptCache cache = new ScriptCache();
    private final Set<ScriptExecution> running = ConcurrentHashMap.newKeySet();
    private volatile Environment environment = new Environment(null, null);

    /** The server components that scripts need; null until the server has started. */
    private record Environment(
            @Nullable ServerContext shared, @Nullable RedisCommandTable verbs) {}

    /** Supplies the commands that scripts may call. No script can run before this. */
    public void begin(ServerContext shared, RedisCommandTable verbs) {
        environment = new Environment(shared, verbs);
    }

    ScriptCache cache() {
        return cache;
    }

    /** Charges a script's memory to the server's request memory. */
    private record Budget(MemoryBudget memory) implements LuaState.Budget {
        @Override
        public long limit() {
            return MAX_MEMORY_BYTES;
        }

        @Override
        public boolean take(long bytes) {
            return memory.tryReserve(bytes);
        }

        @Override
        public void give(long bytes) {
            memory.release(bytes);
        }
    }

    @Override
    public byte[] run(byte[] request, Data data) {
        long millis = data.isContended() ? SHORT_TIMEOUT_MILLIS : TIMEOUT_MILLIS;
        boolean isTransaction = ScriptTransaction.isTransaction(request);
        try {
            return isTransaction ? runTransaction(request, data, millis) : runScript(request, data, millis);
        } catch (StoppedException e) {
            if (data.isContended() || isTransaction) {
                Reason reason = data.isContended() ? Reason.BUSY : Reason.VALUE_TOO_LONG;
                throw new ServiceException(reason, String.valueOf(e.getMessage()));
            }
            data.clear();
            return ReplyWriter.error("ERR " + e.getMessage());
        }
    }

    /** The scripts of a transaction share one time limit. */
    private byte[] runTransaction(byte[] request, Data data, long millis) {
        long began = System.nanoTime();
        return ScriptTransaction.run(request, data, script -> {
            long left = millis - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began);
            if (left <= 0) {
                throw new StoppedException("the transaction took longer than " + millis + " ms; nothing was written");
            }
            return runScript(script, data, left);
        });
    }

    /**
     * Runs one script and returns its reply.
     *
     * @throws StoppedException if it has reached a limit or was killed
     */
    private byte[] runScript(byte[] encoded, Data data, long millis) {
        ScriptRequest request = ScriptRequest.decode(encoded);
        ServerContext shared = environment.shared;
        RedisCommandTable verbs = environment.verbs;
        if (shared == null || verbs == null) {
            throw new IllegalStateException("the server has not started");
        }
        CompiledScript script;
        try {
            script = cache.get(LuaString.of(request.body()));
        } catch (ReplyException e) {
            return ReplyWriter.error(String.valueOf(e.getMessage()));
        }
        LuaTable globals = RedisLibrary.globals(request.keys(), request.arguments());
        ScriptSession client = new ScriptSession(shared, verbs, request.grant(), request.namespace(), data);
        RespOutput out = new RespOutput(shared.memory(), INITIAL_REPLY_BYTES);
        boolean onlyReads = request.readOnly() || script.readOnly();
        ScriptExecution run = new ScriptExecution(globals, millis, new Budget(shared.memory()), client, out, onlyReads);
        running.add(run);
        try {
            Object result = run.run(script.script());
            return client.checked(ReplyWriter.write(run, result, request.resp3(), run.isResp3()));
        } catch (LuaError e) {
            return client.checked(ReplyWriter.error(line(e, script)));
        } catch (StoppedException e) {
            throw new StoppedException(e.getMessage() + "; nothing was written. script: " + script.digest());
        } finally {
            running.remove(run);
            run.release();
        }
    }

    private static String line(LuaError error, CompiledScript script) {
        String text = error.value() instanceof LuaTable table && table.get("err") instanceof LuaString line
                ? line.toString()
                : "ERR " + error.getMessage();
        return text + " script: " + script.digest() + ", on @" + error.source() + ":" + error.line() + ".";
    }

    /** Kills the scripts running in a namespace on this node. Returns whether there were any. */
    boolean kill(Namespace namespace) {
        boolean found = false;
        for (ScriptExecution run : running) {
            if (run.namespace().equals(namespace)) {
                run.stop("Script killed by user with SCRIPT KILL");
                found = true;
            }
        }
        return found;
    }
}
