/**
 * Runs a child JVM under Byteman rules and reports the outcome. Shared by {@code CrashTest} and Stave's own suite; not
 * part of the public API.
 */
@org.jspecify.annotations.NullMarked
package io.stave.crashtest.runner;
