package io.stave;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ServerJarIT {

    @Test
    void serverJarIncludesLicencesAndNoticesOfBundledLibraries() throws IOException {
        RunnableJarsIT.assertIncludesLicences("server");
    }
}
