package io.stave.server.redis.scripts;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import io.stave.server.redis.resp.RespOutput;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Converts a command's RESP reply to a Lua value. */
final class ReplyReader {

    private static final int ENTRY_BYTES = 64;

    private final LuaState run;
    private final byte[] reply;
    private int at;

    private ReplyReader(LuaState run, byte[] reply) {
        this.run = run;
        this.reply = reply;
    }

    static Object read(LuaState run, RespOutput out) {
        return new ReplyReader(run, out.bytes()).read();
    }

    private String line() {
        int begin = at;
        while (reply[at] != '\r') {
            at++;
        }
        at += 2;
        return new String(reply, begin, at - 2 - begin, StandardCharsets.UTF_8);
    }

    private LuaString text(int length) {
        run.build(length);
        LuaString text = LuaString.of(Arrays.copyOfRange(reply, at, at + length));
        at += length + 2;
        return text;
    }

    private static LuaTable with(String field, Object value) {
        LuaTable table = new LuaTable();
        table.set(field, value);
        return table;
    }

    private Object read() {
        run.build(ENTRY_BYTES);
        byte kind = reply[at++];
        String line = line();
        return switch (kind) {
            case ':' -> (double) Long.parseLong(line);
            case '+' -> with("ok", LuaString.of(line));
            case '-' -> with("err", LuaString.of(line));
            case '_' -> NIL;
            case '#' -> line.equals("t");
            case ',' -> with("double", Double.parseDouble(line));
            case '$' -> line.equals("-1") ? (Object) false : text(Integer.parseInt(line));
            case '=' -> {
                LuaString text = text(Integer.parseInt(line));
                LuaTable parts = with("format", LuaString.of(Arrays.copyOf(text.bytes(), 3)));
                parts.set("string", LuaString.of(Arrays.copyOfRange(text.bytes(), 4, text.length())));
                yield with("verbatim_string", parts);
            }
            case '*' -> line.equals("-1") ? (Object) false : array(Integer.parseInt(line));
            case '%' -> with("map", entries(Integer.parseInt(line), true));
            case '~' -> with("set", entries(Integer.parseInt(line), false));
            default -> throw new IllegalStateException("unexpected reply type " + (char) kind);
        };
    }

    private LuaTable array(int size) {
        LuaTable table = new LuaTable();
        for (int i = 1; i <= size; i++) {
            table.set(i, read());
        }
        return table;
    }

    private LuaTable entries(int size, boolean isMap) {
        LuaTable table = new LuaTable();
        for (int i = 0; i < size; i++) {
            Object key = read();
            table.set(key, isMap ? read() : true);
        }
        return table;
    }
}
