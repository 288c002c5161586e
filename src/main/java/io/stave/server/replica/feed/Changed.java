package io.stave.server.replica.feed;

import java.util.List;

/**
 * Changes behind a position.
 *
 * @param reached up to where there are no others of the keys that were asked for
 * @param more whether there are others behind that already
 */
public record Changed(List<KeyChange> changes, Position reached, boolean more) {}
