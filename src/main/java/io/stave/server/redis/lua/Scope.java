package io.stave.server.redis.lua;

import io.stave.server.redis.lua.FunctionCode.Outer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Which names a function knows while it is being read. */
final class Scope {

    private final @Nullable Scope parent;
    private final List<Local> locals = new ArrayList<>();
    private final List<Outer> outer = new ArrayList<>();
    private final List<String> outerNames = new ArrayList<>();
    private int most;

    /** Whether it takes more arguments than it has names for, and whether it uses them. */
    boolean takesMore;

    boolean usesMore;

    /** How many loops are around what is being read. */
    int loops;

    Scope(@Nullable Scope parent, boolean takesMore) {
        this.parent = parent;
        this.takesMore = takesMore;
    }

    Scope parent() {
        return Objects.requireNonNull(parent);
    }

    Local add(String name) {
        Local local = new Local(name, locals.size());
        locals.add(local);
        most = Math.max(most, locals.size());
        return local;
    }

    int mark() {
        return locals.size();
    }

    /** Forgets the variables that were added since. */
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

    /** Which variable of the functions around this one has a name; -1 if none. */
    int outer(String name) {
        int known = outerNames.indexOf(name);
        if (known >= 0 || parent == null) {
            return known;
        }
        Local local = parent.find(name);
        if (local != null) {
            local.share();
        }
        int index = local == null ? parent.outer(name) : 0;
        if (index < 0) {
            return -1;
        }
        outer.add(new Outer(local, index));
        outerNames.add(name);
        return outer.size() - 1;
    }

    FunctionCode function(String source, int line, Local[] parameters, @Nullable Local argumentTable, Statement body) {
        return new FunctionCode(
                source, line, parameters, takesMore, argumentTable, usesMore, most, outer.toArray(Outer[]::new), body);
    }
}
