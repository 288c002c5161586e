package io.stave.compare.application;

/** An order. A higher id is newer, and {@code details} stands for the fields that are not indexed. */
record Order(long id, long customer, byte[] details) {}
