package io.stave.server.redis.lua.library;

import io.stave.server.redis.lua.LuaArguments;
import io.stave.server.redis.lua.LuaNumbers;
import io.stave.server.redis.lua.LuaState;
import io.stave.server.redis.lua.LuaString;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** Implements {@code string.format}. */
final class StringFormat {

    private static final String FLAGS = "-+ #0";

    private final String flags;
    private final int width;

    /** The precision, or -1 if none was given. */
    private final int precision;

    private StringFormat(String flags, int width, int precision) {
        this.flags = flags;
        this.width = width;
        this.precision = precision;
    }

    static LuaString of(LuaState run, LuaArguments with) {
        LuaString format = with.string(1);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int argument = 1;
        for (int i = 0; i < format.length(); i++) {
            int next = format.at(i);
            if (next != '%') {
                out.write(next);
                continue;
            }
            if (++i < format.length() && format.at(i) == '%') {
                out.write('%');
                continue;
            }
            int begin = i;
            while (i < format.length() && FLAGS.indexOf(format.at(i)) >= 0) {
                i++;
            }
            String flags = new String(format.bytes(), begin, i - begin, StandardCharsets.US_ASCII);
            begin = i;
            while (i < format.length() && LuaNumbers.isDigit(format.at(i))) {
                i++;
            }
            int width = number(run, format, begin, i);
            int precision = -1;
            if (i < format.length() && format.at(i) == '.') {
                begin = ++i;
                while (i < format.length() && LuaNumbers.isDigit(format.at(i))) {
                    i++;
                }
                precision = number(run, format, begin, i);
            }
            int conversion = i < format.length() ? format.at(i) : 0;
            byte[] written = new StringFormat(flags, width, precision).write(run, conversion, with, ++argument);
            run.build(2L * written.length);
            out.writeBytes(written);
        }
        return LuaString.of(out.toByteArray());
    }

    private static int number(LuaState run, LuaString format, int begin, int end) {
        if (end - begin > 2) {
            throw run.error("invalid format (width or precision too long)");
        }
        return end == begin ? 0 : Integer.parseInt(format.substring(begin, end).toString());
    }

    private byte[] write(LuaState run, int conversion, LuaArguments with, int argument) {
        return switch (conversion) {
            case 'c' -> padded(new byte[] {(byte) with.integer(argument)});
            case 'd', 'i' -> whole((long) with.number(argument));
            case 'u' -> unsigned(Long.toUnsignedString((long) with.number(argument)), "");
            case 'o' -> unsigned(Long.toOctalString((long) with.number(argument)), "0");
            case 'x' -> unsigned(Long.toHexString((long) with.number(argument)), "0x");
            case 'X' -> unsigned(Long.toHexString((long) with.number(argument)).toUpperCase(Locale.ROOT), "0X");
            case 'e', 'E', 'f', 'g', 'G' -> decimal(conversion, with.number(argument));
            case 'q' -> quoted(with.string(argument));
            case 's' -> {
                LuaString text = with.string(argument);
                yield padded(
                        precision >= 0 && precision < text.length()
                                ? text.substring(0, precision).bytes()
                                : text.bytes());
            }
            default -> throw run.error("invalid option '%" + (char) conversion + "' to 'format'");
        };
    }

    private boolean has(char flag) {
        return flags.indexOf(flag) >= 0;
    }

    private byte[] whole(long number) {
        String digits = number == Long.MIN_VALUE ? "9223372036854775808" : Long.toString(Math.abs(number));
        return signed(number < 0, zeros(digits), precision < 0);
    }

    private String zeros(String digits) {
        return precision > digits.length() ? "0".repeat(precision - digits.length()) + digits : digits;
    }

    private byte[] unsigned(String digits, String prefix) {
        String all = zeros(digits);
        String sign = has('#') && !digits.equals("0") ? prefix : "";
        return withSign(sign, all, precision < 0);
    }

    private byte[] decimal(int conversion, double number) {
        int digits = precision < 0 ? 6 : precision;
        boolean isNegative = number < 0 || (number == 0 && 1 / number < 0);
        double positive = Math.abs(number);
        String text = switch (conversion) {
            case 'f' -> LuaNumbers.fixed(positive, digits);
            case 'e', 'E' -> LuaNumbers.scientific(positive, digits);
            default -> LuaNumbers.general(positive, digits, has('#'));
        };
        boolean isUpper = conversion == 'E' || conversion == 'G';
        boolean isFinite = !Double.isNaN(number) && !Double.isInfinite(number);
        return signed(isNegative, isUpper ? text.toUpperCase(Locale.ROOT) : text, isFinite);
    }

    private byte[] signed(boolean isNegative, String digits, boolean mayHaveZeros) {
        return withSign(isNegative ? "-" : has('+') ? "+" : has(' ') ? " " : "", digits, mayHaveZeros);
    }

    private byte[] withSign(String sign, String digits, boolean mayHaveZeros) {
        int missing = width - sign.length() - digits.length();
        String filled = mayHaveZeros && has('0') && !has('-') && missing > 0 ? "0".repeat(missing) + digits : digits;
        return padded((sign + filled).getBytes(StandardCharsets.US_ASCII));
    }

    private byte[] padded(byte[] text) {
        if (text.length >= width) {
            return text;
        }
        byte[] padded = new byte[width];
        java.util.Arrays.fill(padded, (byte) ' ');
        System.arraycopy(text, 0, padded, has('-') ? 0 : width - text.length, text.length);
        return padded;
    }

    private static byte[] quoted(LuaString text) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write('"');
        for (byte one : text.bytes()) {
            switch (one) {
                case '"', '\\', '\n' -> {
                    out.write('\\');
                    out.write(one);
                }
                case '\r' -> out.writeBytes("\\r".getBytes(StandardCharsets.US_ASCII));
                case 0 -> out.writeBytes("\\000".getBytes(StandardCharsets.US_ASCII));
                default -> out.write(one);
            }
        }
        out.write('"');
        return out.toByteArray();
    }
}
