package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.redis.lua.Lexer.Word;
import io.stave.server.redis.lua.Script.SyntaxException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Reads a script into the tree that is run. */
final class Parser {

    /** So deep expressions and blocks may lie inside each other. */
    private static final int MOST_LEVELS = 200;

    /** How strongly an operator binds to its left and right. */
    private record Binding(int left, int right) {}

    private static final Map<String, Binding> BINDINGS = Map.ofEntries(
            Map.entry("or", new Binding(1, 1)),
            Map.entry("and", new Binding(2, 2)),
            Map.entry("<", new Binding(3, 3)),
            Map.entry(">", new Binding(3, 3)),
            Map.entry("<=", new Binding(3, 3)),
            Map.entry(">=", new Binding(3, 3)),
            Map.entry("~=", new Binding(3, 3)),
            Map.entry("==", new Binding(3, 3)),
            Map.entry("..", new Binding(5, 4)),
            Map.entry("+", new Binding(6, 6)),
            Map.entry("-", new Binding(6, 6)),
            Map.entry("*", new Binding(7, 7)),
            Map.entry("/", new Binding(7, 7)),
            Map.entry("%", new Binding(7, 7)),
            Map.entry("^", new Binding(10, 9)));

    private static final int UNARY = 8;

    /** The average size of the syntax tree per token, rounded up. */
    private static final int TOKEN_BYTES = 64;

    private final LongConsumer charge;
    private final Lexer lexer;
    private final String source;
    private Word word;
    private Word next;
    private Scope scope;
    private int levels;

    Parser(byte[] text, String source, LongConsumer charge) {
        this.charge = charge;
        this.lexer = new Lexer(text, source);
        this.source = source;
        this.word = lexer.next();
        this.next = lexer.next();
        this.scope = new Scope(null, true);
    }

    FunctionCode script() {
        Statement body = block();
        if (!word.is(Lexer.END)) {
            throw expected(Lexer.END);
        }
        return scope.function(source, 0, new Local[0], null, body);
    }

    private SyntaxException error(String message) {
        return lexer.error(message, word.line(), word.text());
    }

    private SyntaxException expected(String what) {
        return error("'" + what + "' expected");
    }

    private Word take() {
        charge.accept(TOKEN_BYTES);
        Word taken = word;
        word = next;
        next = lexer.next();
        return taken;
    }

    private boolean takeIf(String kind) {
        boolean is = word.is(kind);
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

    /** The word that ends what another one has begun. */
    private void requireEnd(String kind, String begun, int line) {
        if (!takeIf(kind)) {
            throw line == word.line()
                    ? expected(kind)
                    : error("'" + kind + "' expected (to close '" + begun + "' at line " + line + ")");
        }
    }

    private String name() {
        if (!word.is(Lexer.NAME)) {
            throw expected(Lexer.NAME);
        }
        return take().text();
    }

    private void enter() {
        if (++levels > MOST_LEVELS) {
            throw error("chunk has too many syntax levels");
        }
    }

    private boolean isBlockEnd() {
        return word.is("end") || word.is("else") || word.is("elseif") || word.is("until") || word.is(Lexer.END);
    }

    /** Statements up to the end of a block, whose variables are known no longer. */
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
            isLast = word.is("return") || word.is("break");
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
        int line = word.line();
        switch (word.kind()) {
            case "if" -> {
                return branches(line);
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
                return loopOver(line);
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
                return results(line);
            }
            case "break" -> {
                take();
                if (scope.loops == 0) {
                    throw error("no loop to break");
                }
                return Statement.BREAK;
            }
            default -> {
                return callOrAssignment(line);
            }
        }
    }

    private Statement loop() {
        scope.loops++;
        Statement body = block();
        scope.loops--;
        return body;
    }

    private Statement branches(int line) {
        List<Expression> conditions = new ArrayList<>();
        List<Statement> bodies = new ArrayList<>();
        do {
            take();
            conditions.add(expression());
            require("then");
            bodies.add(block());
        } while (word.is("elseif"));
        Statement otherwise = takeIf("else") ? block() : Statement.NOTHING;
        requireEnd("end", "if", line);
        return new Statement.If(conditions.toArray(Expression[]::new), bodies.toArray(Statement[]::new), otherwise);
    }

    private Statement loopOver(int line) {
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
            loop = new Statement.Count(line, counter, first, last, step, loop());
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
            loop = new Statement.ForEach(line, locals, iterator, loop());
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
        Expression condition = expression(); // which sees the variables of the body
        scope.leave(before);
        return new Statement.Repeat(body, condition);
    }

    private Statement function(int line) {
        take();
        Expression target = variable(name(), line);
        boolean isMethod = false;
        while (!isMethod && (word.is(".") || word.is(":"))) {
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

    private Statement results(int line) {
        Expression[] values = isBlockEnd() || word.is(";") ? new Expression[0] : expressions();
        return values.length == 1 && values[0] instanceof Expression.Call call
                ? new Statement.TailCall(call)
                : new Statement.Return(values);
    }

    private Statement callOrAssignment(int line) {
        Expression first = suffixed();
        if (first instanceof Expression.Call && !word.is("=") && !word.is(",")) {
            return new Statement.Execute(first);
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

    /** An expression whose operators bind more strongly than this. */
    private Expression expression(int limit) {
        enter();
        int line = word.line();
        Expression left;
        if (word.is("not") || word.is("-") || word.is("#")) {
            String operator = take().kind();
            left = Expression.unary(line, operator, expression(UNARY));
        } else {
            left = simple();
        }
        for (Binding binding = BINDINGS.get(word.kind());
                binding != null && binding.left > limit;
                binding = BINDINGS.get(word.kind())) {
            Word operator = take();
            left = Expression.binary(operator.line(), operator.kind(), left, expression(binding.right));
        }
        levels--;
        return left;
    }

    private Expression simple() {
        int line = word.line();
        switch (word.kind()) {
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
                if (!scope.takesMore) {
                    throw error("cannot use '...' outside a vararg function");
                }
                scope.usesMore = true;
                return new Expression.More(line);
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
        int line = word.line();
        Expression found;
        if (takeIf("(")) {
            found = new Expression.Single(line, expression());
            requireEnd(")", "(", line);
        } else if (word.is(Lexer.NAME)) {
            found = variable(name(), line);
        } else {
            throw error("unexpected symbol");
        }
        while (true) {
            int at = word.line();
            switch (word.kind()) {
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
        int line = word.line();
        if (word.is(Lexer.STRING) || word.is("{")) {
            return new Expression[] {simple()};
        }
        if (!takeIf("(")) {
            throw error("function arguments expected");
        }
        Expression[] all = word.is(")") ? new Expression[0] : expressions();
        requireEnd(")", "(", line);
        return all;
    }

    private Expression variable(String name, int line) {
        Local local = scope.find(name);
        if (local != null) {
            return new Expression.Variable(line, local);
        }
        int outer = scope.outer(name);
        return outer < 0
                ? new Expression.Global(line, LuaString.of(name))
                : new Expression.OuterVariable(line, name, outer);
    }

    private Expression table(int line) {
        take();
        List<@Nullable Expression> keys = new ArrayList<>();
        List<Expression> values = new ArrayList<>();
        while (!word.is("}")) {
            if (word.is("[")) {
                take();
                keys.add(expression());
                require("]");
                require("=");
            } else if (word.is(Lexer.NAME) && next.is("=")) {
                keys.add(new Expression.Constant(word.line(), LuaString.of(name())));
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

    /** A function from its parameters on. */
    private Expression body(boolean isMethod, int line) {
        scope = new Scope(scope, false);
        List<Local> parameters = new ArrayList<>();
        if (isMethod) {
            parameters.add(scope.add("self"));
        }
        require("(");
        while (!word.is(")") && !scope.takesMore) {
            if (takeIf("...")) {
                scope.takesMore = true;
            } else {
                parameters.add(scope.add(name()));
                if (!takeIf(",")) {
                    break;
                }
                if (word.is(")")) {
                    throw expected(Lexer.NAME);
                }
            }
        }
        require(")");
        Local more = scope.takesMore ? scope.add("arg") : null;
        Statement body = block();
        requireEnd("end", "function", line);
        FunctionCode code = scope.function(source, line, parameters.toArray(Local[]::new), more, body);
        scope = scope.parent();
        return new Expression.NewFunction(line, code);
    }
}
