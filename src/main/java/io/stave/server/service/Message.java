package io.stave.server.service;

/**
 * A message to those who listen to a channel. Nothing keeps it: who does not listen when it is sent never hears it.
 *
 * @param namespace that its sender uses
 * @param onlyThere whether it is for those alone who use that namespace too: the sender may write in no other
 * @param sharded whether the channel is one of those that lie in a shard, which have names of their own
 * @param text what is said; not to be changed, as the name of the channel is not
 */
public record Message(Namespace namespace, boolean onlyThere, boolean sharded, byte[] channel, byte[] text) {}
