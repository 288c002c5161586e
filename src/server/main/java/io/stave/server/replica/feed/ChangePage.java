package io.stave.server.replica.feed;

import java.util.List;

/**
 * One page of the change feed.
 *
 * @param reached the position up to which the requested keys have no other changes
 * @param more whether more changes are already available
 */
public record ChangePage(List<KeyChange> changes, FeedPosition reached, boolean more) {}
