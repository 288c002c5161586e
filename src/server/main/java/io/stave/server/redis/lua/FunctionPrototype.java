package io.stave.server.redis.lua;

import org.jspecify.annotations.Nullable;

/** A parsed function, from which closures are created. */
final class FunctionPrototype {

    final String source;
    final int line;
    final Local[] parameters;

    /** Whether it accepts extra arguments. */
    final boolean isVararg;

    /** The implicit {@code arg} variable for the extra arguments; null if there is none. */
    final @Nullable Local argumentTable;

    /** Whether the body uses {@code ...}, in which case {@code arg} is nil. */
    final boolean usesVarargs;

    /** The maximum number of local variables in scope at once. */
    final int locals;

    final UpvalueRef[] upvalues;
    final Statement body;

    /**
     * Describes where an upvalue comes from.
     *
     * @param local the local variable of the enclosing function; null if it is an upvalue there too
     * @param index in that case, its index among the enclosing function's upvalues
     */
    record UpvalueRef(@Nullable Local local, int index) {}

    FunctionPrototype(
            String source,
            int line,
            Local[] parameters,
            boolean takesMore,
            @Nullable Local argumentTable,
            boolean usesMore,
            int locals,
            UpvalueRef[] outer,
            Statement body) {
        this.source = source;
        this.line = line;
        this.parameters = parameters;
        this.isVararg = takesMore;
        this.argumentTable = argumentTable;
        this.usesVarargs = usesMore;
        this.locals = locals;
        this.upvalues = outer;
        this.body = body;
    }

    /** Creates a closure that captures variables from the enclosing function's frame. */
    Closure instantiate(CallFrame frame) {
        Cell[] cells = new Cell[upvalues.length];
        for (int i = 0; i < cells.length; i++) {
            Local local = upvalues[i].local();
            cells[i] = local == null ? frame.function.upvalues[upvalues[i].index()] : local.cell(frame);
        }
        return new Closure(this, cells);
    }
}
