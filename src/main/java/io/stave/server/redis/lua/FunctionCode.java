package io.stave.server.redis.lua;

import org.jspecify.annotations.Nullable;

/** A function as it was written. */
final class FunctionCode {

    final String source;
    final int line;
    final Local[] parameters;

    /** Whether it takes more arguments than it has names for. */
    final boolean takesMore;

    /** The variable {@code arg}, for the arguments that have no names; null if there are none. */
    final @Nullable Local argumentTable;

    /** Whether they are used as {@code ...}, and {@code arg} is nil. */
    final boolean usesMore;

    /** How many local variables there are at a time. */
    final int locals;

    final Outer[] outer;
    final Statement body;

    /**
     * A variable of a function around this one.
     *
     * @param local that of the next function outside; null if that one has it from outside, too
     * @param index which of those
     */
    record Outer(@Nullable Local local, int index) {}

    FunctionCode(
            String source,
            int line,
            Local[] parameters,
            boolean takesMore,
            @Nullable Local argumentTable,
            boolean usesMore,
            int locals,
            Outer[] outer,
            Statement body) {
        this.source = source;
        this.line = line;
        this.parameters = parameters;
        this.takesMore = takesMore;
        this.argumentTable = argumentTable;
        this.usesMore = usesMore;
        this.locals = locals;
        this.outer = outer;
        this.body = body;
    }

    /** The function as it comes into being in a call of the one around it. */
    Closure in(Frame frame) {
        Cell[] cells = new Cell[outer.length];
        for (int i = 0; i < cells.length; i++) {
            Local local = outer[i].local();
            cells[i] = local == null ? frame.function.outer[outer[i].index()] : local.cell(frame);
        }
        return new Closure(this, cells);
    }
}
