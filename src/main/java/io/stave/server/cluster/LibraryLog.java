package io.stave.server.cluster;

import io.stave.server.cluster.members.Members;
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
 * Brings to the log of the server what libraries say through SLF4J, as far as it is of use there: warnings and errors,
 * and of the Raft engine errors alone. That a node cannot be reached it repeats each second; {@link Members} says it
 * once. SLF4J finds this class by its name in {@code META-INF/services}.
 */
public final class LibraryLog implements SLF4JServiceProvider {

    private static final String ENGINE = "com.alipay.";

    /** What it says when a node is down, or leads no more. */
    private static final Pattern EXPECTED =
            Pattern.compile("Fail to (connect|check|start|add|init sending|run ConfigurationChangeDone).*");

    private final Map<String, org.slf4j.Logger> loggers = new ConcurrentHashMap<>();
    private final IMarkerFactory markers = new BasicMarkerFactory();
    private final MDCAdapter context = new NOPMDCAdapter();

    /** For SLF4J. */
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
        // Nothing to prepare.
    }

    private static final class Bridge extends LegacyAbstractLogger {

        private static final long serialVersionUID = 1;

        private final transient Logger log;
        private final transient RepeatedWarnings repeated = new RepeatedWarnings(System::nanoTime);
        private final boolean isEngine;

        Bridge(String name) {
            this.name = name;
            this.log = System.getLogger(name);
            this.isEngine = name.startsWith(ENGINE);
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
            return !isEngine;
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
            if (isEngine && EXPECTED.matcher(message).matches()) {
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
