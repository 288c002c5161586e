/** Compression of single values with a shared dictionary. The only package that uses the optional zstd-jni. */
@NullMarked
package io.stave.engine.format.compression;

import org.jspecify.annotations.NullMarked;
