package io.stave.cli.common;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses command-line durations such as {@code 500ms}, {@code 90s}, {@code 15m}, {@code 12h} and {@code 7d}. */
public final class Durations {

    private static final Pattern SYNTAX = Pattern.compile("(\\d{1,9})(ms|s|m|h|d)");

    private Durations() {}

    /**
     * Parses a duration.
     *
     * @throws IllegalArgumentException if it is malformed or zero
     */
    public static Duration parse(String text) {
        Duration duration = withUnit(text);
        if (duration.isZero()) {
            throw new IllegalArgumentException("duration must be positive: " + text);
        }
        return duration;
    }

    /**
     * Parses a duration that may be zero, or a plain number of the given unit.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    public static Duration parse(String text, ChronoUnit unit) {
        try {
            return Duration.of(Long.parseLong(text), unit);
        } catch (NumberFormatException e) {
            return withUnit(text);
        }
    }

    private static Duration withUnit(String text) {
        Matcher matcher = SYNTAX.matcher(text);
        if (!matcher.matches()) {
            throw new IllegalArgumentException("not a duration like 500ms, 90s, 15m, 12h or 7d: " + text);
        }
        long count = Long.parseLong(matcher.group(1));
        return switch (matcher.group(2)) {
            case "ms" -> Duration.ofMillis(count);
            case "s" -> Duration.ofSeconds(count);
            case "m" -> Duration.ofMinutes(count);
            case "h" -> Duration.ofHours(count);
            default -> Duration.ofDays(count);
        };
    }
}
