package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import org.junit.jupiter.api.Test;

class FeatureVersionsTest {

    /** Otherwise a leader of that release would treat all nodes as newer than itself. */
    @Test
    void legacyFeatureVersionFieldIsCappedWhenEncoding() {
        Struct message = FeatureVersions.encode(FeatureVersions.LATEST);
        assertEquals(2, Fields.number(message, "forms"));
        assertEquals(FeatureVersions.LATEST, FeatureVersions.decode(message));
    }

    @Test
    void legacyFeatureVersionFieldIsCappedWhenDecoding() {
        assertEquals(0, FeatureVersions.decode(Fields.of()));
        assertEquals(2, FeatureVersions.decode(Fields.of("forms", 2)));
        assertEquals(2, FeatureVersions.decode(Fields.of("forms", 3)));
    }
}
