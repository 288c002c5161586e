package io.stave.crashtest;

/**
 * What a crash leaves of a run: a prefix of the log, and a prefix of the operations reported as done.
 *
 * @param writes the number of writes that survive; a batch or a transaction is one write
 * @param done the number of operations reported
 * @param powerCut whether it takes a power cut, because the store had acknowledged further writes
 * @param early whether the crash follows the last write or report at once, before any further chunk of an upload
 */
record CrashState(int writes, int done, boolean powerCut, boolean early) {

    CrashState(int writes, int done, boolean powerCut) {
        this(writes, done, powerCut, false);
    }

    /** The state that no run reaches. */
    static final CrashState NEVER = new CrashState(Integer.MAX_VALUE, Integer.MAX_VALUE, false);

    /** The name that selects the state. A power cut can leave several, which share it. */
    String name() {
        return Replay.NAME
                + ' '
                + (powerCut ? SiteFault.POWER_CUT.faultName(done) : SiteFault.KILL_AFTER_WRITE.faultName(writes));
    }

    String encode() {
        return writes + " " + done + " " + powerCut + " " + early;
    }

    static CrashState decode(String text) {
        String[] fields = text.split(" ", 4);
        return new CrashState(
                Integer.parseInt(fields[0]),
                Integer.parseInt(fields[1]),
                Boolean.parseBoolean(fields[2]),
                Boolean.parseBoolean(fields[3]));
    }
}
