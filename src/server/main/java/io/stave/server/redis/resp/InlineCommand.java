package io.stave.server.redis.resp;

import java.io.ByteArrayOutputStream;

/** Parses inline commands: a line of space-separated arguments, which may be quoted. */
final class InlineCommand {

    private InlineCommand() {}

    /**
     * Splits a line into arguments.
     *
     * @throws ReplyException if a quote is unterminated, or a closing quote does not end its argument
     */
    static void split(byte[] line, int from, int to, CommandArgs into) {
        int at = from;
        while (true) {
            while (at < to && isSpace(line[at])) {
                at++;
            }
            if (at == to) {
                return;
            }
            int start = at;
            while (at < to && !isSpace(line[at]) && line[at] != '"' && line[at] != '\'') {
                at++;
            }
            if (at == to || isSpace(line[at])) {
                into.add(line, start, at - start);
            } else {
                ByteArrayOutputStream word = new ByteArrayOutputStream();
                word.write(line, start, at - start);
                at = quoted(line, at, to, word);
                into.add(word.toByteArray(), 0, word.size());
            }
        }
    }

    /** Reads the rest of an argument that contains quotes, and returns its end offset. */
    private static int quoted(byte[] line, int from, int to, ByteArrayOutputStream word) {
        int at = from;
        while (at < to && !isSpace(line[at])) {
            byte mark = line[at++];
            if (mark != '"' && mark != '\'') {
                word.write(mark);
                continue;
            }
            while (at < to && line[at] != mark) {
                if (line[at] == '\\' && at + 1 < to) {
                    at = escaped(line, at + 1, to, mark, word);
                } else {
                    word.write(line[at++]);
                }
            }
            at++;
            if (at > to || (at < to && !isSpace(line[at]))) {
                throw new ReplyException("ERR Protocol error: unbalanced quotes in request");
            }
        }
        return at;
    }

    /** Decodes the escape sequence after a backslash. */
    private static int escaped(byte[] line, int at, int to, byte mark, ByteArrayOutputStream word) {
        byte character = line[at];
        if (mark == '\'') {
            if (character != '\'') {
                word.write('\\');
            }
            word.write(character);
            return at + 1;
        }
        if (character == 'x' && at + 2 < to) {
            int high = Character.digit(line[at + 1], 16);
            int low = Character.digit(line[at + 2], 16);
            if (high >= 0 && low >= 0) {
                word.write(high << 4 | low);
                return at + 3;
            }
        }
        word.write(
                switch (character) {
                    case 'n' -> '\n';
                    case 'r' -> '\r';
                    case 't' -> '\t';
                    case 'b' -> '\b';
                    case 'a' -> 7;
                    default -> character;
                });
        return at + 1;
    }

    private static boolean isSpace(byte character) {
        return character == ' ' || (character >= '\t' && character <= '\r') || character == 0;
    }
}
