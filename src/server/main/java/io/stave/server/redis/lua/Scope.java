package io.stave.server.redis.lua;

import io.stave.server.redis.lua.FunctionPrototype.UpvalueRef;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The parser's symbol table for one function: its locals and upvalues. */
final class Scope {

    private final @Nullable Scope parent;
    private final List<Local> locals = new ArrayList<>();
    private final List<UpvalueRef> outer = new ArrayList<>();
    private final List<String> outerNames = new ArrayList<>();
    private int maxLocals;

    /** Whether the function is variadic, and whether it uses {@code ...}. */
    boolean isVararg;

    boolean usesVarargs;

    /** The current loop nesting depth. */
    int loops;

    Scope(@Nullable Scope parent, boolean takesMore) {
        this.parent = parent;
        this.isVararg = takesMore;
    }

    Scope parent() {
        return Objects.requireNonNull(parent);
    }

    Local add(String name) {
        Local local = new Local(name, locals.size());
        locals.add(local);
        maxLocals = Math.max(maxLocals, locals.size());
        return local;
    }

    int mark() {
        return locals.size();
    }

    /** Removes the variables declared since the mark. */
    void leave(int mark) {
        locals.subList(mark, locals.size()).clear();
    }

    @Nullable
    Local find(String name) {
        for (int i = locals.size() - 1; i >= 0; i--) {
            if (locals.get(i).name.equals(name)) {
                return locals.get(i);
            }
        }
        return null;
    }

    /** Resolves a name as an upvalue. Returns its index, or -1 if no enclosing function declares it. */
    int outer(String name) {
        int known = outerNames.indexOf(name);
        if (known >= 0 || parent == null) {
            return known;
        }
        Local local = parent.find(name);
        if (local != null) {
            local.markCaptured();
        }
        int index = local == null ? parent.outer(name) : 0;
        if (index < 0) {
            return -1;
        }
        outer.add(new UpvalueRef(local, index));
        outerNames.add(name);
        return outer.size() - 1;
    }

    FunctionPrototype function(
            String source, int line, Local[] parameters, @Nullable Local argumentTable, Statement body) {
        return new FunctionPrototype(
                source,
                line,
                parameters,
                isVararg,
                argumentTable,
                usesVarargs,
                maxLocals,
                outer.toArray(UpvalueRef[]::new),
                body);
    }
}
