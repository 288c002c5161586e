package io.stave.server.redis;

import io.stave.server.metrics.Requests;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Handler;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Finds commands by their names. */
public final class Verbs {

    /** Far more than there are commands, so that few share a place; a power of two. */
    private static final int PLACES = 512;

    private final Requests requests;
    private final @Nullable Verb[] places = new Verb[PLACES];
    private final List<Verb> all = new ArrayList<>();
    private final Verb unknown;

    public Verbs(Requests requests) {
        this.requests = requests;
        this.unknown = new Verb("UNKNOWN", -1, Group.SERVER, Keys.NONE, (client, words) -> {}, requests);
    }

    public void add(String name, int arity, Group group, Keys keys, Handler handler) {
        Verb verb = new Verb(name, arity, group, keys, handler, requests);
        int place = Words.hash(name) & PLACES - 1;
        while (places[place] != null) {
            place = place + 1 & PLACES - 1;
        }
        places[place] = verb;
        all.add(verb);
    }

    public List<Verb> all() {
        return all;
    }

    public Verb unknown() {
        return unknown;
    }

    /** {@return the command that the first word names; {@link #unknown} if none} */
    Verb find(Words words) {
        return words.count() == 0 ? unknown : find(words, 0);
    }

    /** {@return the command that a word names; {@link #unknown} if none} */
    public Verb find(Words words, int index) {
        int place = words.hash(index) & PLACES - 1;
        for (Verb verb = places[place]; verb != null; verb = places[place]) {
            if (words.is(index, verb.name)) {
                return verb;
            }
            place = place + 1 & PLACES - 1;
        }
        return unknown;
    }

    /** Whether somebody speaks HTTP, for example a browser that a web page has sent here. */
    boolean isHttp(Words words) {
        boolean hasVersion = words.count() == 3 && words.beginning(2, 5).equals("HTTP/");
        return hasVersion || words.is(0, "POST") || words.is(0, "HOST:");
    }

    /** The error for a command that there is not. */
    static ReplyException unknown(Words words) {
        String name = words.beginning(0, 128);
        if (name.matches("(?i)fcall.*")) {
            // Some clients try another command for functions whenever one is called unknown, and never end.
            return new ReplyException("ERR there are no functions on this server, and so no command '" + name + "'");
        }
        int longest = 128;
        StringBuilder beginning = new StringBuilder();
        for (int i = 1; i < words.count() && beginning.length() < longest; i++) {
            beginning.append('\'').append(words.beginning(i, longest - beginning.length()));
            beginning.append("' ");
        }
        return new ReplyException("ERR unknown command '" + name + "', with args beginning with: " + beginning);
    }

    /** The error for a command of two words whose second one is not known. */
    public static ReplyException unknownSubcommand(Words words) {
        String name = words.text(0).toUpperCase(Locale.ROOT);
        return new ReplyException("ERR unknown subcommand '" + words.beginning(1, 128) + "'. Try " + name + " HELP.");
    }
}
