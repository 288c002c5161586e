package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;

/** A Lua function together with its upvalues. */
final class Closure extends LuaFunction {

    private final FunctionPrototype code;
    final Cell[] upvalues;

    /** The id of the last memory measurement that counted this object; see {@link LuaMemoryMeter}. */
    int measured;

    Closure(FunctionPrototype code, Cell[] outer) {
        this.code = code;
        this.upvalues = outer;
    }

    String source() {
        return code.source;
    }

    int line() {
        return code.line;
    }

    void measure(LuaMemoryMeter memory) {
        memory.add(code);
        for (Cell cell : upvalues) {
            memory.add(cell);
        }
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public Object[] call(LuaState run, Object[] arguments) {
        CallFrame frame = frame(run, arguments);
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
        return ended == null ? NO_VALUES : (Object[]) ended;
    }

    private static LuaTable table(Object[] arguments) {
        LuaTable table = LuaTable.of(arguments.clone());
        table.set("n", (double) arguments.length);
        return table;
    }

    private CallFrame frame(LuaState run, Object[] arguments) {
        run.allocate(Integer.BYTES * ((long) code.locals + arguments.length));
        int count = code.parameters.length;
        boolean takesMore = code.isVararg && arguments.length > count;
        CallFrame frame = new CallFrame(
                run, this, code.locals, takesMore ? Arrays.copyOfRange(arguments, count, arguments.length) : NO_VALUES);
        for (int i = 0; i < count; i++) {
            code.parameters[i].declare(frame, i < arguments.length ? arguments[i] : NIL);
        }
        if (code.argumentTable != null) {
            code.argumentTable.declare(frame, code.usesVarargs ? NIL : table(frame.varargs));
        }
        return frame;
    }
}
