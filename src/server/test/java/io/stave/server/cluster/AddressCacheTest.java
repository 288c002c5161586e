package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.io.ChildJvm;
import java.net.InetAddress;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class AddressCacheTest {

    private static String policy(String option) throws Exception {
        ChildJvm.Outcome child = ChildJvm.run(List.of(
                ChildJvm.thisJava().resolve("bin/java").toString(),
                option,
                "--add-exports=java.base/sun.net=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                Policy.class.getName()));
        assertEquals("", child.err());
        return child.out().strip();
    }

    @Test
    void dnsLookupsAreCachedForOneSecond() throws Exception {
        assertEquals("1 1", policy("-Dunrelated=1"));
    }

    @Test
    void dnsCacheTtlSetByTheOperatorIsKept() throws Exception {
        assertEquals("77 1", policy("-Dsun.net.inetaddr.ttl=77"));
    }

    /** Prints the DNS cache TTLs that the JVM applies. */
    static final class Policy {

        private Policy() {}

        public static void main(String[] arguments) throws Exception {
            AddressCache.shorten();
            InetAddress unused = InetAddress.getByName("localhost");
            Class<?> policy = Class.forName("sun.net.InetAddressCachePolicy");
            System.out.println(policy.getMethod("get").invoke(null) + " "
                    + policy.getMethod("getNegative").invoke(null));
        }
    }
}
