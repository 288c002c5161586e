package io.stave.crash.store;

import io.stave.crashtest.runner.Rule;

/** Arms the Byteman rules of a child JVM. */
public final class Arming {

    /** JVM option that arms the rules before the store is opened. */
    public static final String FROM_START = "-D" + Rule.ARMED + "=true";

    private static final String CLOSE = "stave.crash.armOnClose";

    /** JVM option that arms the rules when the workload begins to close the store. */
    public static final String ON_CLOSE = "-D" + CLOSE + "=true";

    private static final String WRITES = "stave.crash.armAfterWrites";
    private static final int ARM_AFTER_WRITES = Integer.getInteger(WRITES, 0);

    private Arming() {}

    /** JVM option that arms the rules once the workload has had {@code writes} writes acknowledged. */
    public static String afterWrites(int writes) {
        return "-D" + WRITES + '=' + writes;
    }

    public static void set(boolean armed) {
        System.setProperty(Rule.ARMED, String.valueOf(armed));
    }

    static void acknowledged(int writes) {
        if (writes == ARM_AFTER_WRITES) {
            set(true);
        }
    }

    static void closing() {
        if (Boolean.getBoolean(CLOSE)) {
            set(true);
        }
    }
}
