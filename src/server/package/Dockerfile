# After src/server/package/build:
#   docker build -t stave:VERSION -f src/server/package/Dockerfile target

FROM debian:13-slim AS runtime
RUN apt-get update && apt-get install -y --no-install-recommends openjdk-25-jdk-headless
RUN jlink --no-header-files --no-man-pages --output /runtime --add-modules \
    java.logging,java.management,java.naming,java.sql,jdk.jfr,jdk.management,jdk.net,jdk.unsupported

FROM debian:13-slim
COPY --from=runtime /runtime /opt/java
ADD stave-*.tar.gz /opt
RUN ln -s /opt/stave-*/stave /usr/local/bin/stave \
    && useradd --system --uid 999 --home-dir /var/lib/stave stave \
    && install -d -m 700 -o stave -g stave /var/lib/stave /var/lib/stave.marker
USER stave
WORKDIR /var/lib/stave
VOLUME /var/lib/stave
ENV JAVA_HOME=/opt/java STAVE_DATA=/var/lib/stave STAVE_HOST=0.0.0.0
EXPOSE 7379 6379
# With TLS the server does not respond to this, and closes the connection.
HEALTHCHECK --start-period=1m CMD bash -c 'exec 3<>/dev/tcp/127.0.0.1/${STAVE_HTTP_PORT:-7379} \
    && printf "GET /readyz?exclude=disk HTTP/1.0\r\n\r\n" >&3 && { read -r line <&3; [[ -z $line || $line == *" 200 "* ]]; }'
ENTRYPOINT ["stave"]
CMD ["serve"]
