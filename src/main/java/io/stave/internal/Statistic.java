package io.stave.internal;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Declares a number in {@code Stats}. Its meter, and its value for several stores, follow from this. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD) // on a record's component, it applies to the accessor
public @interface Statistic {

    String BYTES = "bytes";
    String OPERATIONS = "operations";

    /** A registry reports this in its own unit of time. */
    String NANOS = "nanoseconds";

    /** How the values of several stores are combined. */
    enum Kind {
        /** A total since the open. They are added up, also those of closed stores. */
        COUNTER,
        /** A gauge that is added up. */
        SUM,
        /** A gauge of which the highest counts. */
        MAX
    }

    Kind kind();

    /** The name of its meter after "stave.", or empty for none. */
    String meter();

    String unit() default "";

    /** The meter's description. */
    String help() default "";

    /** Pairs of a name and a value. */
    String[] tags() default {};
}
