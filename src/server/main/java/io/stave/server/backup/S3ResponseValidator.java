package io.stave.server.backup;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import software.amazon.awssdk.core.exception.RetryableException;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;

/**
 * Makes the S3 client retry when a response is truncated, or is a proxy's page instead of a listing. The SDK treats a
 * closed connection as the end of the body, and any page as an empty listing. Intact files would then be marked
 * corrupt, and needed files would look unreferenced.
 */
final class S3ResponseValidator implements ExecutionInterceptor {

    @Override
    public Optional<InputStream> modifyHttpResponseContent(
            Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
        if (context.httpRequest().method() == SdkHttpMethod.HEAD) {
            return context.responseBody(); // its Content-Length describes the omitted body
        }
        return context.responseBody().map(body -> {
            InputStream whole = context.httpResponse()
                    .firstMatchingHeader("Content-Length")
                    .<InputStream>map(length -> new LengthCheckedStream(body, Long.parseLong(length.strip())))
                    .orElse(body);
            boolean successful = context.httpResponse().isSuccessful();
            return successful && context.request() instanceof GetObjectRequest
                    ? whole // a file, possibly large: the reader resumes if it is truncated
                    : read(whole, successful && context.request() instanceof ListObjectsV2Request);
        });
    }

    private static InputStream read(InputStream in, boolean isList) {
        try (in) {
            byte[] text = in.readAllBytes();
            if (isList && !new String(text, StandardCharsets.ISO_8859_1).contains("ListBucketResult")) {
                throw new IOException(
                        "the response is not an S3 listing: the endpoint is not an S3 server, or a proxy intercepted the request");
            }
            return new ByteArrayInputStream(text);
        } catch (IOException e) {
            throw RetryableException.create(String.valueOf(e.getMessage()), e);
        }
    }

    /** Fails if the stream ends before its Content-Length. */
    private static final class LengthCheckedStream extends FilterInputStream {

        private long left;

        LengthCheckedStream(InputStream in, long length) {
            super(in);
            left = length;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] to, int offset, int max) throws IOException {
            int count = in.read(to, offset, max);
            if (count < 0 && left > 0) {
                throw new EOFException("the connection was closed in the middle of a response");
            }
            left -= Math.max(0, count);
            return count;
        }

        @Override
        public long skip(long count) throws IOException {
            long skipped = in.skip(count);
            left -= skipped;
            return skipped;
        }

        @Override
        public boolean markSupported() {
            return false;
        }
    }
}
