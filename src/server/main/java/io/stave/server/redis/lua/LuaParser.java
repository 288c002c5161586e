package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Lexer.Token;
import io.stave.server.redis.lua.Script.SyntaxException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A recursive-descent parser that turns Lua source into an executable syntax tree. */
final class LuaParser {

    /** The maximum nesting depth of expressions and blocks. */
    private static final int MAX_NESTING = 200;

    /** An operator's left and right binding power. */
    private record Precedence(int left, int right) {}

    private static final Map<String, Precedence> PRECEDENCES = Map.ofEntries(
            Map.entry("or", new Precedence(1, 1)),
            Map.entry("and", new Precedence(2, 2)),
            Map.entry("<", new Precedence(3, 3)),
            Map.entry(">", new Precedence(3, 3)),
            Map.entry("<=", new Precedence(3, 3)),
            Map.entry(">=", new Precedence(3, 3)),
            Map.entry("~=", new Precedence(3, 3)),
            Map.entry("==", new Precedence(3, 3)),
            Map.entry("..", new Precedence(5, 4)),
            Map.entry("+", new Precedence(6, 6)),
            Map.entry("-", new Precedence(6, 6)),
            Map.entry("*", new Precedence(7, 7)),
            Map.entry("/", new Precedence(7, 7)),
            Map.entry("%", new Precedence(7, 7)),
            Map.entry("^", new Precedence(10, 9)));

    private static final int UNARY = 8;

    /** The average size of the syntax tree per token, rounded up. */
    private static final int TOKEN_BYTES = 64;

    private final LongConsumer charge;
    private final Lexer lexer;
    private final String source;
    private Token token;
    private Token next;
    private Scope scope;
    private int levels;

    LuaParser(byte[] text, String source, LongConsumer charge) {
        this.charge = charge;
        this.lexer = new Lexer(text, source);
        this.source = source;
        this.token = lexer.next();
        this.next = lexer.next();
        this.scope = new Scope(null, true);
    }

    FunctionPrototype script() {
        Statement body = block();
        if (!token.is(Lexer.END)) {
            throw expected(Lexer.END);
        }
        return scope.function(source, 0, new Local[0], null, body);
    }

    private SyntaxException error(String message) {
        return lexer.error(message, token.line(), token.text());
    }

    private SyntaxException expected(String what) {
        return error("'" + what + "' expected");
    }

    private Token take() {
        charge.accept(TOKEN_BYTES);
        Token taken = token;
        token = next;
        next = lexer.next();
        return taken;
    }

    private boolean takeIf(String kind) {
        boolean is = token.is(kind);
        if (is) {
            take();
        }
        return is;
    }

    private void require(String kind) {
        if (!takeIf(kind)) {
            throw expected(kind);
        }
    }

    /** Consumes the token that closes a construct opened on the given line. */
    private void requireEnd(String kind, String begun, int line) {
        if (!takeIf(kind)) {
            throw line == token.line()
                    ? expected(kind)
                    : error("'" + kind + "' expected (to close '" + begun + "' at line " + line + ")");
        }
    }

    private String name() {
        if (!token.is(Lexer.NAME)) {
            throw expected(Lexer.NAME);
        }
        return take().text();
    }

    private void enter() {
        if (++levels > MAX_NESTING) {
            throw error("chunk has too many syntax levels");
        }
    }

    private boolean isBlockEnd() {
        return token.is("end") || token.is("else") || token.is("elseif") || token.is("until") || token.is(Lexer.END);
    }

    /** Parses a block. Its local variables go out of scope at the end. */
    private Statement block() {
        int before = scope.mark();
        Statement block = statements();
        scope.leave(before);
        return block;
    }

    private Statement statements() {
        enter();
        List<Statement> all = new ArrayList<>();
        boolean isLast = false;
        while (!isLast && !isBlockEnd()) {
            isLast = token.is("return") || token.is("break");
            all.add(statement());
            takeIf(";");
        }
        if (!isBlockEnd()) {
            throw expected(Lexer.END);
        }
        levels--;
        return all.size() == 1 ? all.get(0) : new Statement.Block(all.toArray(Statement[]::new));
    }

    private Statement statement() {
        int line = token.line();
        switch (token.kind()) {
            case "if" -> {
                return ifStatement(line);
            }
            case "while" -> {
                take();
                Expression condition = expression();
                require("do");
                Statement body = loop();
                requireEnd("end", "while", line);
                return new Statement.While(condition, body);
            }
            case "do" -> {
                take();
                Statement body = block();
                requireEnd("end", "do", line);
                return body;
            }
            case "for" -> {
                return forLoop(line);
            }
            case "repeat" -> {
                return repeat(line);
            }
            case "function" -> {
                return function(line);
            }
            case "local" -> {
                take();
                return takeIf("function") ? localFunction(line) : locals();
            }
            case "return" -> {
                take();
                return results();
            }
            case "break" -> {
                take();
                if (scope.loops == 0) {
                    throw error("no loop to break");
                }
                return Statement.BREAK;
            }
            default -> {
                return callOrAssignment();
            }
        }
    }

    private Statement loop() {
        scope.loops++;
        Statement body = block();
        scope.loops--;
        return body;
    }

    private Statement ifStatement(int line) {
        List<Expression> conditions = new ArrayList<>();
        List<Statement> bodies = new ArrayList<>();
        do {
            take();
            conditions.add(expression());
            require("then");
            bodies.add(block());
        } while (token.is("elseif"));
        Statement otherwise = takeIf("else") ? block() : new Statement.Block(new Statement[0]);
        requireEnd("end", "if", line);
        return new Statement.If(conditions.toArray(Expression[]::new), bodies.toArray(Statement[]::new), otherwise);
    }

    private Statement forLoop(int line) {
        take();
        List<String> names = new ArrayList<>(List.of(name()));
        int before = scope.mark();
        Statement loop;
        if (takeIf("=")) {
            Expression first = expression();
            require(",");
            Expression last = expression();
            Expression step = takeIf(",") ? expression() : new Expression.Constant(line, 1.0);
            require("do");
            Local counter = scope.add(names.get(0));
            loop = new Statement.NumericFor(line, counter, first, last, step, loop());
        } else {
            while (takeIf(",")) {
                names.add(name());
            }
            if (!takeIf("in")) {
                throw error("'=' or 'in' expected");
            }
            Expression[] iterator = expressions();
            require("do");
            Local[] locals = names.stream().map(scope::add).toArray(Local[]::new);
            loop = new Statement.GenericFor(line, locals, iterator, loop());
        }
        scope.leave(before);
        requireEnd("end", "for", line);
        return loop;
    }

    private Statement repeat(int line) {
        take();
        int before = scope.mark();
        scope.loops++;
        Statement body = statements();
        scope.loops--;
        requireEnd("until", "repeat", line);
        Expression condition = expression(); // the body's locals are still in scope
        scope.leave(before);
        return new Statement.Repeat(body, condition);
    }

    private Statement function(int line) {
        take();
        Expression target = variable(name(), line);
        boolean isMethod = false;
        while (!isMethod && (token.is(".") || token.is(":"))) {
            isMethod = take().is(":");
            target = new Expression.Index(line, target, new Expression.Constant(line, LuaString.of(name())));
        }
        return new Statement.Assign(new Expression[] {target}, new Expression[] {body(isMethod, line)});
    }

    private Statement localFunction(int line) {
        Local local = scope.add(name());
        return new Statement.LocalFunction(local, body(false, line));
    }

    private Statement locals() {
        List<String> names = new ArrayList<>();
        do {
            names.add(name());
        } while (takeIf(","));
        Expression[] values = takeIf("=") ? expressions() : new Expression[0];
        return new Statement.Locals(names.stream().map(scope::add).toArray(Local[]::new), values);
    }

    private Statement results() {
        Expression[] values = isBlockEnd() || token.is(";") ? new Expression[0] : expressions();
        return values.length == 1 && values[0] instanceof Expression.Call call
                ? new Statement.TailCall(call)
                : new Statement.Return(values);
    }

    private Statement callOrAssignment() {
        Expression first = suffixed();
        if (first instanceof Expression.Call && !token.is("=") && !token.is(",")) {
            return new Statement.CallStatement(first);
        }
        List<Expression> targets = new ArrayList<>(List.of(first));
        while (takeIf(",")) {
            targets.add(suffixed());
        }
        if (!targets.stream().allMatch(Expression::isVariable)) {
            throw error("syntax error");
        }
        require("=");
        return new Statement.Assign(targets.toArray(Expression[]::new), expressions());
    }

    private Expression[] expressions() {
        List<Expression> all = new ArrayList<>();
        do {
            all.add(expression());
        } while (takeIf(","));
        return all.toArray(Expression[]::new);
    }

    private Expression expression() {
        return expression(0);
    }

    /** Parses an expression whose operators bind more tightly than {@code limit}. */
    private Expression expression(int limit) {
        enter();
        int line = token.line();
        Expression left;
        if (token.is("not") || token.is("-") || token.is("#")) {
            String operator = take().kind();
            left = Expression.unary(line, operator, expression(UNARY));
        } else {
            left = simple();
        }
        for (Precedence binding = PRECEDENCES.get(token.kind());
                binding != null && binding.left > limit;
                binding = PRECEDENCES.get(token.kind())) {
            Token operator = take();
            left = Expression.binary(operator.line(), operator.kind(), left, expression(binding.right));
        }
        levels--;
        return left;
    }

    private Expression simple() {
        int line = token.line();
        switch (token.kind()) {
            case Lexer.NUMBER, Lexer.STRING -> {
                return new Expression.Constant(line, take().value());
            }
            case "nil" -> {
                take();
                return new Expression.Constant(line, NIL);
            }
            case "true", "false" -> {
                return new Expression.Constant(line, take().is("true"));
            }
            case "..." -> {
                take();
                if (!scope.isVararg) {
                    throw error("cannot use '...' outside a vararg function");
                }
                scope.usesVarargs = true;
                return new Expression.Varargs(line);
            }
            case "{" -> {
                return table(line);
            }
            case "function" -> {
                take();
                return body(false, line);
            }
            default -> {
                return suffixed();
            }
        }
    }

    private Expression suffixed() {
        int line = token.line();
        Expression found;
        if (takeIf("(")) {
            found = new Expression.Parenthesized(line, expression());
            requireEnd(")", "(", line);
        } else if (token.is(Lexer.NAME)) {
            found = variable(name(), line);
        } else {
            throw error("unexpected symbol");
        }
        while (true) {
            int at = token.line();
            switch (token.kind()) {
                case "." -> {
                    take();
                    found = new Expression.Index(at, found, new Expression.Constant(at, LuaString.of(name())));
                }
                case "[" -> {
                    take();
                    Expression key = expression();
                    require("]");
                    found = new Expression.Index(at, found, key);
                }
                case ":" -> {
                    take();
                    LuaString method = LuaString.of(name());
                    found = new Expression.Call(at, found, method, arguments());
                }
                case "(", "{", Lexer.STRING -> found = new Expression.Call(at, found, null, arguments());
                default -> {
                    return found;
                }
            }
        }
    }

    private Expression[] arguments() {
        int line = token.line();
        if (token.is(Lexer.STRING) || token.is("{")) {
            return new Expression[] {simple()};
        }
        if (!takeIf("(")) {
            throw error("function arguments expected");
        }
        Expression[] all = token.is(")") ? new Expression[0] : expressions();
        requireEnd(")", "(", line);
        return all;
    }

    private Expression variable(String name, int line) {
        Local local = scope.find(name);
        if (local != null) {
            return new Expression.Variable(line, local);
        }
        int outer = scope.outer(name);
        return outer < 0 ? new Expression.Global(line, LuaString.of(name)) : new Expression.Upvalue(line, name, outer);
    }

    private Expression table(int line) {
        take();
        List<@Nullable Expression> keys = new ArrayList<>();
        List<Expression> values = new ArrayList<>();
        while (!token.is("}")) {
            if (token.is("[")) {
                take();
                keys.add(expression());
                require("]");
                require("=");
            } else if (token.is(Lexer.NAME) && next.is("=")) {
                keys.add(new Expression.Constant(token.line(), LuaString.of(name())));
                take();
            } else {
                keys.add(null);
            }
            values.add(expression());
            if (!takeIf(",") && !takeIf(";")) {
                break;
            }
        }
        requireEnd("}", "{", line);
        return new Expression.NewTable(line, keys.toArray(new Expression[0]), values.toArray(new Expression[0]));
    }

    /** Parses a function's parameter list and body. */
    private Expression body(boolean isMethod, int line) {
        scope = new Scope(scope, false);
        List<Local> parameters = new ArrayList<>();
        if (isMethod) {
            parameters.add(scope.add("self"));
        }
        require("(");
        while (!token.is(")") && !scope.isVararg) {
            if (takeIf("...")) {
                scope.isVararg = true;
            } else {
                parameters.add(scope.add(name()));
                if (!takeIf(",")) {
                    break;
                }
                if (token.is(")")) {
                    throw expected(Lexer.NAME);
                }
            }
        }
        require(")");
        Local more = scope.isVararg ? scope.add("arg") : null;
        Statement body = block();
        requireEnd("end", "function", line);
        FunctionPrototype code = scope.function(source, line, parameters.toArray(Local[]::new), more, body);
        scope = scope.parent();
        return new Expression.NewFunction(line, code);
    }
}
