package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertThrows;

import com.alipay.sofa.jraft.util.JRaftServiceLoader;
import com.alipay.sofa.jraft.util.JRaftSignalHandler;
import java.util.ServiceConfigurationError;
import org.junit.jupiter.api.Test;

/** If the engine gets its handlers, the flight recorder sees no thread at work. */
class NoSignalsTest {

    @Test
    void theEngineGetsNoSignals() {
        JRaftServiceLoader<JRaftSignalHandler> handlers = JRaftServiceLoader.load(JRaftSignalHandler.class);
        assertThrows(ServiceConfigurationError.class, handlers::sort);
    }
}
