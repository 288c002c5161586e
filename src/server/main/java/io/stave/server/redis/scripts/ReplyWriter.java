package io.stave.server.redis.scripts;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.LuaTable;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;

/** Converts a script's return value to a RESP reply. */
final class ReplyWriter {

    private static final int MAX_DEPTH = 1_000;
    private static final byte[] END = {'\r', '\n'};

    private final LuaState run;
    private final boolean resp3;

    /** Whether the script called {@code redis.setresp(3)}, which changes how booleans are returned. */
    private final boolean returnsResp3;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private int depth;

    private ReplyWriter(LuaState run, boolean resp3, boolean returnsResp3) {
        this.run = run;
        this.resp3 = resp3;
        this.returnsResp3 = returnsResp3;
    }

    static byte[] write(LuaState run, Object value, boolean resp3, boolean returnsResp3) {
        ReplyWriter writer = new ReplyWriter(run, resp3, returnsResp3);
        run.hold(value);
        writer.write(value);
        return writer.out.toByteArray();
    }

    static byte[] error(String line) {
        return ("-" + line.replace('\r', ' ').replace('\n', ' ') + "\r\n").getBytes(StandardCharsets.UTF_8);
    }

    private void line(char kind, String text) {
        run.build(2L * text.length());
        out.write(kind);
        out.writeBytes(text.replace('\r', ' ').replace('\n', ' ').getBytes(StandardCharsets.UTF_8));
        out.writeBytes(END);
    }

    private void bulk(byte[] text) {
        run.build(2L * text.length);
        line('$', Integer.toString(text.length));
        out.writeBytes(text);
        out.writeBytes(END);
    }

    private void nil() {
        line(resp3 ? '_' : '$', resp3 ? "" : "-1");
    }

    private void write(Object value) {
        run.build(Long.BYTES);
        if (value instanceof LuaString text) {
            bulk(text.bytes());
        } else if (value instanceof Double number) {
            line(':', Long.toString(number.longValue()));
        } else if (value instanceof Boolean is) {
            if (resp3 && returnsResp3) {
                line('#', is ? "t" : "f");
            } else if (is) {
                line(':', "1");
            } else if (returnsResp3) {
                line(':', "0");
            } else {
                nil();
            }
        } else if (value instanceof LuaTable table) {
            if (++depth > MAX_DEPTH) {
                line('-', "ERR reached lua stack limit");
            } else {
                write(table);
            }
            depth--;
        } else {
            nil();
        }
    }

    private void write(LuaTable table) {
        if (table.get("err") instanceof LuaString text) {
            line('-', text.toString());
        } else if (table.get("ok") instanceof LuaString text) {
            line('+', text.toString());
        } else if (table.get("double") instanceof Double number) {
            if (resp3) {
                line(',', LuaNumbers.exact(number));
            } else {
                bulk(LuaNumbers.exact(number).getBytes(StandardCharsets.US_ASCII));
            }
        } else if (table.get("big_number") instanceof LuaString text) {
            if (resp3) {
                line('(', text.toString());
            } else {
                bulk(text.toString().replace('\r', ' ').replace('\n', ' ').getBytes(StandardCharsets.UTF_8));
            }
        } else if (table.get("verbatim_string") instanceof LuaTable parts
                && parts.get("format") instanceof LuaString format
                && parts.get("string") instanceof LuaString text) {
            verbatim(format, text);
        } else if (table.get("map") instanceof LuaTable map) {
            entries(map, true);
        } else if (table.get("set") instanceof LuaTable set) {
            entries(set, false);
        } else {
            int count = 0;
            while (table.get(count + 1) != NIL) {
                count++;
            }
            line('*', Integer.toString(count));
            for (int i = 1; i <= count; i++) {
                write(table.get(i));
            }
        }
    }

    private void verbatim(LuaString format, LuaString text) {
        if (!resp3) {
            bulk(text.bytes());
            return;
        }
        run.build(2L * (format.length() + text.length()));
        line('=', Integer.toString(format.length() + 1 + text.length()));
        out.writeBytes(format.bytes());
        out.write(':');
        out.writeBytes(text.bytes());
        out.writeBytes(END);
    }

    private void entries(LuaTable table, boolean isMap) {
        int count = 0;
        for (Object[] next = table.next(NIL); next != null; next = table.next(next[0])) {
            count++;
        }
        line(resp3 ? isMap ? '%' : '~' : '*', Integer.toString(isMap && !resp3 ? 2 * count : count));
        for (Object[] next = table.next(NIL); next != null; next = table.next(next[0])) {
            write(next[0]);
            if (isMap) {
                write(next[1]);
            }
        }
    }
}
