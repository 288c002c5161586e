package io.stave.cli.data;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.SpaceOption;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Fuzzes the import parser: any input is either read to the end or rejected with a reason. */
class ImportFuzzTest {

    private static final int FILES = TestDepth.of(4_000, 20_000, 200_000);

    private static final List<String> SAMPLES = List.of(
            "key,value,ttl\na,\"b\n c\"\"\",9\r\nd;e,f\t,\n",
            "\uFEFFTitle\n\nkey;value64\n\"a\";YQ==\n",
            "{\"key\":\"a\",\"value\":{\"b\":[1,2]},\"expires\":\"2030-01-01T00:00:00Z\"}\n{\"key64\":\"YQ==\",\"value64\":\"YQ==\"}\n",
            "[{\"key\":1,\"value\":\"\\ud83d\\ude00\"},\r\n{\"key\":2,\"value\":true}]",
            "{\"schema\":1,\"format\":\"stave-export\"}\n{\"key\":\"\\u0000\",\"value\":\"\"},\n{\"entries\":1}\n");

    private static final String SYNTAX_CHARACTERS = "{}[]\",;:|\t\r\n\\ \0";

    @Tag("proof")
    @Test
    @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void arbitraryInputNeverCrashesTheImport() throws IOException {
        long put = 0;
        long refused = 0;
        for (int seed = 0; seed < FILES; seed++) {
            Random random = new Random(seed);
            byte[] file = damaged(random);
            try (TextInput text = new TextInput(new ByteArrayInputStream(file), StandardCharsets.UTF_8);
                    EntryWriter writer = new EntryWriter(null, new SpaceOption())) {
                EntryBuilder entry = new EntryBuilder(text, "key", "value");
                if (random.nextBoolean()) {
                    new JsonEntries(text, entry, random.nextInt(4) == 0).read(writer, () -> {});
                } else {
                    CsvEntries table = new CsvEntries(text, entry);
                    int unused = table.findHeader();
                    table.read(writer, () -> {});
                }
                writer.apply();
                put += writer.put();
                refused += writer.rejected();
            } catch (CommandException e) {
                refused++;
            } catch (RuntimeException e) {
                throw new AssertionError("seed " + seed + ": " + new String(file, StandardCharsets.ISO_8859_1), e);
            }
        }
        assertTrue(put > FILES / 10 && refused > FILES / 10, put + " put, " + refused + " refused");
    }

    /** Returns a sample with a few bytes changed, removed or inserted, or random bytes. */
    private static byte[] damaged(Random random) {
        StringBuilder file = new StringBuilder(new String(
                SAMPLES.get(random.nextInt(SAMPLES.size())).getBytes(StandardCharsets.UTF_8),
                StandardCharsets.ISO_8859_1));
        if (random.nextInt(20) == 0) {
            file.setLength(0);
        }
        for (int changes = random.nextInt(file.length() == 0 ? 100 : 6); changes > 0; changes--) {
            int at = random.nextInt(file.length() + 1);
            char odd = random.nextBoolean()
                    ? SYNTAX_CHARACTERS.charAt(random.nextInt(SYNTAX_CHARACTERS.length()))
                    : (char) random.nextInt(256);
            file.replace(at, Math.min(file.length(), at + random.nextInt(3)), random.nextInt(4) == 0 ? "" : "" + odd);
        }
        return file.toString().getBytes(StandardCharsets.ISO_8859_1);
    }
}
