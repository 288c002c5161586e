package io.stave.server.cluster;

import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.wire.RepeatedWarnings;
import java.lang.System.Logger;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.ILoggerFactory;
import org.slf4j.IMarkerFactory;
import org.slf4j.Marker;
import org.slf4j.event.Level;
import org.slf4j.helpers.BasicMarkerFactory;
import org.slf4j.helpers.LegacyAbstractLogger;
import org.slf4j.helpers.MessageFormatter;
import org.slf4j.helpers.NOPMDCAdapter;
import org.slf4j.spi.MDCAdapter;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * Forwards libraries' SLF4J warnings and errors to the server log; from JRaft, only errors. JRaft's messages about
 * unreachable nodes, which repeat every second, are dropped, since {@link PeerMonitor} logs that once. SLF4J finds this
 * class through {@code META-INF/services}.
 */
public final class LibraryLog implements SLF4JServiceProvider {

    private static final String JRAFT_PREFIX = "com.alipay.";

    /** What JRaft logs when a node is down or has lost leadership. */
    private static final Pattern EXPECTED =
            Pattern.compile("Fail to (connect|check|start|add|init sending|run ConfigurationChangeDone).*");

    private final Map<String, org.slf4j.Logger> loggers = new ConcurrentHashMap<>();
    private final IMarkerFactory markers = new BasicMarkerFactory();
    private final MDCAdapter context = new NOPMDCAdapter();

    /** Called by SLF4J. */
    public LibraryLog() {}

    @Override
    public ILoggerFactory getLoggerFactory() {
        return name -> loggers.computeIfAbsent(name, Bridge::new);
    }

    @Override
    public IMarkerFactory getMarkerFactory() {
        return markers;
    }

    @Override
    public MDCAdapter getMDCAdapter() {
        return context;
    }

    @Override
    public String getRequestedApiVersion() {
        return "2.0.99";
    }

    @Override
    public void initialize() {
        // Nothing to initialize.
    }

    private static final class Bridge extends LegacyAbstractLogger {

        private static final long serialVersionUID = 1;

        private final transient Logger log;
        private final transient RepeatedWarnings repeated = new RepeatedWarnings(System::nanoTime);
        private final boolean isJRaft;

        Bridge(String name) {
            this.name = name;
            this.log = System.getLogger(name);
            this.isJRaft = name.startsWith(JRAFT_PREFIX);
        }

        @Override
        public boolean isTraceEnabled() {
            return false;
        }

        @Override
        public boolean isDebugEnabled() {
            return false;
        }

        @Override
        public boolean isInfoEnabled() {
            return false;
        }

        @Override
        public boolean isWarnEnabled() {
            return !isJRaft;
        }

        @Override
        public boolean isErrorEnabled() {
            return true;
        }

        @Override
        protected @Nullable String getFullyQualifiedCallerName() {
            return null;
        }

        @Override
        protected void handleNormalizedLoggingCall(
                Level level,
                @Nullable Marker marker,
                String message,
                Object @Nullable [] arguments,
                @Nullable Throwable failure) {
            if (isJRaft && EXPECTED.matcher(message).matches()) {
                return;
            }
            String formatted = MessageFormatter.basicArrayFormat(message, arguments);
            String text = repeated.filter(formatted, formatted);
            if (text != null) {
                log.log(level == Level.ERROR ? Logger.Level.ERROR : Logger.Level.WARNING, text, failure);
            }
        }
    }
}
