package io.stave.server.redis.scripts;

import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.service.Namespace;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Everything needed to run a script on behalf of a client, which may be connected to another node.
 *
 * @param body the script's source
 * @param readOnly whether writes are forbidden
 * @param resp3 whether the reply must be RESP3
 * @param grant the client's permissions
 * @param namespace the client's selected namespace
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record ScriptRequest(
        byte[] body,
        boolean readOnly,
        boolean resp3,
        Grant grant,
        Namespace namespace,
        List<byte[]> keys,
        List<byte[]> arguments) {

    private static final byte FORMAT = 1;
    private static final Right[] RIGHTS = Right.values();

    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(FORMAT);
            LengthPrefixed.write(body, out);
            out.writeBoolean(readOnly);
            out.writeBoolean(resp3);
            out.writeUTF(grant.name());
            out.writeByte(grant.right().ordinal());
            out.writeUTF(grant.namespace() == null ? "" : grant.namespace().name());
            out.writeUTF(namespace.name());
            write(keys, out);
            write(arguments, out);
        } catch (IOException e) {
            throw new UncheckedIOException("in-memory stream failed", e);
        }
        return bytes.toByteArray();
    }

    private static void write(List<byte[]> words, DataOutputStream out) throws IOException {
        out.writeInt(words.size());
        for (byte[] word : words) {
            LengthPrefixed.write(word, out);
        }
    }

    static ScriptRequest decode(byte[] encoded) {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded))) {
            byte format = in.readByte();
            if (format != FORMAT) {
                throw new IllegalArgumentException("unsupported script request format " + format);
            }
            byte[] body = in.readNBytes(in.readInt());
            boolean onlyReads = in.readBoolean();
            boolean resp3 = in.readBoolean();
            String name = in.readUTF();
            Right right = RIGHTS[in.readByte()];
            String only = in.readUTF();
            return new ScriptRequest(
                    body,
                    onlyReads,
                    resp3,
                    new Grant(name, right, only.isEmpty() ? null : Namespace.of(only)),
                    Namespace.of(in.readUTF()),
                    words(in),
                    words(in));
        } catch (IOException e) {
            throw new IllegalArgumentException("truncated script request", e);
        }
    }

    private static List<byte[]> words(DataInputStream in) throws IOException {
        int count = in.readInt();
        List<byte[]> words = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            words.add(in.readNBytes(in.readInt()));
        }
        return words;
    }
}
