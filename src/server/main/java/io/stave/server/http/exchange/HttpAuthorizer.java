package io.stave.server.http.exchange;

import io.netty.util.NetUtil;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpVersion;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates and authorizes HTTP requests by token. A server without tokens gives full access to local clients, so
 * it must keep out web pages in a local browser: it rejects both cross-site requests and DNS rebinding.
 */
public final class HttpAuthorizer {

    private static final String BEARER = "Bearer ";
    private static final String BASIC = "Basic ";
    private static final String LOCALHOST = "localhost";
    private static final Pattern HOST = Pattern.compile("([\\w.~%!$&'()*+;=-]*|\\[[\\w.:%]+])(:\\d*)?");
    private static final CharSequence FETCH_SITE = HttpHeaders.createOptimized("sec-fetch-site");
    private static final CharSequence FETCH_MODE = HttpHeaders.createOptimized("sec-fetch-mode");

    private final ServerContext shared;
    private final String listening;

    /** The last host that passed the syntax check. */
    private String wellFormed = LOCALHOST;

    /** The last host found to be local. */
    private String known = LOCALHOST;

    /**
     * Creates the authorizer.
     *
     * @param listening the configured listen name or address
     */
    public HttpAuthorizer(ServerContext shared, String listening) {
        this.shared = shared;
        this.listening = listening;
    }

    /**
     * Authorizes a request or throws. The check is repeated if the tokens change before the request takes effect.
     *
     * @param namespace the request's namespace, or null for the whole server
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public void admit(Exchange exchange, Right needed, @Nullable Namespace namespace) {
        Object state = shared.access().state();
        identify(exchange).check(needed, namespace);
        exchange.setPermissionCheck(() -> {
            if (shared.access().state() != state) {
                identify(exchange).check(needed, namespace);
            }
        });
        if (namespace != null) {
            try {
                shared.quotas().admit(namespace);
            } catch (ServiceException e) {
                throw new HttpException(429, "TOO_MANY_REQUESTS", e.getMessage() + "; reduce the request rate")
                        .with("Retry-After", "1");
            }
        }
    }

    /** {@return the client's permissions} */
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
            rejectForeignHost(exchange);
            rejectCrossSiteRequests(exchange);
            return shared.access().anonymous();
        }
        if (credentials == null) {
            return shared.access().anonymous();
        }
        if (credentials.regionMatches(true, 0, BEARER, 0, BEARER.length())) {
            return shared.access().of(credentials.substring(BEARER.length()).strip());
        }
        // Browsers attach cached Basic credentials to requests from any page.
        rejectCrossSiteRequests(exchange);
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
                // Rejected below.
            }
        }
        throw HttpException.invalid("'Authorization' must be 'Bearer TOKEN', or 'Basic' with the token as password");
    }

    private void rejectForeignHost(Exchange exchange) {
        String host = host(exchange);
        if (host == null || host.equals(known)) {
            return;
        }
        if (!isLocalHost(host, exchange)) {
            throw new HttpException(
                    421,
                    "FOREIGN_HOST",
                    "without tokens this server accepts only localhost and its own address, not '" + host
                            + "', to keep web pages out; create a token with 'stave token create NAME'");
        }
        known = host;
    }

    /**
     * Rejects a request with no host or with several, since a proxy may have honored a different one. HTTP/1.0 clients
     * may omit the host.
     */
    public void requireHost(Exchange exchange) {
        String host = host(exchange);
        if (host == null ? exchange.request().version() == HttpVersion.HTTP_1_1 : !host.equals(wellFormed)) {
            if (host == null || !HOST.matcher(host).matches()) {
                throw HttpException.invalid(
                        "expected exactly one 'Host' header, with a name or address and an optional port");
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

    private boolean isLocalHost(String host, Exchange exchange) {
        int end = host.startsWith("[") ? host.indexOf(']') : host.indexOf(':');
        String name = host.substring(host.startsWith("[") ? 1 : 0, end < 0 ? host.length() : end);
        if (name.equalsIgnoreCase(LOCALHOST) || name.equalsIgnoreCase(listening)) {
            return true;
        }
        if (!NetUtil.isValidIpV4Address(name) && !NetUtil.isValidIpV6Address(name)) {
            return false; // a DNS lookup would block the event loop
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

    private static void rejectCrossSiteRequests(Exchange exchange) {
        String origin = exchange.header(HttpHeaders.ORIGIN);
        if (origin != null
                && !origin.substring(origin.indexOf("://") < 0 ? 0 : origin.indexOf("://") + 3)
                        .equalsIgnoreCase(host(exchange))) {
            throw crossSiteError("'" + origin + "'");
        }
        // Requests for images and scripts carry no Origin header.
        String site = exchange.header(FETCH_SITE);
        if (site != null
                && !site.equals("same-origin")
                && !site.equals("none")
                && !"navigate".equals(exchange.header(FETCH_MODE))) {
            throw crossSiteError("another site");
        }
    }

    private static HttpException crossSiteError(String page) {
        return new HttpException(
                403,
                "FOREIGN_ORIGIN",
                "a web page from " + page
                        + " may not use this server unless it sends a token as 'Authorization: Bearer'");
    }
}
