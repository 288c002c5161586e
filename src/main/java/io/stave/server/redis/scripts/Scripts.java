package io.stave.server.redis.scripts;

import io.stave.server.redis.Verbs;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.StoppedException;
import io.stave.server.redis.lua.Table;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.util.Memory;
import io.stave.server.util.Shared;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The scripts of a node: those that it knows, and those that run. */
public final class Scripts implements Procedure {

    private static final long MOST_MILLIS = 5_000;

    /** What one may hold in memory. */
    static final long MOST_BYTES = HeapBudget.SCRIPT_MEMORY.bytes();

    /** While others wait for its end. */
    private static final long HURRIED_MILLIS = 10;

    private static final int USUAL_REPLY = 1 << 10;

    private final ScriptCache cache = new ScriptCache();
    private final Set<ScriptRun> running = ConcurrentHashMap.newKeySet();
    private volatile Environment environment = new Environment(null, null);

    /** What scripts are run with, once the server has it. */
    private record Environment(
            @Nullable Shared shared, @Nullable Verbs verbs) {}

    /** Says which commands scripts may use; before that none runs. */
    public void begin(Shared shared, Verbs verbs) {
        environment = new Environment(shared, verbs);
    }

    ScriptCache cache() {
        return cache;
    }

    /** Memory for requests, of which scripts have a part. */
    private record Budget(Memory memory) implements Run.Budget {
        @Override
        public long most() {
            return MOST_BYTES;
        }

        @Override
        public boolean take(long bytes) {
            return memory.take(bytes);
        }

        @Override
        public void give(long bytes) {
            memory.give(bytes);
        }
    }

    @Override
    public byte[] run(byte[] request, Data data) {
        long millis = data.isHurried() ? HURRIED_MILLIS : MOST_MILLIS;
        boolean isTransaction = ScriptTransaction.isTransaction(request);
        try {
            return isTransaction ? runTransaction(request, data, millis) : runScript(request, data, millis);
        } catch (StoppedException e) {
            if (data.isHurried() || isTransaction) {
                Reason reason = data.isHurried() ? Reason.BUSY : Reason.VALUE_TOO_LONG;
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
        Shared shared = environment.shared;
        Verbs verbs = environment.verbs;
        if (shared == null || verbs == null) {
            throw new IllegalStateException("the server has not begun");
        }
        CompiledScript script;
        try {
            script = cache.get(LuaString.of(request.body()));
        } catch (ReplyException e) {
            return ReplyWriter.error(String.valueOf(e.getMessage()));
        }
        Table globals = RedisLibrary.globals(request.keys(), request.arguments());
        ScriptClient client = new ScriptClient(shared, verbs, request.grant(), request.namespace(), data);
        Output out = new Output(shared.memory(), USUAL_REPLY);
        boolean onlyReads = request.onlyReads() || script.onlyReads();
        ScriptRun run = new ScriptRun(globals, millis, new Budget(shared.memory()), client, out, onlyReads);
        running.add(run);
        try {
            Object result = run.run(script.script());
            return ReplyWriter.write(run, result, request.resp3(), run.isResp3());
        } catch (LuaError e) {
            return ReplyWriter.error(line(e, script));
        } catch (StoppedException e) {
            throw new StoppedException(e.getMessage() + "; nothing was written. script: " + script.digest());
        } finally {
            running.remove(run);
            run.release();
        }
    }

    private static String line(LuaError error, CompiledScript script) {
        String text = error.value() instanceof Table table && table.get("err") instanceof LuaString line
                ? line.toString()
                : "ERR " + error.getMessage();
        return text + " script: " + script.digest() + ", on @" + error.source() + ":" + error.line() + ".";
    }

    /** Ends the scripts that run in a namespace on this node; returns whether there were any. */
    boolean kill(Namespace namespace) {
        boolean found = false;
        for (ScriptRun run : running) {
            if (run.namespace().equals(namespace)) {
                run.stop("Script killed by user with SCRIPT KILL");
                found = true;
            }
        }
        return found;
    }
}
