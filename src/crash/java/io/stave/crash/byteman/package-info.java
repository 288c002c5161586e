/**
 * The Byteman suite: kills, I/O failures and delays injected at named points of the library. See
 * {@code src/crash/README.md}.
 */
@org.jspecify.annotations.NullMarked
package io.stave.crash.byteman;
