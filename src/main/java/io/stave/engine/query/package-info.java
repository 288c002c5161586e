/**
 * The ways of reading that are built on the Bitcask core: snapshots, range scans, the range index and the sizes of key
 * spaces. The core knows none of them. {@link io.stave.engine.query.Queries} creates them, and is their one
 * {@link io.stave.engine.write.PublicationListener}.
 */
@NullMarked
package io.stave.engine.query;

import org.jspecify.annotations.NullMarked;
