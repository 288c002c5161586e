package io.stave.compare;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Generates gRPC load with h2load, nghttp2's benchmark client. It is written in C++ and leaves the servers more of the
 * CPUs than a Java client does, but it can only repeat one message per process.
 */
final class H2load {
    /** The message prefix: a compression flag and the length. */
    private static final int HEAD_BYTES = 5;

    /** Responses vary by a few bytes, because they contain variable-length integers. */
    private static final double MIN_RESPONSE_SHARE = 0.9;

    private static final Pattern SUMMARY = Pattern.compile("(?s)(\\d+) succeeded.*\\((\\d+)\\) data");

    /**
     * A unary call to one server.
     *
     * @param responseBytes the length of a successful response
     */
    record Call(int port, String method, ByteString message, int responseBytes) {}

    private H2load() {}

    /** Spreads closed-loop clients over the calls, with one connection each, and returns responses per second. */
    static double run(Servers programs, List<Call> calls, int clients, int seconds)
            throws IOException, InterruptedException {
        List<Process> processes = new ArrayList<>();
        for (int i = 0; i < calls.size(); i++) {
            Call call = calls.get(i);
            Path body = programs.scratch().resolve("request-" + i);
            ByteBuffer framed = ByteBuffer.allocate(HEAD_BYTES + call.message.size());
            call.message.copyTo(framed.put((byte) 0).putInt(call.message.size()));
            Files.write(body, framed.array());
            processes.add(new ProcessBuilder(
                            "h2load",
                            "--duration=" + seconds,
                            "--max-concurrent-streams=" + (clients + i) / calls.size(),
                            "--data=" + body,
                            "--header=content-type: application/grpc",
                            "--header=te: trailers",
                            "http://127.0.0.1:" + call.port + call.method)
                    .redirectErrorStream(true)
                    .start());
        }
        long responses = 0;
        for (int i = 0; i < calls.size(); i++) {
            responses += responses(processes.get(i), calls.get(i));
        }
        return (double) responses / seconds;
    }

    /** h2load counts a gRPC error as a success. An error has no message, so the volume of data reveals it. */
    private static long responses(Process process, Call call) throws IOException, InterruptedException {
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        Matcher summary = SUMMARY.matcher(output);
        if (process.waitFor() == 0 && summary.find()) {
            long count = Long.parseLong(summary.group(1));
            long bytes = Long.parseLong(summary.group(2));
            if (count > 0 && bytes >= MIN_RESPONSE_SHARE * count * (HEAD_BYTES + call.responseBytes)) {
                return count;
            }
        }
        throw new IllegalStateException("requests failed: " + call.method + System.lineSeparator() + output);
    }
}
