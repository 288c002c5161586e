package io.stave.server.redis.scripts;

import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.lua.LuaString;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** This node's LRU cache of compiled scripts. */
final class ScriptCache {

    private static final long MAX_BYTES = HeapBudget.SCRIPT_CACHE.bytes();

    /** The size of a cached script, apart from its text and syntax tree. */
    private static final int OVERHEAD = 2_000;

    // Guarded by this.
    private final Map<LuaString, CompiledScript> byText = new LinkedHashMap<>(16, 0.75f, true);
    private final Map<String, CompiledScript> byDigest = new HashMap<>();
    private long bytes;

    /** {@return the script with this source, compiling it if necessary} */
    CompiledScript get(LuaString text) {
        CompiledScript known = find(text);
        if (known != null) {
            return known;
        }
        CompiledScript made = CompiledScript.of(text);
        add(made);
        return made;
    }

    synchronized @Nullable CompiledScript find(LuaString text) {
        return byText.get(text);
    }

    synchronized @Nullable CompiledScript find(String digest) {
        CompiledScript known = byDigest.get(digest.toLowerCase(Locale.ROOT));
        return known == null ? null : byText.get(known.body()); // updates the LRU order
    }

    private static long bytes(CompiledScript script) {
        return OVERHEAD + script.script().bytes() + script.body().length();
    }

    private synchronized void add(CompiledScript script) {
        if (byText.putIfAbsent(script.body(), script) != null) {
            return;
        }
        byDigest.put(script.digest(), script);
        bytes += bytes(script);
        var oldest = byText.values().iterator();
        while (bytes > MAX_BYTES && byText.size() > 1) {
            CompiledScript last = oldest.next();
            oldest.remove();
            byDigest.remove(last.digest());
            bytes -= bytes(last);
        }
    }

    synchronized int size() {
        return byText.size();
    }

    synchronized void clear() {
        byText.clear();
        byDigest.clear();
        bytes = 0;
    }
}
