/** The on-disk formats: segments, hint files, blobs and the manifest, each with its readers and writers. */
@NullMarked
package io.stave.engine.format;

import org.jspecify.annotations.NullMarked;
