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
 * Has the client of S3 ask again where an answer is cut short, or is a page of some proxy instead of a list. The client
 * itself takes the end of a connection for the end of the answer, and any page for a list of nothing. Good files would
 * then count as damaged, and those that backups need as not needed.
 */
final class WholeAnswers implements ExecutionInterceptor {

    @Override
    public Optional<InputStream> modifyHttpResponseContent(
            Context.ModifyHttpResponse answer, ExecutionAttributes attributes) {
        if (answer.httpRequest().method() == SdkHttpMethod.HEAD) {
            return answer.responseBody(); // it tells the length of what it leaves out
        }
        return answer.responseBody().map(body -> {
            InputStream whole = answer.httpResponse()
                    .firstMatchingHeader("Content-Length")
                    .<InputStream>map(length -> new Whole(body, Long.parseLong(length.strip())))
                    .orElse(body);
            boolean successful = answer.httpResponse().isSuccessful();
            return successful && answer.request() instanceof GetObjectRequest
                    ? whole // a file, which may be long: whoever reads it goes on where it breaks off
                    : read(whole, successful && answer.request() instanceof ListObjectsV2Request);
        });
    }

    private static InputStream read(InputStream in, boolean isList) {
        try (in) {
            byte[] text = in.readAllBytes();
            if (isList && !new String(text, StandardCharsets.ISO_8859_1).contains("ListBucketResult")) {
                throw new IOException("what answers there is no server for S3, or a proxy in front of it");
            }
            return new ByteArrayInputStream(text);
        } catch (IOException e) {
            throw RetryableException.create(String.valueOf(e.getMessage()), e);
        }
    }

    /** Fails if it ends before all bytes have come that were promised. */
    private static final class Whole extends FilterInputStream {

        private long left;

        Whole(InputStream in, long length) {
            super(in);
            left = length;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] to, int offset, int most) throws IOException {
            int count = in.read(to, offset, most);
            if (count < 0 && left > 0) {
                throw new EOFException("the connection was closed in the middle of an answer");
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
