package io.stave.compare.application;

import io.stave.compare.work.Results;

/** The results of a round, in the order of the table's rows. Each is reported under its name. */
public enum ApplicationMetric {
    COUNTERS_64("Increment a random counter, durable, 64 threads", Kind.RATE),
    COUNTER_64("Increment one counter, durable, 64 threads", Kind.RATE),
    COUNTER_1("Increment one counter, durable, 1 thread", Kind.RATE),
    QUEUE_64("Add and take a job, durable, 64 threads", Kind.RATE),
    QUEUE_1("Add and take a job, durable, 1 thread", Kind.RATE),
    HANDLES_64("Increment a random counter with begin and commit, durable, 64 threads", Kind.RATE),
    LOAD("Load the orders and their index, and close", Kind.SECONDS),
    DISK("Size on disk after the load", Kind.BYTES),
    OPEN("Open and read the first page, in a warm JVM", Kind.SECONDS),
    FIRST_COUNT("Count the orders, first time", Kind.SECONDS),
    REPEATED_COUNT("Count the orders again", Kind.SECONDS),
    UPDATE("Update an order and its index entry", Kind.RATE),
    FIRST_PAGES("Read a page, mean of the first three per customer", Kind.SECONDS),
    PAGE("Read a page: a customer's newest ten orders", Kind.RATE),
    MIXED("Update an order, then read a page", Kind.RATE),
    PAGE_WITH_WRITERS("Read a page during durable writes by 4 threads", Kind.RATE),
    WRITES_WITH_PAGES("Durable writes by those 4 threads", Kind.RATE),
    HANDLE_UPDATE("Update an order and its index entry with begin and commit", Kind.RATE),
    DELETE("Delete all orders and their index, durable", Kind.SECONDS);

    /** What a result measures. */
    public enum Kind {
        RATE,
        SECONDS,
        BYTES
    }

    private final String title;
    private final Kind kind;

    ApplicationMetric(String title, Kind kind) {
        this.title = title;
        this.kind = kind;
    }

    public String title() {
        return title;
    }

    public Kind kind() {
        return kind;
    }

    /** {@return the name of the {@link Results#COMPILING_SHARE} that accompanies a rate} */
    public String compilingShare() {
        return Results.compilingShareOf(name());
    }

    /** {@return the name of the {@link Results#WARM_UP_SECONDS} that accompany a rate} */
    public String warmUp() {
        return name() + "." + Results.WARM_UP_SECONDS;
    }
}
