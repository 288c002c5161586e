package io.stave.cli.tour;

import io.stave.Stave;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Path;

/**
 * One write of the crash-recovery demo, executed by either the parent or the child process.
 *
 * @param kind put, overwrite or delete
 * @param index the file's index in the plan
 * @param draft whether to write a placeholder value, which the file's real contents overwrite later
 */
record TourWrite(Ack.Kind kind, int index, TourFile file, boolean draft) {

    /** Executes the write and returns once the store has acknowledged it. */
    Ack applyTo(Stave store) {
        if (kind == Ack.Kind.DELETE) {
            return new Ack(kind, index, store.delete(file.key()), 0);
        }
        byte[] value;
        try {
            value = draft ? TourFile.draft(file.read()) : file.read();
        } catch (IOException e) {
            return new Ack(Ack.Kind.SKIP, index, 0, 0);
        }
        return new Ack(kind, index, store.put(file.key(), value), TourFile.checksum(value));
    }

    void writeTo(DataOutputStream target) throws IOException {
        target.writeUTF(kind.name());
        target.writeInt(index);
        target.writeUTF(file.name());
        target.writeUTF(file.path().toString());
        target.writeLong(file.length());
        target.writeBoolean(draft);
    }

    static TourWrite readFrom(DataInputStream source) throws IOException {
        return new TourWrite(
                Ack.Kind.valueOf(source.readUTF()),
                source.readInt(),
                new TourFile(source.readUTF(), Path.of(source.readUTF()), source.readLong()),
                source.readBoolean());
    }
}
