package io.stave.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.netty.util.internal.MacAddressUtil;
import java.util.Properties;
import org.junit.jupiter.api.Test;

class MainTest {

    /** Netty logs a warning both for a missing network card and for a machine id that it cannot parse. */
    @Test
    void nettyNeedsNoNetworkCard() {
        Properties system = new Properties();
        Main.prepareLog(system);
        assertEquals(6, MacAddressUtil.parseMAC(system.getProperty("io.netty.machineId")).length);
    }
}
