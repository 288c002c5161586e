package io.stave.server.http.exchange;

import io.netty.util.NetUtil;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpVersion;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Lets in whoever has a token. Where there are none everybody on this machine may do everything, and that must not
 * include the web pages in somebody's browser: neither those that send requests here, nor those whose own name leads
 * here.
 */
public final class Guard {

    private static final String BEARER = "Bearer ";
    private static final String BASIC = "Basic ";
    private static final String LOCALHOST = "localhost";
    private static final Pattern HOST = Pattern.compile("([\\w.~%!$&'()*+;=-]*|\\[[\\w.:%]+])(:\\d*)?");
    private static final CharSequence FETCH_SITE = HttpHeaders.createOptimized("sec-fetch-site");
    private static final CharSequence FETCH_MODE = HttpHeaders.createOptimized("sec-fetch-mode");

    private final Shared shared;
    private final String listening;

    /** The last host that was written as one is. */
    private String wellFormed = LOCALHOST;

    /** The last host that was found to be here. */
    private String known = LOCALHOST;

    /**
     * Creates it.
     *
     * @param listening the name or address that the server was asked to listen on
     */
    public Guard(Shared shared, String listening) {
        this.shared = shared;
        this.listening = listening;
    }

    /**
     * Lets a request in or refuses it. If tokens have changed when it takes effect, the right is asked for again.
     *
     * @param namespace the one it is about; null for the server as a whole
     */
    public void admit(Exchange exchange, Right needed, @Nullable Namespace namespace) {
        Object state = shared.access().state();
        identify(exchange).check(needed, namespace);
        exchange.permitBy(() -> {
            if (shared.access().state() != state) {
                identify(exchange).check(needed, namespace);
            }
        });
        if (namespace != null) {
            try {
                shared.quotas().admit(namespace);
            } catch (ServiceException e) {
                throw new HttpException(429, "TOO_MANY_REQUESTS", e.getMessage() + "; send fewer")
                        .with("Retry-After", "1");
            }
        }
    }

    /** {@return what the sender of a request may do} */
    public Grant identify(Exchange exchange) {
        try {
            Grant grant = grant(exchange);
            exchange.client().known(true);
            return grant;
        } catch (RuntimeException e) {
            exchange.client().known(false);
            throw e;
        }
    }

    private Grant grant(Exchange exchange) {
        String credentials = exchange.header(HttpHeaders.AUTHORIZATION);
        if (shared.access().isOpen()) {
            refuseForeignHost(exchange);
            refuseWebPages(exchange);
            return shared.access().anonymous();
        }
        if (credentials == null) {
            return shared.access().anonymous();
        }
        if (credentials.regionMatches(true, 0, BEARER, 0, BEARER.length())) {
            return shared.access().of(credentials.substring(BEARER.length()).strip());
        }
        // A browser that knows a password sends it with whatever any page requests.
        refuseWebPages(exchange);
        return shared.access().of(password(credentials));
    }

    private static String password(String credentials) {
        if (credentials.regionMatches(true, 0, BASIC, 0, BASIC.length())) {
            try {
                byte[] decoded = Base64.getDecoder()
                        .decode(credentials.substring(BASIC.length()).strip());
                String pair = new String(decoded, StandardCharsets.UTF_8);
                return pair.substring(pair.indexOf(':') + 1);
            } catch (IllegalArgumentException e) {
                // Likewise no credentials.
            }
        }
        throw HttpException.invalid("'Authorization' is 'Bearer TOKEN', or 'Basic' with the token as password");
    }

    private void refuseForeignHost(Exchange exchange) {
        String host = host(exchange);
        if (host == null || host.equals(known)) {
            return;
        }
        if (!isHere(host, exchange)) {
            throw new HttpException(
                    421,
                    "FOREIGN_HOST",
                    "without a token this server answers only to localhost and to its address, not to '" + host
                            + "', so that no web page reaches it; make a token with 'stave token create NAME'");
        }
        known = host;
    }

    /**
     * Refuses a request without a host, or with several, of which a proxy before this server may have believed another
     * one. Clients of HTTP/1.0 need not name any.
     */
    public void requireHost(Exchange exchange) {
        String host = host(exchange);
        if (host == null ? exchange.request().version() == HttpVersion.HTTP_1_1 : !host.equals(wellFormed)) {
            if (host == null || !HOST.matcher(host).matches()) {
                throw HttpException.invalid(
                        "a request has one 'Host' header, with a name or address, and a port if need be");
            }
            wellFormed = host;
        }
    }

    private static @Nullable String host(Exchange exchange) {
        String named = exchange.target().host();
        String host = named == null ? exchange.header(HttpHeaders.HOST) : named;
        if (host == null && exchange.request().authority() != null) {
            host = exchange.request().authority().toString();
        }
        return host;
    }

    private boolean isHere(String host, Exchange exchange) {
        int end = host.startsWith("[") ? host.indexOf(']') : host.indexOf(':');
        String name = host.substring(host.startsWith("[") ? 1 : 0, end < 0 ? host.length() : end);
        if (name.equalsIgnoreCase(LOCALHOST) || name.equalsIgnoreCase(listening)) {
            return true;
        }
        if (!NetUtil.isValidIpV4Address(name) && !NetUtil.isValidIpV6Address(name)) {
            return false; // or Java would ask the name service, and all others would wait
        }
        try {
            InetAddress address = InetAddress.getByName(name);
            return address.isLoopbackAddress()
                    || address.equals(InetAddress.getByName(
                            exchange.request().localAddress().hostAddress()));
        } catch (UnknownHostException e) {
            return false;
        }
    }

    private static void refuseWebPages(Exchange exchange) {
        String origin = exchange.header(HttpHeaders.ORIGIN);
        if (origin != null
                && !origin.substring(origin.indexOf("://") < 0 ? 0 : origin.indexOf("://") + 3)
                        .equalsIgnoreCase(host(exchange))) {
            throw refusedPage("'" + origin + "'");
        }
        // Images and scripts are requested without an origin.
        String site = exchange.header(FETCH_SITE);
        if (site != null
                && !site.equals("same-origin")
                && !site.equals("none")
                && !"navigate".equals(exchange.header(FETCH_MODE))) {
            throw refusedPage("another site");
        }
    }

    private static HttpException refusedPage(String page) {
        return new HttpException(
                403,
                "FOREIGN_ORIGIN",
                "a web page of " + page + " may not use this server; only with a token as 'Authorization: Bearer'");
    }
}
