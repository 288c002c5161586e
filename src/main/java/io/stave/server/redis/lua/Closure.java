package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;

/** A function of a script, with the variables of the functions around it. */
final class Closure extends Function {

    private final FunctionCode code;
    final Cell[] outer;

    /** The last measurement of memory that has counted it, see {@link Memory}. */
    int measured;

    Closure(FunctionCode code, Cell[] outer) {
        this.code = code;
        this.outer = outer;
    }

    String source() {
        return code.source;
    }

    int line() {
        return code.line;
    }

    void measure(Memory memory) {
        memory.add(code);
        for (Cell cell : outer) {
            memory.add(cell);
        }
    }

    @Override
    public Object[] call(Run run, Object[] arguments) {
        Frame frame = frame(run, arguments);
        run.top = frame;
        Object ended = code.body.run(frame);
        while (ended == Statement.TAIL_CALL) {
            run.step();
            run.top = frame.caller;
            if (!(frame.next instanceof Closure next)) {
                run.top = frame;
                return run.call(frame.next, frame.arguments);
            }
            frame = next.frame(run, frame.arguments);
            run.top = frame;
            ended = next.code.body.run(frame);
        }
        return ended == null ? NOTHING : (Object[]) ended;
    }

    private static Table table(Object[] arguments) {
        Table table = Table.of(arguments.clone());
        table.set("n", (double) arguments.length);
        return table;
    }

    private Frame frame(Run run, Object[] arguments) {
        run.allocate(Integer.BYTES * ((long) code.locals + arguments.length));
        int count = code.parameters.length;
        boolean takesMore = code.takesMore && arguments.length > count;
        Frame frame = new Frame(
                run, this, code.locals, takesMore ? Arrays.copyOfRange(arguments, count, arguments.length) : NOTHING);
        for (int i = 0; i < count; i++) {
            code.parameters[i].begin(frame, i < arguments.length ? arguments[i] : NIL);
        }
        if (code.argumentTable != null) {
            code.argumentTable.begin(frame, code.usesMore ? NIL : table(frame.more));
        }
        return frame;
    }
}
