/**
 * Blobs, which are large values stored in separate files: streaming writers and resumable uploads. Start with
 * {@code Blobs}.
 */
@NullMarked
package io.stave.engine.blob;

import org.jspecify.annotations.NullMarked;
