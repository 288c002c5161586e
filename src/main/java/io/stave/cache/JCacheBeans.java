package io.stave.cache;

import java.lang.management.ManagementFactory;
import java.net.URI;
import javax.cache.CacheException;
import javax.cache.configuration.CompleteConfiguration;
import javax.cache.management.CacheMXBean;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;

/** Registers a cache's configuration and statistics MXBeans under the names that JSR 107 specifies. */
final class JCacheBeans {
    private final String names;
    private final CacheMXBean configuration;
    private final JCacheStatistics statistics;

    JCacheBeans(URI manager, String cache, CompleteConfiguration<?, ?> configuration, JCacheStatistics statistics) {
        this.names = ",CacheManager=" + sanitize(manager.toString()) + ",Cache=" + sanitize(cache);
        this.configuration = new ShownConfiguration(configuration);
        this.statistics = statistics;
    }

    private static String sanitize(String name) {
        return name.replaceAll("[,:=\n]", ".");
    }

    void setConfigurationEnabled(boolean shown) {
        setRegistered("CacheConfiguration", configuration, shown);
    }

    void setStatisticsEnabled(boolean shown) {
        setRegistered("CacheStatistics", statistics, shown);
    }

    private void setRegistered(String type, Object bean, boolean shown) {
        MBeanServer server = ManagementFactory.getPlatformMBeanServer();
        try {
            ObjectName name = new ObjectName("javax.cache:type=" + type + names);
            if (shown && !server.isRegistered(name)) {
                Object unused = server.registerMBean(bean, name);
            } else if (!shown && server.isRegistered(name)) {
                server.unregisterMBean(name);
            }
        } catch (JMException e) {
            throw new CacheException("cannot update the cache's JMX registration: " + e, e);
        }
    }

    private record ShownConfiguration(CompleteConfiguration<?, ?> configuration) implements CacheMXBean {
        @Override
        public String getKeyType() {
            return configuration.getKeyType().getName();
        }

        @Override
        public String getValueType() {
            return configuration.getValueType().getName();
        }

        @Override
        public boolean isReadThrough() {
            return configuration.isReadThrough();
        }

        @Override
        public boolean isWriteThrough() {
            return configuration.isWriteThrough();
        }

        @Override
        public boolean isStoreByValue() {
            return configuration.isStoreByValue();
        }

        @Override
        public boolean isStatisticsEnabled() {
            return configuration.isStatisticsEnabled();
        }

        @Override
        public boolean isManagementEnabled() {
            return configuration.isManagementEnabled();
        }
    }
}
