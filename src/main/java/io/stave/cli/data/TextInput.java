package io.stave.cli.data;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A strictly decoding, line-oriented reader. {@link #read} never crosses a line boundary, so a parser cannot read ahead
 * of its current line and {@link #line} is accurate when it reports an error.
 *
 * <p>An undecodable byte is mapped to a lone surrogate, which valid text never contains. It therefore invalidates only
 * its own line, and only if it occurs in a field that is imported.
 */
final class TextInput extends Reader {

    /** Maximum number of characters buffered for one value: 16 MiB in base64, plus headroom. */
    static final int MAX_TEXT_LENGTH = 1 << 25;

    /** The error for an entry that exhausts the heap. Reading stops, because the entry's extent is unknown. */
    static final String OUT_OF_MEMORY_MESSAGE =
            "entry does not fit in the Java heap (-Xmx2g raises it to 2 GiB); the rest of the file was not read";

    private static final int CAPACITY = 1 << 16;
    private static final char BAD_BYTE = '\uDC00';

    /** Maps byte-order marks to encodings. Order matters: the UTF-32LE mark starts with the UTF-16LE mark. */
    private static final Map<String, String> BYTE_ORDER_MARKS = new LinkedHashMap<>();

    static {
        BYTE_ORDER_MARKS.put("fffe0000", "UTF-32LE");
        BYTE_ORDER_MARKS.put("0000feff", "UTF-32BE");
        BYTE_ORDER_MARKS.put("efbbbf", "UTF-8");
        BYTE_ORDER_MARKS.put("feff", "UTF-16BE");
        BYTE_ORDER_MARKS.put("fffe", "UTF-16LE");
    }

    private final InputStream in;
    private final CharsetDecoder decoder;
    private final ByteBuffer bytes = ByteBuffer.allocate(CAPACITY).limit(0);
    private long bytesRead;
    private boolean ended;

    /** Decoded text. The current chunk runs from {@code at} to {@code chunkEnd}; the rest is read-ahead. */
    private final char[] text = new char[CAPACITY];

    private int at;
    private int chunkEnd;
    private int textEnd;

    /** Offset of the start of the last line read, or -1 if it has been overwritten. */
    private int lineStart;

    private boolean lineComplete = true;
    private long line;
    private long charsRead;
    private long badBytes;
    private @Nullable StringBuilder kept;

    /** Reads a stream from its start. {@code encoding} applies only if there is no byte-order mark. */
    TextInput(InputStream in, Charset encoding) throws IOException {
        this.in = in;
        boolean more = true;
        while (more && bytes.limit() < 4) {
            more = fill();
        }
        byte[] first = Arrays.copyOf(bytes.array(), Math.min(bytes.limit(), 4));
        String hex = HexFormat.of().formatHex(first);
        Charset charset = encoding;
        for (Map.Entry<String, String> mark : BYTE_ORDER_MARKS.entrySet()) {
            if (hex.startsWith(mark.getKey())) {
                charset = Charset.forName(mark.getValue());
                bytes.position(mark.getKey().length() / 2);
                break;
            }
        }
        if (bytes.position() == 0 && encoding.equals(StandardCharsets.UTF_8)) {
            charset = guessCharset(hex);
        }
        decoder = charset.newDecoder()
                .onMalformedInput(CodingErrorAction.REPORT)
                .onUnmappableCharacter(CodingErrorAction.REPORT);
    }

    /**
     * JSON starts with an ASCII character, which distinguishes UTF-16 from UTF-8. Other files need {@code --encoding}.
     */
    private static Charset guessCharset(String hex) {
        if (hex.startsWith("1f8b")) {
            throw new CommandException(
                    ExitCode.FAILED, "the file is compressed: pipe it into this command through 'gunzip -c'");
        }
        if (hex.startsWith("504b0304")) {
            throw new CommandException(
                    ExitCode.FAILED, "the file is a ZIP archive or a spreadsheet: save the table as CSV");
        }
        if (hex.matches("(7b|5b)00.*")) {
            return StandardCharsets.UTF_16LE;
        }
        if (hex.matches("00(7b|5b).*")) {
            return StandardCharsets.UTF_16BE;
        }
        if (hex.matches("..00.*|00.*")) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "the file is not UTF-8, but perhaps UTF-16 without a byte-order mark: try --encoding "
                            + (hex.startsWith("00") ? "UTF-16BE" : "UTF-16LE"));
        }
        return StandardCharsets.UTF_8;
    }

    /** Returns the 1-based number of the last line read. */
    long line() {
        return line;
    }

    long bytesRead() {
        return bytesRead;
    }

    long charsRead() {
        return charsRead;
    }

    @Override
    public int read(char[] to, int offset, int count) throws IOException {
        if (at == chunkEnd && !nextChunk()) {
            return -1;
        }
        int length = Math.min(count, chunkEnd - at);
        System.arraycopy(text, at, to, offset, length);
        at += length;
        charsRead += length;
        StringBuilder keeping = kept;
        if (keeping != null) {
            if (keeping.length() > MAX_TEXT_LENGTH) {
                throw new MalformedEntryException("a value is longer than " + MAX_TEXT_LENGTH + " characters");
            }
            keeping.append(to, offset, length);
        }
        return length;
    }

    /** Starts capturing input at a character offset, which must lie within the last {@code read}. */
    void keep(long from) {
        int back = Math.toIntExact(charsRead - from);
        kept = new StringBuilder().append(text, at - back, back);
    }

    /** Returns the text captured since {@link #keep}, up to an offset within the last {@code read}. */
    String kept(long to) {
        StringBuilder keeping = kept == null ? new StringBuilder() : kept;
        kept = null;
        return keeping.substring(0, keeping.length() - Math.toIntExact(charsRead - to));
    }

    /** Returns the next line with its terminator, truncated to the buffer size, or null at the end of the file. */
    @Nullable
    String nextLine() throws IOException {
        skipLine();
        if (!nextChunk()) {
            return null;
        }
        String next = new String(text, at, chunkEnd - at);
        at = chunkEnd;
        return next;
    }

    /** Skips the rest of the current line. */
    void skipLine() throws IOException {
        kept = null;
        at = chunkEnd;
        while (!lineComplete && nextChunk()) {
            at = chunkEnd;
        }
    }

    /** Rewinds to the start of the last line read. Returns false if it was too long to stay in the buffer. */
    boolean unreadLine() {
        if (lineStart < 0 || line == 0) {
            return false;
        }
        kept = null;
        at = lineStart;
        chunkEnd = lineStart;
        lineComplete = true;
        line--;
        return true;
    }

    /** Returns the last line read, as far as it is buffered. */
    String lastLine() {
        return lineStart < 0 ? "" : new String(text, lineStart, chunkEnd - lineStart);
    }

    /** Returns whether only a comma remains on the line after an offset within the last {@code read}. */
    boolean isTrailingComma(long from) {
        int next = at - Math.toIntExact(charsRead - from);
        while (next < chunkEnd && text[next] == ' ') {
            next++;
        }
        return next < chunkEnd
                && text[next] == ','
                && lineComplete
                && new String(text, next + 1, chunkEnd - next - 1).isBlank();
    }

    /**
     * Returns an error message if the text contains a lone surrogate, which may represent an undecodable byte;
     * otherwise null.
     */
    @Nullable
    String encodingError(String part) {
        for (int i = 0; i < part.length(); i++) {
            char c = part.charAt(i);
            if (Character.isHighSurrogate(c) && i + 1 < part.length() && Character.isLowSurrogate(part.charAt(i + 1))) {
                i++;
            } else if (Character.isSurrogate(c)) {
                return badBytes > 0 && c >>> 8 == BAD_BYTE >>> 8
                        ? String.format(
                                "the byte 0x%02X is not %s; specify the encoding, for example --encoding windows-1252",
                                c & 0xFF, decoder.charset().name())
                        : String.format("\\u%04x is half of a surrogate pair and cannot be encoded in UTF-8", (int) c);
            }
        }
        return null;
    }

    /** Advances to the end of the line or of the buffer. Returns false at the end of the file. */
    private boolean nextChunk() throws IOException {
        int start = chunkEnd;
        boolean begins = lineComplete;
        int end = lineEnd(start);
        if (start == textEnd && !bytes.hasRemaining() && !fill()) {
            return false; // keeps the last line buffered
        }
        if (end < 0) {
            System.arraycopy(text, start, text, 0, textEnd - start);
            textEnd -= start;
            start = 0;
            for (int from = textEnd; end < 0 && decode(); from = textEnd) {
                end = lineEnd(Math.max(from - 1, 0));
            }
        }
        lineComplete = end >= 0;
        at = start;
        chunkEnd = lineComplete ? end : textEnd;
        if (!lineComplete && chunkEnd > start + 1 && Character.isHighSurrogate(text[chunkEnd - 1])) {
            chunkEnd--; // do not split a surrogate pair
        }
        lineStart = begins ? start : -1;
        if (chunkEnd == start) {
            return false;
        }
        if (begins) {
            line++;
        }
        return true;
    }

    /** Returns the offset after the next LF, CRLF or CR, or -1 if none is buffered. */
    private int lineEnd(int from) {
        for (int i = from; i < textEnd; i++) {
            if (text[i] == '\n') {
                return i + 1;
            }
            if (text[i] == '\r' && i + 1 < textEnd) {
                return text[i + 1] == '\n' ? i + 2 : i + 1;
            }
        }
        return -1;
    }

    /** Decodes more text. Returns false at the end of the input or if the buffer is full. */
    private boolean decode() throws IOException {
        CharBuffer to = CharBuffer.wrap(text, textEnd, text.length - textEnd);
        while (to.hasRemaining()) {
            CoderResult result = decoder.decode(bytes, to, ended);
            if (result.isError() && to.hasRemaining()) {
                to.put((char) (BAD_BYTE | (bytes.get(bytes.position()) & 0xFF)));
                bytes.position(bytes.position() + result.length());
                badBytes++;
            } else if (result.isOverflow() || to.position() > textEnd || !fill()) {
                break;
            }
        }
        boolean more = to.position() > textEnd;
        textEnd = to.position();
        return more;
    }

    /** Reads more bytes. Returns false once the input is exhausted. */
    private boolean fill() throws IOException {
        if (ended) {
            return false;
        }
        bytes.compact();
        int count = in.read(bytes.array(), bytes.position(), bytes.remaining());
        ended = count < 0;
        bytesRead += Math.max(count, 0);
        bytes.position(bytes.position() + Math.max(count, 0)).flip();
        // At the end of the input, the decoder must still see any incomplete character.
        return !ended || bytes.hasRemaining();
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
