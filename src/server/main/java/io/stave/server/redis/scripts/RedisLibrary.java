package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaError;
import io.stave.server.redis.lua.LuaFunction;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.lua.Operators;
import io.stave.server.redis.lua.library.BaseLibrary;
import io.stave.server.redis.resp.CommandArgs;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** The Lua {@code redis} library, through which scripts call commands, and the scripts' global environment. */
final class RedisLibrary {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Level[] LEVELS = {Level.DEBUG, Level.DEBUG, Level.INFO, Level.WARNING};
    private static final String[] LEVEL_NAMES = {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"};
    private static final int MAX_LOG_MESSAGE_LENGTH = 1_000;

    private static final String VERSION = "7.2.4";
    private static final int VERSION_NUMBER = 0x070204;

    private static final int PROPAGATE_ALL = 3;

    private static final LuaTable LIBRARY = create();

    private RedisLibrary() {}

    /** Returns the read-only globals for one script run. */
    static LuaTable globals(List<byte[]> keys, List<byte[]> arguments) {
        LuaTable globals = BaseLibrary.globals();
        globals.set("redis", LIBRARY);
        globals.set("KEYS", strings(keys));
        globals.set("ARGV", strings(arguments));
        globals.metatable(GLOBALS_METATABLE);
        globals.seal();
        return globals;
    }

    private static LuaTable strings(List<byte[]> words) {
        return LuaTable.of(words.stream().map(LuaString::of).toArray());
    }

    /** Raises an error when a script reads an undefined global. */
    private static final LuaTable GLOBALS_METATABLE = missing();

    private static LuaTable missing() {
        LuaTable metatable = new LuaTable();
        LuaFunction.add(metatable, "__index", (run, with) -> {
            throw run.error("Script attempted to access nonexistent global variable '" + with.string(2) + "'");
        });
        metatable.seal();
        return metatable;
    }

    private static LuaTable create() {
        LuaTable library = new LuaTable();
        LuaFunction.add(library, "call", (run, with) -> {
            Object reply = call(run, with);
            if (reply instanceof LuaTable table && table.get("err") instanceof LuaString) {
                throw run.raise(reply);
            }
            return LuaFunction.values(reply);
        });
        LuaFunction.add(library, "pcall", (run, with) -> {
            try {
                return LuaFunction.values(call(run, with));
            } catch (LuaError e) {
                return LuaFunction.values(e.value());
            }
        });
        LuaFunction.add(
                library,
                "status_reply",
                (run, with) -> LuaFunction.values(
                        isText(with) ? field("ok", with.get(1)) : error("ERR wrong number or type of arguments")));
        LuaFunction.add(
                library,
                "error_reply",
                (run, with) -> LuaFunction.values(error(
                        isText(with) ? line(with.string(1).toString()) : "ERR wrong number or type of arguments")));
        LuaFunction.add(library, "sha1hex", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR wrong number of arguments"));
            }
            return LuaFunction.values(
                    LuaString.of(CompiledScript.digest(with.string(1).bytes())));
        });
        LuaFunction.add(library, "setresp", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR redis.setresp() requires one argument."));
            }
            double version = with.number(1);
            if (version != 2 && version != 3) {
                throw run.raise(error("ERR RESP version must be 2 or 3."));
            }
            ((ScriptExecution) run).resp3(version == 3);
            return LuaFunction.NO_VALUES;
        });
        LuaFunction.add(library, "acl_check_cmd", (run, with) -> {
            Boolean may = ((ScriptExecution) run).client().isPermitted(words(run, with));
            if (may == null) {
                throw run.raise(error("ERR Invalid command passed to redis.acl_check_cmd()"));
            }
            return LuaFunction.values(may);
        });
        addLog(library);
        addCompatibilityStubs(library);
        library.set("REDIS_VERSION", LuaString.of(VERSION));
        library.set("REDIS_VERSION_NUM", (double) VERSION_NUMBER);
        library.seal();
        return library;
    }

    private static boolean isText(LuaArguments with) {
        return with.count() == 1 && with.get(1) instanceof LuaString;
    }

    private static LuaTable field(String name, Object value) {
        LuaTable table = new LuaTable();
        table.set(name, value);
        return table;
    }

    private static LuaTable error(String line) {
        return field("err", LuaString.of(line));
    }

    /** Normalizes an error line, adding {@code ERR} if it has no code. */
    private static String line(String given) {
        String line = given.startsWith("-") ? given.substring(1) : given;
        return line.indexOf(' ') < 0 ? "ERR " + line : line;
    }

    private static CommandArgs words(LuaState run, LuaArguments with) {
        if (with.count() == 0) {
            throw run.raise(error("ERR Please specify at least one argument for this redis lib call"));
        }
        List<byte[]> words = new ArrayList<>(with.count());
        for (Object value : with.all()) {
            if (value instanceof Double number) {
                words.add(LuaNumbers.exact(number).getBytes(StandardCharsets.US_ASCII));
            } else if (value instanceof LuaString text) {
                words.add(text.bytes());
            } else {
                throw run.raise(error("ERR Lua redis lib command arguments must be strings or integers"));
            }
        }
        return CommandArgs.of(words);
    }

    private static Object call(LuaState run, LuaArguments with) {
        return ((ScriptExecution) run).call(words(run, with));
    }

    private static void addLog(LuaTable library) {
        for (int i = 0; i < LEVELS.length; i++) {
            library.set(LEVEL_NAMES[i], (double) i);
        }
        LuaFunction.add(library, "log", (run, with) -> {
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
            StringBuilder message = new StringBuilder("script log:");
            for (int i = 2; i <= with.count() && message.length() < MAX_LOG_MESSAGE_LENGTH; i++) {
                LuaString part = Operators.toText(with.get(i));
                message.append(' ').append(part == null ? "" : part.toString());
            }
            message.setLength(Math.min(message.length(), MAX_LOG_MESSAGE_LENGTH));
            LOG.log(LEVELS[level.intValue()], message.toString().replaceAll("\\p{Cntrl}", " "));
            return LuaFunction.NO_VALUES;
        });
    }

    /** Adds the replication and debugger functions, which have no effect here. */
    private static void addCompatibilityStubs(LuaTable library) {
        library.set("REPL_NONE", 0.0);
        library.set("REPL_AOF", 1.0);
        library.set("REPL_SLAVE", 2.0);
        library.set("REPL_REPLICA", 2.0);
        library.set("REPL_ALL", (double) PROPAGATE_ALL);
        LuaFunction.add(library, "set_repl", (run, with) -> {
            if (with.count() != 1) {
                throw run.raise(error("ERR redis.set_repl() requires one argument."));
            }
            if ((with.integer(1) & ~PROPAGATE_ALL) != 0) {
                throw run.raise(
                        error("ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."));
            }
            return LuaFunction.NO_VALUES;
        });
        LuaFunction.add(library, "replicate_commands", (run, with) -> LuaFunction.values(true));
        LuaFunction.add(library, "breakpoint", (run, with) -> LuaFunction.values(false));
        LuaFunction.add(library, "debug", (run, with) -> LuaFunction.NO_VALUES);
    }
}
