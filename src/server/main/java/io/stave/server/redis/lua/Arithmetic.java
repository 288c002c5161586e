package io.stave.server.redis.lua;

/** The binary arithmetic operators and their metamethod names. */
enum Arithmetic {
    ADD("+", "__add"),
    SUBTRACT("-", "__sub"),
    MULTIPLY("*", "__mul"),
    DIVIDE("/", "__div"),
    MODULO("%", "__mod"),
    POWER("^", "__pow");

    private final String symbol;

    @SuppressWarnings("ImmutableEnumChecker") // LuaString is immutable
    final LuaString event;

    Arithmetic(String symbol, String event) {
        this.symbol = symbol;
        this.event = LuaString.of(event);
    }

    static Arithmetic of(String symbol) {
        for (Arithmetic one : values()) {
            if (one.symbol.equals(symbol)) {
                return one;
            }
        }
        throw new IllegalArgumentException(symbol);
    }

    double of(double a, double b) {
        return switch (this) {
            case ADD -> a + b;
            case SUBTRACT -> a - b;
            case MULTIPLY -> a * b;
            case DIVIDE -> a / b;
            case MODULO -> a - Math.floor(a / b) * b;
            case POWER -> Math.pow(a, b);
        };
    }
}
