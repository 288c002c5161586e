package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertThrows;

import com.alipay.sofa.jraft.util.JRaftServiceLoader;
import com.alipay.sofa.jraft.util.JRaftSignalHandler;
import java.util.ServiceConfigurationError;
import org.junit.jupiter.api.Test;

/** Tests that JRaft installs no signal handlers, which would keep the flight recorder from sampling threads. */
class NoSignalsTest {

    @Test
    void jraftSignalHandlersAreDisabled() {
        JRaftServiceLoader<JRaftSignalHandler> handlers = JRaftServiceLoader.load(JRaftSignalHandler.class);
        assertThrows(ServiceConfigurationError.class, handlers::sort);
    }
}
