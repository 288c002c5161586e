package io.stave.server.redis.lua.library;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.Script;
import io.stave.server.redis.lua.StoppedException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Tests that the interpreter matches Lua 5.1 and enforces its resource limits. */
@Tag("long")
class LuaTest {

    /** Runs a chunk under pcall and formats the result. */
    private static final String HARNESS = """
            local f, e = loadstring(code, '=s')
            if not f then return 'COMPILE ' .. e end
            local x = {pcall(f)}
            local n = table.maxn(x)
            for i = 1, n do x[i] = tostring(x[i]) end
            return (table.concat(x, ' ', 1, n):gsub('\\n', '\\\\n'))
            """;

    private static final class TestBudget implements LuaState.Budget {
        private final long maxBytes;
        private final AtomicLong taken = new AtomicLong();

        TestBudget(long maxBytes) {
            this.maxBytes = maxBytes;
        }

        @Override
        public long limit() {
            return maxBytes;
        }

        @Override
        public boolean take(long bytes) {
            taken.addAndGet(bytes);
            return true;
        }

        @Override
        public void give(long bytes) {
            taken.addAndGet(-bytes);
        }
    }

    private static String run(String script, LuaTable globals, long millis, TestBudget budget) {
        LuaState run = new LuaState(globals, millis, budget);
        CompletableFuture<String> result = new CompletableFuture<>();
        Thread thread = new Thread(
                null,
                () -> {
                    try {
                        Object value = run.run(Script.of(script.getBytes(StandardCharsets.UTF_8), "s", bytes -> {}));
                        String text = Operators.toString(run, value).toString();
                        run.release();
                        result.complete(text);
                    } catch (RuntimeException | Error e) {
                        run.release();
                        result.completeExceptionally(e);
                    }
                },
                "script",
                LuaState.STACK_BYTES);
        thread.start();
        try {
            return result.join();
        } catch (CompletionException e) {
            throw (RuntimeException) e.getCause();
        }
    }

    private static String run(String script) {
        return run(script, BaseLibrary.globals(), 60_000, new TestBudget(64 << 20));
    }

    @Test
    void interpreterResultsMatchLua51() throws IOException {
        List<Executable> checks = new ArrayList<>();
        try (InputStream file = LuaTest.class.getResourceAsStream("expressions.txt")) {
            String[] lines = new String(file.readAllBytes(), StandardCharsets.ISO_8859_1).split("\n");
            for (int i = 1; i < lines.length; i += 2) {
                String code = lines[i];
                String expected = lines[i + 1].substring(" => ".length());
                LuaTable globals = BaseLibrary.globals();
                globals.set("code", LuaString.of(code.getBytes(StandardCharsets.ISO_8859_1)));
                checks.add(() -> assertEquals(
                        expected,
                        run(HARNESS, globals, 60_000, new TestBudget(64 << 20)).strip(),
                        code));
            }
        }
        assertTrue(checks.size() > 200);
        assertAll(checks);
    }

    private static String stopped(String script, long millis, long bytes) {
        TestBudget budget = new TestBudget(bytes);
        String why = assertThrows(
                        StoppedException.class, () -> run(script, BaseLibrary.globals(), millis, budget), script)
                .getMessage();
        assertEquals(0, budget.taken.get(), script);
        return why;
    }

    @Test
    void infiniteLuaLoopsAreStoppedByTheTimeLimit() {
        for (String script : List.of(
                "while true do end",
                "repeat until false",
                "for i = 1, 1e300 do end",
                "local function f() return f() end f()",
                "while true do pcall(error, 'x') end",
                "while true do pcall(function() while true do end end) end",
                "local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) while true do pcall(function() return t[1] end) end",
                "return (('a'):rep(40)):find(('a*'):rep(40) .. 'b')",
                "local t = {} for i = 1, 1e5 do t[i] = i end while true do table.sort(t) end",
                "coroutine.wrap(function() while true do end end)()",
                "while true do coroutine.wrap(function() coroutine.wrap(function() end)() end)() end")) {
            assertTrue(stopped(script, 100, 64 << 20).contains("took longer than 100 ms"), script);
        }
    }

    @Test
    void scriptWithFewButExpensiveOperationsHitsTheTimeLimit() {
        assertTrue(stopped("for i = 1, 20 do local s = ('x'):rep(1e5) end", 0, 64 << 20)
                .contains("took longer"));
    }

    @Test
    void scriptsThatAllocateTooMuchAreStoppedByTheMemoryLimit() {
        for (String script : List.of(
                "local s = 'x' while true do s = s .. s end",
                "return ('x'):rep(1e9)",
                "return ('x'):rep(1e300)",
                "local t = {} while true do t[#t + 1] = #t end",
                "local t = {} while true do t[#t + 1] = {} end",
                "local t = {} while true do t[{}] = true end",
                "local t = {} while true do t[#t + 1] = ('x'):rep(1000) end",
                "local t while true do t = {t} end",
                "local f while true do local g = f f = function() return g end end",
                "local s = ('x'):rep(1e5) while true do s = s:gsub('x', 'xx') end",
                "local t = {} for i = 1, 1e4 do t[i] = ('x'):rep(1000) end return table.concat(t):rep(100)",
                "local t = {} for i = 1, 1e3 do t[i] = ('x'):rep(1000) end while true do t = {cjson.encode(t), t} end",
                "local t = {} for i = 1, 30 do t = {t, t} end return cjson.encode(t)",
                "local t = {} for i = 1, 15 do t = {t, t, t, t, t} end return cmsgpack.pack(t)",
                "return cjson.decode(('['):rep(900) .. (']'):rep(900)), cjson.decode('[' .. ('0,'):rep(1e6) .. '0]')",
                "return unpack({}, 1, 1e8)",
                "return string.format(('%99d'):rep(1e6), 1)",
                "return struct.pack('c0', ('x'):rep(1e7))",
                "coroutine.wrap(function() local t = {} while true do t[#t + 1] = ('x'):rep(1000) end end)()")) {
            assertTrue(stopped(script, 60_000, 4 << 20).contains("memory"), script);
        }
    }

    @Test
    void valuesHeldByCoroutinesAndTemporariesCountTowardsTheMemoryLimit() {
        List<String> scripts = new ArrayList<>();
        for (String handle : List.of(
                "coroutine.create(function() return v end)",
                "coroutine.wrap(function() return v end)",
                "v:gmatch('x')",
                "loadstring('return [[' .. v .. ']]')")) {
            scripts.add("local t = {} for i = 1, 1000 do local v = s .. i t[i] = " + handle + " end");
        }
        for (String body : List.of(
                "return (s .. n) == f(n + 1)",
                "return {s .. n, f(n + 1)}",
                "return {a = s .. n, b = f(n + 1)}",
                "type(s .. n, f(n + 1))",
                "for _ in (s .. n):gmatch('x') do f(n + 1) break end")) {
            scripts.add("local function f(n) if n < 1000 then " + body + " end end f(1)");
        }
        for (String script : scripts) {
            assertTrue(
                    stopped("local s = ('x'):rep(2e4) " + script, 60_000, 4 << 20)
                            .contains("memory"),
                    script);
        }
    }

    @Test
    void memoryHeldByLibraryFunctionsCountsTowardsTheMemoryLimit() {
        assertAll(Stream.of(
                        // The syntax tree of a chunk that turns out to be invalid.
                        "return loadstring('return {' .. ('a,'):rep(1e5))",
                        // Each level of pcall copies the arguments.
                        "local t = {} for i = 1, 3000 do t[i] = pcall end t[3001] = type t[3002] = 1 pcall(unpack(t))",
                        // Values that only the sort still refers to.
                        "local function f(n) local t = {('x'):rep(1e5), ''} if n < 100 then table.sort(t, function(a, b)"
                                + " t[1], a, b = 0, 0, 0 f(n + 1) end) end end f(1)",
                        // Partial results in suspended coroutines.
                        "local s = ('x'):rep(1e5) local t = {} for i = 1, 15 do t[i] = coroutine.wrap(function() local n = 0"
                                + " return (('a'):rep(9):gsub('a', function() n = n + 1 if n == 9 then coroutine.yield() end"
                                + " return s end)) end) t[i]() end")
                .map(script -> () -> assertTrue(stopped(script, 60_000, 4 << 20).contains("memory"), script)));
    }

    @Test
    void errorLevelPointingAtALibraryFunctionAddsNoLineNumber() {
        assertEquals("x", run("return select(2, pcall(error, 'x'))"));
        assertEquals("s:1: x", run("return select(2, pcall(error, 'x', 2))"));
        assertEquals("x", run("return select(2, pcall(function() error('x', 2) end))"));
        assertEquals("s:2: x", run("local function f() error('x', 3) end\nreturn select(2, pcall(f))"));
        assertEquals("x", run("return select(2, pcall(assert, false, 'x'))"));
    }

    @Test
    void numericErrorValuesAndInfinityConvertToStringsCorrectly() {
        assertEquals("s:1: 429", run("return select(2, pcall(function() error(429) end))"));
        assertEquals("-inf", run("return tonumber(tostring(-math.huge))"));
    }

    @Test
    void cjsonNewReturnsAnInstanceWithItsOwnOptions() {
        assertEquals(
                "0.333 0.33333333333333",
                run(
                        "local c = cjson.new() c.encode_number_precision(3) return c.encode(1/3) .. ' ' .. cjson.encode(1/3)"));
    }

    @Test
    void unreachableLuaValuesDoNotCountTowardsTheMemoryLimit() {
        assertEquals(
                "done", run("for i = 1, 2e4 do local s = ('x'):rep(10000) .. i local t = {s, s} end return 'done'"));
        assertEquals(
                "100000", run("local n = 0 for i = 1, 1e5 do local f = function() n = n + 1 end f() end return n"));
    }

    @Test
    void deepRecursionAndNestingRaiseLuaErrors() {
        assertTrue(run("local function f() return 1 + f() end return select(2, pcall(f))")
                .contains("stack overflow"));
        assertTrue(run("return select(2, loadstring('return ' .. ('('):rep(500) .. '1' .. (')'):rep(500)))")
                .contains("too many syntax levels"));
        assertTrue(run("local t = {} t[1] = t return select(2, pcall(cjson.encode, t))")
                .contains("excessive depth"));
    }

    @Test
    void suspendedCoroutinesAreLimitedAndTheirThreadsAreStopped() throws InterruptedException {
        assertEquals("1", run("return coroutine.wrap(function() coroutine.yield(1) end)()"));
        assertTrue(run("""
                local t = {}
                for i = 1, 20 do t[i] = coroutine.wrap(function() coroutine.yield(1) end) end
                return select(2, pcall(function() for i = 1, 20 do t[i]() end end))""").contains("more than 16 coroutines"));
        while (Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().equals("stave-script-coroutine"))) {
            Thread.sleep(1);
        }
    }

    @Test
    void luaLibraryTablesAreReadOnly() {
        for (String script : List.of(
                "string.x = 1",
                "table.insert(string, 1)",
                "rawset(math, 'pi', 3)",
                "getmetatable('').__index = nil",
                "setmetatable(string, {})",
                "table.sort(cjson)",
                "cjson.null = 1")) {
            assertTrue(
                    run("return select(2, pcall(function() " + script + " end))")
                            .contains("readonly table"),
                    script);
        }
    }
}
