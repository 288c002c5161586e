/**
 * Crash tests for applications: see {@link io.stave.crashtest.CrashTest}. Published with the classifier
 * {@code crashtest}.
 *
 * @since 0.5
 */
@org.jspecify.annotations.NullMarked
package io.stave.crashtest;
