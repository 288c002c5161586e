package io.stave.server.service;

/**
 * A pub/sub message. It is not stored, so only current subscribers receive it.
 *
 * @param namespace the publisher's namespace
 * @param onlyThere whether only subscribers in that namespace receive it, because the publisher is limited to it
 * @param sharded whether this is a shard channel; those have a separate set of names
 * @param text the payload; neither it nor the channel name may be modified
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record PubSubMessage(Namespace namespace, boolean onlyThere, boolean sharded, byte[] channel, byte[] text) {}
