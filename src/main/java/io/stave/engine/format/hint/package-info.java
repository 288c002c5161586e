/**
 * Hint files. Each sealed segment has one, which holds the result of scanning it and a Bloom filter over its keys. Hint
 * files are advisory: if one is missing or corrupt, the segment is scanned instead. The format is described in
 * {@code hints/FORMAT.md}.
 */
@NullMarked
package io.stave.engine.format.hint;

import org.jspecify.annotations.NullMarked;
