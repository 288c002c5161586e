package io.stave.engine.format.hint;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class AbbreviatedKeysTest {

    private final Random random = new Random(1);

    /** Keys share prefixes of any length, and end in bytes that padding or a signed comparison would confuse. */
    private byte[] anyKey() {
        byte[] key = new byte[1 + random.nextInt(24)];
        Arrays.fill(key, (byte) 0x90);
        for (int i = random.nextInt(key.length); i < key.length; i++) {
            key[i] = new byte[] {0, 1, (byte) 0x80, (byte) 0xFF}[random.nextInt(4)];
        }
        return key;
    }

    @Test
    void wordsNeverContradictTheOrderOfKeys() {
        for (int i = 0; i < 20_000; i++) {
            AbbreviatedKeys keys = AbbreviatedKeys.between(anyKey(), anyKey(), 0);
            byte[] one = anyKey();
            byte[] other = anyKey();
            int order = Long.compare(keys.abbreviate(one), keys.abbreviate(other));
            assertTrue(order == 0 || order == Integer.signum(Arrays.compareUnsigned(one, other)));
        }
    }

    @Test
    void wordForAUnionEqualsTheAbbreviationOfItsKey() {
        for (int i = 0; i < 20_000; i++) {
            byte[] key = anyKey();
            AbbreviatedKeys keys = AbbreviatedKeys.between(key, anyKey(), 1);
            keys.set(0, keys.abbreviate(key));
            AbbreviatedKeys union = AbbreviatedKeys.forUnion(keys, AbbreviatedKeys.between(anyKey(), anyKey(), 1));
            assertEquals(union.abbreviate(key), keys.getFor(union, 0));
        }
    }
}
