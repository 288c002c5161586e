package io.stave.server.replica.feed;

import java.util.List;

/**
 * A page of changes after a position.
 *
 * @param reached the position up to which the requested keys have no other changes
 * @param more whether more changes are already available
 */
public record ChangePage(List<KeyChange> changes, FeedPosition reached, boolean more) {}
