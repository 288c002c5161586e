package io.stave.server.redis.scripts;

import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.service.Namespace;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/**
 * What a node has to know to run a script for a client, maybe of another node.
 *
 * @param body the text of the script
 * @param onlyReads whether it may write nothing
 * @param resp3 in which form the client wants the reply
 * @param grant what the client may do
 * @param namespace that he has chosen
 */
record ScriptRequest(
        byte[] body,
        boolean onlyReads,
        boolean resp3,
        Grant grant,
        Namespace namespace,
        List<byte[]> keys,
        List<byte[]> arguments) {

    private static final byte FORM = 1;
    private static final Right[] RIGHTS = Right.values();

    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(FORM);
            LengthPrefixed.write(body, out);
            out.writeBoolean(onlyReads);
            out.writeBoolean(resp3);
            out.writeUTF(grant.name());
            out.writeByte(grant.right().ordinal());
            out.writeUTF(grant.namespace() == null ? "" : grant.namespace().name());
            out.writeUTF(namespace.name());
            write(keys, out);
            write(arguments, out);
        } catch (IOException e) {
            throw new UncheckedIOException("memory does not fail", e);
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
            byte form = in.readByte();
            if (form != FORM) {
                throw new IllegalArgumentException("this release does not know requests of form " + form);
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
            throw new IllegalArgumentException("a request for a script is cut off", e);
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
