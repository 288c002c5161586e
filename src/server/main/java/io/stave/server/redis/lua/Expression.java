package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An expression node of the syntax tree, which evaluates itself. */
abstract class Expression {

    final int line;

    Expression(int line) {
        this.line = line;
    }

    abstract Object value(CallFrame frame);

    /** Returns all of its values, as used when it comes last in an expression list. */
    Object[] values(CallFrame frame) {
        return LuaFunction.values(value(frame));
    }

    /** Returns whether it can yield any number of values. */
    boolean isMultiValued() {
        return false;
    }

    boolean isVariable() {
        return false;
    }

    /** Returns its description for error messages, with a trailing space; empty if it has no name. */
    String name() {
        return "";
    }

    /** Evaluates an expression list. Only the last expression can contribute several values. */
    static Object[] values(CallFrame frame, Expression[] all) {
        int count = all.length;
        if (count == 0) {
            return LuaFunction.NO_VALUES;
        }
        frame.run.allocate((long) Integer.BYTES * count);
        if (!all[count - 1].isMultiValued()) {
            Object[] values = new Object[count];
            frame.hold(values);
            for (int i = 0; i < count; i++) {
                values[i] = all[i].value(frame);
            }
            frame.drop();
            return values;
        }
        if (count == 1) {
            return all[0].values(frame);
        }
        Object[] first = new Object[count - 1];
        frame.hold(first);
        for (int i = 0; i < count - 1; i++) {
            first[i] = all[i].value(frame);
        }
        Object[] last = all[count - 1].values(frame);
        frame.drop();
        Object[] values = Arrays.copyOf(first, count - 1 + last.length);
        System.arraycopy(last, 0, values, count - 1, last.length);
        return values;
    }

    static final class Constant extends Expression {
        private final Object value;

        Constant(int line, Object value) {
            super(line);
            this.value = value;
        }

        @Override
        Object value(CallFrame frame) {
            return value;
        }

        @Override
        String name() {
            return value instanceof LuaString text ? "'" + text + "'" : "'?'";
        }
    }

    /** The vararg expression, {@code ...}. */
    static final class Varargs extends Expression {
        Varargs(int line) {
            super(line);
        }

        @Override
        Object value(CallFrame frame) {
            return Operators.first(frame.varargs);
        }

        @Override
        Object[] values(CallFrame frame) {
            return frame.varargs.clone();
        }

        @Override
        boolean isMultiValued() {
            return true;
        }
    }

    /** A parenthesized expression, which is truncated to one value. */
    static final class Parenthesized extends Expression {
        private final Expression inner;

        Parenthesized(int line, Expression inner) {
            super(line);
            this.inner = inner;
        }

        @Override
        Object value(CallFrame frame) {
            return inner.value(frame);
        }
    }

    /** An expression that can be the target of an assignment. */
    abstract static class Assignable extends Expression {
        Assignable(int line) {
            super(line);
        }

        @Override
        boolean isVariable() {
            return true;
        }

        abstract void set(CallFrame frame, Object value);
    }

    static final class Variable extends Assignable {
        private final Local local;

        Variable(int line, Local local) {
            super(line);
            this.local = local;
        }

        @Override
        Object value(CallFrame frame) {
            return local.get(frame);
        }

        @Override
        void set(CallFrame frame, Object value) {
            local.set(frame, value);
        }

        @Override
        String name() {
            return "local '" + local.name + "' ";
        }
    }

    /** A local variable of an enclosing function. */
    static final class Upvalue extends Assignable {
        private final String name;
        private final int index;

        Upvalue(int line, String name, int index) {
            super(line);
            this.name = name;
            this.index = index;
        }

        @Override
        Object value(CallFrame frame) {
            return frame.function.upvalues[index].value;
        }

        @Override
        void set(CallFrame frame, Object value) {
            frame.function.upvalues[index].value = value;
        }

        @Override
        String name() {
            return "upvalue '" + name + "' ";
        }
    }

    static final class Global extends Assignable {
        private final LuaString name;

        Global(int line, LuaString name) {
            super(line);
            this.name = name;
        }

        @Override
        Object value(CallFrame frame) {
            LuaTable environment = frame.run.globals();
            Object value = environment.get(name);
            if (value != NIL) {
                return value;
            }
            frame.line = line;
            return Operators.index(frame.run, environment, name, "");
        }

        @Override
        void set(CallFrame frame, Object value) {
            frame.line = line;
            Operators.setIndex(frame.run, frame.run.globals(), name, value, "");
        }

        @Override
        String name() {
            return "global '" + name + "' ";
        }
    }

    static final class Index extends Assignable {
        final Expression of;
        final Expression key;

        Index(int line, Expression of, Expression key) {
            super(line);
            this.of = of;
            this.key = key;
        }

        @Override
        Object value(CallFrame frame) {
            Object table = of.value(frame);
            frame.hold(table);
            Object wanted = key.value(frame);
            frame.drop();
            if (table instanceof LuaTable found) {
                Object value = found.get(wanted);
                if (value != NIL || found.metatable() == null) {
                    return value;
                }
            }
            frame.line = line;
            return Operators.index(frame.run, table, wanted, of.name());
        }

        @Override
        void set(CallFrame frame, Object value) {
            set(frame, of.value(frame), key.value(frame), value);
        }

        void set(CallFrame frame, Object table, Object at, Object value) {
            frame.line = line;
            Operators.setIndex(frame.run, table, at, value, of.name());
        }

        @Override
        String name() {
            return key instanceof Constant constant ? "field " + constant.name() + " " : "";
        }
    }

    static final class Call extends Expression {
        private final Expression function;
        private final @Nullable LuaString method;
        private final Expression[] arguments;

        Call(int line, Expression function, @Nullable LuaString method, Expression[] arguments) {
            super(line);
            this.function = function;
            this.method = method;
            this.arguments = arguments;
        }

        @Override
        boolean isMultiValued() {
            return true;
        }

        @Override
        Object value(CallFrame frame) {
            return Operators.first(values(frame));
        }

        @Override
        Object[] values(CallFrame frame) {
            Object called = prepare(frame);
            Object[] with = frame.arguments;
            frame.arguments = LuaFunction.NO_VALUES;
            frame.hold(called);
            frame.hold(with);
            Object[] results = frame.run.call(called, with);
            frame.drop();
            frame.drop();
            return results;
        }

        /** Evaluates the callee and returns it, leaving the evaluated arguments in the frame. */
        Object prepare(CallFrame frame) {
            Object called = function.value(frame);
            frame.hold(called);
            Object[] with;
            if (method == null) {
                with = values(frame, arguments);
            } else {
                frame.line = line;
                Object self = called;
                called = Operators.index(frame.run, self, method, function.name());
                frame.hold(called);
                with = LuaFunction.prepend(self, values(frame, arguments));
                frame.drop();
            }
            frame.drop();
            frame.line = line;
            if (!(called instanceof LuaFunction) && Operators.metamethod(called, Operators.CALL) == NIL) {
                String name = method == null ? function.name() : "method '" + method + "' ";
                throw frame.run.error("attempt to call " + Operators.describe(name, called));
            }
            frame.arguments = with;
            return called;
        }
    }

    static final class NewFunction extends Expression {
        private final FunctionPrototype code;

        NewFunction(int line, FunctionPrototype code) {
            super(line);
            this.code = code;
        }

        @Override
        Object value(CallFrame frame) {
            frame.run.allocate(LuaTable.OVERHEAD);
            return code.instantiate(frame);
        }
    }

    static final class NewTable extends Expression {

        /** The key of each value; null for positional values. */
        private final @Nullable Expression[] keys;

        private final Expression[] values;
        private final int numbered;

        NewTable(int line, @Nullable Expression[] keys, Expression[] values) {
            super(line);
            this.keys = keys;
            this.values = values;
            this.numbered = (int) Arrays.stream(keys).filter(Objects::isNull).count();
        }

        @Override
        Object value(CallFrame frame) {
            frame.run.allocate(LuaTable.OVERHEAD + (long) LuaTable.ENTRY_BYTES * values.length);
            if (numbered == values.length) {
                Object[] all = values(frame, values);
                frame.run.allocate((long) LuaTable.ENTRY_BYTES * (all.length - values.length));
                return LuaTable.of(all);
            }
            LuaTable table = new LuaTable();
            Object[] inOrder = new Object[numbered];
            frame.hold(table);
            frame.hold(inOrder);
            int count = 0;
            for (int i = 0; i < values.length; i++) {
                Expression key = keys[i];
                if (key != null) {
                    Object at = key.value(frame);
                    frame.line = line;
                    frame.hold(at);
                    table.set(Operators.key(frame.run, at), values[i].value(frame));
                    frame.drop();
                } else if (i == values.length - 1 && values[i].isMultiValued()) {
                    Object[] last = values[i].values(frame);
                    frame.run.allocate((long) LuaTable.ENTRY_BYTES * last.length);
                    inOrder = Arrays.copyOf(inOrder, count + last.length);
                    System.arraycopy(last, 0, inOrder, count, last.length);
                } else {
                    inOrder[count++] = values[i].value(frame);
                }
            }
            for (int i = inOrder.length; i > 0; i--) { // in reverse, because some may be nil
                table.set(i, inOrder[i - 1]);
            }
            frame.drop();
            frame.drop();
            return table;
        }
    }

    static Expression unary(int line, String operator, Expression of) {
        if (operator.equals("-") && of instanceof Constant constant && constant.value instanceof Double number) {
            return new Constant(line, -number);
        }
        return new Expression(line) {
            @Override
            Object value(CallFrame frame) {
                Object value = of.value(frame);
                frame.line = line;
                return switch (operator) {
                    case "not" -> !Operators.isTrue(value);
                    case "-" -> Operators.negate(frame.run, value, of.name());
                    default -> Operators.length(frame.run, value, of.name());
                };
            }
        };
    }

    static Expression binary(int line, String operator, Expression left, Expression right) {
        return switch (operator) {
            case "and", "or" -> new ShortCircuit(line, operator.equals("and"), left, right);
            case ".." ->
                new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.concatenate(frame.run, a, b, left.name(), right.name());
                    }
                };
            case "==", "~=" -> {
                boolean wanted = operator.equals("==");
                yield new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.areEqual(frame.run, a, b) == wanted;
                    }
                };
            }
            case "<" ->
                new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.isLess(frame.run, a, b);
                    }
                };
            case ">" ->
                new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.isLess(frame.run, b, a);
                    }
                };
            case "<=" ->
                new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.isLessOrEqual(frame.run, a, b);
                    }
                };
            case ">=" ->
                new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return Operators.isLessOrEqual(frame.run, b, a);
                    }
                };
            default -> {
                Arithmetic arithmetic = Arithmetic.of(operator);
                yield new Binary(line, left, right) {
                    @Override
                    Object of(CallFrame frame, Object a, Object b) {
                        return a instanceof Double first && b instanceof Double second
                                ? (Object) arithmetic.of(first, second)
                                : Operators.calculate(frame.run, arithmetic, a, b, left.name(), right.name());
                    }
                };
            }
        };
    }

    private abstract static class Binary extends Expression {
        private final Expression left;
        private final Expression right;

        Binary(int line, Expression left, Expression right) {
            super(line);
            this.left = left;
            this.right = right;
        }

        abstract Object of(CallFrame frame, Object a, Object b);

        @Override
        final Object value(CallFrame frame) {
            Object a = left.value(frame);
            frame.hold(a);
            Object b = right.value(frame);
            frame.drop();
            frame.line = line;
            return of(frame, a, b);
        }
    }

    private static final class ShortCircuit extends Expression {
        private final boolean both;
        private final Expression left;
        private final Expression right;

        ShortCircuit(int line, boolean both, Expression left, Expression right) {
            super(line);
            this.both = both;
            this.left = left;
            this.right = right;
        }

        @Override
        Object value(CallFrame frame) {
            Object value = left.value(frame);
            return Operators.isTrue(value) == both ? right.value(frame) : value;
        }
    }
}
