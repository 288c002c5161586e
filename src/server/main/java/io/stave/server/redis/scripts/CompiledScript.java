package io.stave.server.redis.scripts;

import io.stave.server.redis.lua.LuaString;
import io.stave.server.redis.lua.Script;
import io.stave.server.redis.lua.Script.SyntaxException;
import io.stave.server.redis.resp.ReplyException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * A client's script and its compiled form.
 *
 * @param digest the hexadecimal SHA-1 by which clients refer to it
 * @param readOnly whether its shebang declares {@code no-writes}
 */
record CompiledScript(LuaString body, String digest, Script script, boolean readOnly) {

    private static final String SOURCE = "user_script";
    private static final String ENGINE = "#!lua";

    /** The accepted shebang flags. Only {@code no-writes} has an effect. */
    private static final Set<String> FLAGS =
            Set.of("no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys");

    /**
     * Compiles a script.
     *
     * @throws ReplyException if it is invalid
     */
    static CompiledScript of(LuaString body) {
        byte[] text = body.bytes();
        boolean onlyReads = false;
        if (text.length > 1 && text[0] == '#' && text[1] == '!') {
            int end = 0;
            while (end < text.length && text[end] != '\n') {
                end++;
            }
            onlyReads = readOnly(new String(text, 0, end, StandardCharsets.UTF_8));
            text = Arrays.copyOfRange(text, end, text.length);
        }
        try {
            return new CompiledScript(body, digest(body.bytes()), Script.of(text, SOURCE, memoryLimit()), onlyReads);
        } catch (SyntaxException e) {
            throw new ReplyException("ERR Error compiling script (new function): " + e.getMessage());
        }
    }

    /** Stops the compilation of a script whose syntax tree alone exceeds the memory limit of a script. */
    private static LongConsumer memoryLimit() {
        long[] total = {0};
        return bytes -> {
            total[0] += bytes;
            if (total[0] > ScriptEngine.MAX_MEMORY_BYTES) {
                throw new ReplyException("ERR compiling the script needs more than " + ScriptEngine.MAX_MEMORY_BYTES
                        + " bytes of memory");
            }
        };
    }

    /** Parses a shebang such as {@code #!lua flags=no-writes}. */
    private static boolean readOnly(String line) {
        String[] words = line.split(" +", 0);
        if (!words[0].equals(ENGINE)) {
            throw new ReplyException("ERR Unexpected engine in script shebang: " + words[0]);
        }
        boolean onlyReads = false;
        for (int i = 1; i < words.length; i++) {
            if (!words[i].startsWith("flags=")) {
                throw new ReplyException("ERR Unknown lua shebang option: " + words[i]);
            }
            for (String flag : words[i].substring("flags=".length()).split(",", -1)) {
                if (!flag.isEmpty() && !FLAGS.contains(flag)) {
                    throw new ReplyException("ERR Unexpected flag in script shebang: " + flag);
                }
                onlyReads |= flag.equals("no-writes");
            }
        }
        return onlyReads;
    }

    static String digest(byte[] text) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(text));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JVM provides SHA-1", e);
        }
    }
}
