package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.Arguments;
import io.stave.server.redis.lua.Function;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Numbers;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.Run;
import io.stave.server.redis.lua.Table;
import io.stave.server.redis.lua.library.BaseLibrary;
import io.stave.server.redis.resp.Words;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** The library {@code redis}, through which scripts use commands, and the global variables of all scripts. */
final class RedisLibrary {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Level[] LEVELS = {Level.DEBUG, Level.DEBUG, Level.INFO, Level.WARNING};
    private static final String[] LEVEL_NAMES = {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"};
    private static final int LONGEST_MESSAGE = 1_000;

    private static final String VERSION = "7.2.4";
    private static final int VERSION_NUMBER = 0x070204;

    private static final int PROPAGATE_ALL = 3;

    private static final Table LIBRARY = create();

    private RedisLibrary() {}

    /** The global variables of a script, which it cannot change. */
    static Table globals(List<byte[]> keys, List<byte[]> arguments) {
        Table globals = BaseLibrary.globals();
        globals.set("redis", LIBRARY);
        globals.set("KEYS", strings(keys));
        globals.set("ARGV", strings(arguments));
        globals.metatable(MISSING);
        globals.seal();
        return globals;
    }

    private static Table strings(List<byte[]> words) {
        return Table.of(words.stream().map(LuaString::of).toArray());
    }

    /** What a script hears that reads a global variable which does not exist. */
    private static final Table MISSING = missing();

    private static Table missing() {
        Table metatable = new Table();
        Function.add(metatable, "__index", (run, with) -> {
            throw run.error("Script attempted to access nonexistent global variable '" + with.string(2) + "'");
        });
        metatable.seal();
        return metatable;
    }

    private static Table create() {
        Table library = new Table();
        Function.add(library, "call", (run, with) -> {
            Object reply = call(run, with);
            if (reply instanceof Table table && table.get("err") instanceof LuaString) {
                throw run.raise(reply);
            }
            return Function.values(reply);
        });
        Function.add(library, "pcall", (run, with) -> {
            try {
                return Function.values(call(run, with));
            } catch (LuaError e) {
                return Function.values(e.value());
            }
        });
        Function.add(
                library,
                "status_reply",
                (run, with) -> Function.values(
                        isText(with) ? field("ok", with.get(1)) : error("ERR wrong number or type of arguments")));
        Function.add(
                library,
                "error_reply",
                (run, with) -> Function.values(error(
                        isText(with) ? line(with.string(1).toString()) : "ERR wrong number or type of arguments")));
        Function.add(library, "sha1hex", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR wrong number of arguments"));
            }
            return Function.values(
                    LuaString.of(CompiledScript.digest(with.string(1).bytes())));
        });
        Function.add(library, "setresp", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR redis.setresp() requires one argument."));
            }
            double version = with.number(1);
            if (version != 2 && version != 3) {
                throw run.raise(error("ERR RESP version must be 2 or 3."));
            }
            ((ScriptRun) run).resp3(version == 3);
            return Function.NOTHING;
        });
        Function.add(library, "acl_check_cmd", (run, with) -> {
            Boolean may = ((ScriptRun) run).client().may(words(run, with));
            if (may == null) {
                throw run.raise(error("ERR Invalid command passed to redis.acl_check_cmd()"));
            }
            return Function.values(may);
        });
        addLog(library);
        addForReplicas(library);
        library.set("REDIS_VERSION", LuaString.of(VERSION));
        library.set("REDIS_VERSION_NUM", (double) VERSION_NUMBER);
        library.seal();
        return library;
    }

    private static boolean isText(Arguments with) {
        return with.count() == 1 && with.get(1) instanceof LuaString;
    }

    private static Table field(String name, Object value) {
        Table table = new Table();
        table.set(name, value);
        return table;
    }

    private static Table error(String line) {
        return field("err", LuaString.of(line));
    }

    /** An error line: one without a code gets the general one. */
    private static String line(String given) {
        String line = given.startsWith("-") ? given.substring(1) : given;
        return line.indexOf(' ') < 0 ? "ERR " + line : line;
    }

    private static Words words(Run run, Arguments with) {
        if (with.count() == 0) {
            throw run.raise(error("ERR Please specify at least one argument for this redis lib call"));
        }
        List<byte[]> words = new ArrayList<>(with.count());
        for (Object value : with.all()) {
            if (value instanceof Double number) {
                words.add(Numbers.exact(number).getBytes(StandardCharsets.US_ASCII));
            } else if (value instanceof LuaString text) {
                words.add(text.bytes());
            } else {
                throw run.raise(error("ERR Lua redis lib command arguments must be strings or integers"));
            }
        }
        return Words.of(words);
    }

    private static Object call(Run run, Arguments with) {
        return ((ScriptRun) run).call(words(run, with));
    }

    private static void addLog(Table library) {
        for (int i = 0; i < LEVELS.length; i++) {
            library.set(LEVEL_NAMES[i], (double) i);
        }
        Function.add(library, "log", (run, with) -> {
            if (with.count() < 2) {
                throw run.raise(error("ERR redis.log() requires two arguments or more."));
            }
            Double level = Operators.toNumber(with.get(1));
            if (level == null) {
                throw run.raise(error("ERR First argument must be a number (log level)."));
            }
            if (level < 0 || level >= LEVELS.length) {
                throw run.raise(error("ERR Invalid debug level."));
            }
            StringBuilder message = new StringBuilder("a script says:");
            for (int i = 2; i <= with.count() && message.length() < LONGEST_MESSAGE; i++) {
                LuaString part = Operators.toText(with.get(i));
                message.append(' ').append(part == null ? "" : part.toString());
            }
            message.setLength(Math.min(message.length(), LONGEST_MESSAGE));
            LOG.log(LEVELS[level.intValue()], message.toString().replaceAll("\\p{Cntrl}", " "));
            return Function.NOTHING;
        });
    }

    /** What scripts say about replicas and debuggers makes no difference here. */
    private static void addForReplicas(Table library) {
        library.set("REPL_NONE", 0.0);
        library.set("REPL_AOF", 1.0);
        library.set("REPL_SLAVE", 2.0);
        library.set("REPL_REPLICA", 2.0);
        library.set("REPL_ALL", (double) PROPAGATE_ALL);
        Function.add(library, "set_repl", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR redis.set_repl() requires one argument."));
            }
            if ((with.integer(1) & ~PROPAGATE_ALL) != 0) {
                throw run.raise(
                        error("ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."));
            }
            return Function.NOTHING;
        });
        Function.add(library, "replicate_commands", (run, with) -> Function.values(true));
        Function.add(library, "breakpoint", (run, with) -> Function.values(false));
        Function.add(library, "debug", (run, with) -> Function.NOTHING);
    }
}
