package io.stave.engine.support;

import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;

/** Engine settings whose range index does not depend on timing, or on the other stores of the process. */
public final class TestIndex {

    private TestIndex() {}

    /** Every scan merges the segments, as it does when the index has no memory left. */
    public static EngineSettings none(boolean inline) {
        return eager(inline, new IndexMemory(0));
    }

    /** Every scan but the first fills leaves, which hold up to eight keys. */
    public static EngineSettings eager(boolean inline, IndexMemory memory) {
        return TestSettings.of(inline).withIndex(new IndexSettings(memory, 8, () -> 0));
    }
}
