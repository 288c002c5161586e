package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Expression.Assignable;
import io.stave.server.redis.lua.Expression.Index;
import org.jspecify.annotations.Nullable;

/** A statement node of the syntax tree, which executes itself. */
abstract class Statement {

    /** Signals a {@code break}. */
    private static final Object BREAK_SIGNAL = new Object();

    /** Signals a tail call, whose callee and arguments are in the frame. */
    static final Object TAIL_CALL = new Object();

    static final Statement BREAK = new Statement() {
        @Override
        Object run(CallFrame frame) {
            return BREAK_SIGNAL;
        }
    };

    /**
     * Executes the statement.
     *
     * @return null to continue, the function's results on a return, or one of the signals above
     */
    abstract @Nullable Object run(CallFrame frame);

    static final class Block extends Statement {
        private final Statement[] all;

        Block(Statement[] all) {
            this.all = all;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            for (Statement one : all) {
                Object ended = one.run(frame);
                if (ended != null) {
                    return ended;
                }
            }
            return null;
        }
    }

    static final class CallStatement extends Statement {
        private final Expression call;

        CallStatement(Expression call) {
            this.call = call;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            Object[] unused = call.values(frame);
            return null;
        }
    }

    static final class Locals extends Statement {
        private final Local[] locals;
        private final Expression[] values;

        Locals(Local[] locals, Expression[] values) {
            this.locals = locals;
            this.values = values;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            if (locals.length == 1 && values.length == 1) {
                locals[0].declare(frame, values[0].value(frame));
                return null;
            }
            Object[] found = Expression.values(frame, values);
            for (int i = 0; i < locals.length; i++) {
                locals[i].declare(frame, i < found.length ? found[i] : NIL);
            }
            return null;
        }
    }

    static final class LocalFunction extends Statement {
        private final Local local;
        private final Expression function;

        LocalFunction(Local local, Expression function) {
            this.local = local;
            this.function = function;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            local.declare(frame, NIL);
            local.set(frame, function.value(frame));
            return null;
        }
    }

    static final class Assign extends Statement {
        private final Expression[] targets;
        private final Expression[] values;

        Assign(Expression[] targets, Expression[] values) {
            this.targets = targets;
            this.values = values;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            if (targets.length == 1 && values.length == 1 && !(targets[0] instanceof Index)) {
                ((Assignable) targets[0]).set(frame, values[0].value(frame));
                return null;
            }
            // Evaluate all targets before assigning to any of them.
            Object[] places = new Object[2 * targets.length];
            frame.hold(places);
            for (int i = 0; i < targets.length; i++) {
                if (targets[i] instanceof Index index) {
                    places[2 * i] = index.of.value(frame);
                    places[2 * i + 1] = index.key.value(frame);
                }
            }
            Object[] found = Expression.values(frame, values);
            frame.hold(found);
            for (int i = targets.length - 1; i >= 0; i--) {
                Object value = i < found.length ? found[i] : NIL;
                if (targets[i] instanceof Index index) {
                    index.set(frame, places[2 * i], places[2 * i + 1], value);
                } else {
                    ((Assignable) targets[i]).set(frame, value);
                }
            }
            frame.drop();
            frame.drop();
            return null;
        }
    }

    static final class If extends Statement {
        private final Expression[] conditions;
        private final Statement[] bodies;
        private final Statement otherwise;

        If(Expression[] conditions, Statement[] bodies, Statement otherwise) {
            this.conditions = conditions;
            this.bodies = bodies;
            this.otherwise = otherwise;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            for (int i = 0; i < conditions.length; i++) {
                if (Operators.isTrue(conditions[i].value(frame))) {
                    return bodies[i].run(frame);
                }
            }
            return otherwise.run(frame);
        }
    }

    static final class While extends Statement {
        private final Expression condition;
        private final Statement body;

        While(Expression condition, Statement body) {
            this.condition = condition;
            this.body = body;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            while (Operators.isTrue(condition.value(frame))) {
                frame.run.step();
                Object ended = body.run(frame);
                if (ended != null) {
                    return ended == BREAK_SIGNAL ? null : ended;
                }
            }
            return null;
        }
    }

    static final class Repeat extends Statement {
        private final Statement body;
        private final Expression condition;

        Repeat(Statement body, Expression condition) {
            this.body = body;
            this.condition = condition;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            do {
                frame.run.step();
                Object ended = body.run(frame);
                if (ended != null) {
                    return ended == BREAK_SIGNAL ? null : ended;
                }
            } while (!Operators.isTrue(condition.value(frame)));
            return null;
        }
    }

    static final class NumericFor extends Statement {
        private final int line;
        private final Local counter;
        private final Expression first;
        private final Expression last;
        private final Expression step;
        private final Statement body;

        NumericFor(int line, Local counter, Expression first, Expression last, Expression step, Statement body) {
            this.line = line;
            this.counter = counter;
            this.first = first;
            this.last = last;
            this.step = step;
            this.body = body;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            double from = number(frame, first, "initial value");
            double to = number(frame, last, "limit");
            double by = number(frame, step, "step");
            for (double i = from; by > 0 ? i <= to : to <= i; i += by) {
                frame.run.step();
                counter.declare(frame, i);
                Object ended = body.run(frame);
                if (ended != null) {
                    return ended == BREAK_SIGNAL ? null : ended;
                }
            }
            return null;
        }

        private double number(CallFrame frame, Expression expression, String what) {
            Double number = Operators.toNumber(expression.value(frame));
            if (number == null) {
                frame.line = line;
                throw frame.run.error("'for' " + what + " must be a number");
            }
            return number;
        }
    }

    static final class GenericFor extends Statement {
        private final int line;
        private final Local[] locals;
        private final Expression[] iterator;
        private final Statement body;

        GenericFor(int line, Local[] locals, Expression[] iterator, Statement body) {
            this.line = line;
            this.locals = locals;
            this.iterator = iterator;
            this.body = body;
        }

        @Override
        @Nullable
        Object run(CallFrame frame) {
            Object[] found = Expression.values(frame, iterator);
            frame.hold(found);
            Object ended = iterate(frame, found);
            frame.drop();
            return ended;
        }

        private @Nullable Object iterate(CallFrame frame, Object[] found) {
            Object function = found.length > 0 ? found[0] : NIL;
            Object state = found.length > 1 ? found[1] : NIL;
            Object control = found.length > 2 ? found[2] : NIL;
            while (true) {
                frame.line = line;
                Object[] next = frame.run.call(function, state, control);
                control = Operators.first(next);
                if (control == NIL) {
                    return null;
                }
                for (int i = 0; i < locals.length; i++) {
                    locals[i].declare(frame, i < next.length ? next[i] : NIL);
                }
                Object ended = body.run(frame);
                if (ended != null) {
                    return ended == BREAK_SIGNAL ? null : ended;
                }
            }
        }
    }

    static final class Return extends Statement {
        private final Expression[] values;

        Return(Expression[] values) {
            this.values = values;
        }

        @Override
        Object run(CallFrame frame) {
            return Expression.values(frame, values);
        }
    }

    /** {@code return f(x)}, which does not grow the stack. */
    static final class TailCall extends Statement {
        private final Expression.Call call;

        TailCall(Expression.Call call) {
            this.call = call;
        }

        @Override
        Object run(CallFrame frame) {
            frame.next = call.prepare(frame);
            return TAIL_CALL;
        }
    }
}
