package io.stave.server.http.exchange;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RequestTargetTest {

    @Test
    void duplicateQueryParameterIsRejected() {
        for (String query : new String[] {"ttl=5&ttl=6000", "ttl=5&namespace=a&ttl=5", "ttl&ttl="}) {
            RequestTarget target = RequestTarget.of("/kv/a?" + query);
            HttpException error = assertThrows(HttpException.class, () -> target.allow("ttl", "namespace"), query);
            assertEquals("the parameter 'ttl' is given more than once", error.getMessage());
        }
        RequestTarget.of("/kv/a?ttl=5&&namespace=ttl&").allow("ttl", "namespace");
    }

    @Test
    void manyUnknownQueryParametersGiveAShortError() {
        String many = IntStream.range(0, 35_000).mapToObj(Integer::toString).collect(Collectors.joining("=&"));
        RequestTarget target = RequestTarget.of("/kv/a?ttl=3s&" + many);
        assertEquals("3s", target.text("ttl"));
        HttpException error = assertThrows(HttpException.class, () -> target.allow("ttl"));
        assertTrue(error.getMessage().length() < 200, error.getMessage());
        RequestTarget last = RequestTarget.of("/?" + "a&".repeat(30) + many);
        assertTrue(assertThrows(HttpException.class, () -> last.allow("a"))
                        .getMessage()
                        .length()
                < 200);
    }
}
