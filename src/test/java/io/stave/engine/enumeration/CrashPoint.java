package io.stave.engine.enumeration;

import io.stave.engine.io.CrashState;

/**
 * A crash just before a disk operation.
 *
 * @param point the number of completed operations
 * @param state what survives the crash
 */
record CrashPoint(int point, CrashState state) {}
