/**
 * Blob files, each holding one large value in checksummed chunks: their format, writer and reader, and the journal of a
 * resumable upload.
 */
@NullMarked
package io.stave.engine.format.blob;

import org.jspecify.annotations.NullMarked;
