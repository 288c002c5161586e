<?xml version="1.0" encoding="UTF-8"?>
<!-- "mvn -f src verify -Donly=test/jcache" runs the JCache (JSR 107) TCK against the library. The TCK starts servers on loopback. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.stave</groupId>
    <artifactId>stave-parent</artifactId>
    <version>0.10.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>stave-jcache-tck</artifactId>

  <name>Stave JCache TCK</name>

  <properties>
    <jcache.version>1.1.1</jcache.version>
    <maven.install.skip>true</maven.install.skip>
    <!-- The TCK uses JUnit 4, which has no tags. -->
    <groups/>
    <excludedGroups/>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.stave</groupId>
      <artifactId>stave</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>javax.cache</groupId>
      <artifactId>cache-api</artifactId>
      <version>${jcache.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>javax.cache</groupId>
      <artifactId>cache-tests</artifactId>
      <version>${jcache.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>javax.cache</groupId>
      <artifactId>cache-tests</artifactId>
      <version>${jcache.version}</version>
      <classifier>tests</classifier>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>junit</groupId>
      <artifactId>junit</artifactId>
      <version>4.13.2</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.hamcrest</groupId>
      <artifactId>hamcrest</artifactId>
      <version>3.0</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>../../../target/jcache</directory>
    <testResources>
      <testResource>
        <directory>.</directory>
        <includes>
          <include>ExcludeList</include>
        </includes>
      </testResource>
    </testResources>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <skipIfEmpty>true</skipIfEmpty>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <workingDirectory>${project.build.directory}</workingDirectory>
          <dependenciesToScan>
            <dependency>javax.cache:cache-tests</dependency>
          </dependenciesToScan>
          <includes>
            <include>org/jsr107/tck/**/*Test.java</include>
          </includes>
          <excludes>
            <!-- The annotations are implemented by injection frameworks, not by providers. -->
            <exclude>org/jsr107/tck/annotation/**</exclude>
          </excludes>
          <systemPropertyVariables>
            <javax.cache.spi.CachingProvider>io.stave.cache.JCacheProvider</javax.cache.spi.CachingProvider>
            <stave.cache.classes>domain.*</stave.cache.classes>
            <org.jsr107.tck.support.server.address>127.0.0.1</org.jsr107.tck.support.server.address>
            <java.net.preferIPv4Stack>true</java.net.preferIPv4Stack>
            <!-- The classes that unwrap must return. -->
            <javax.cache.Cache>io.stave.cache.JCache</javax.cache.Cache>
            <javax.cache.Cache.Entry>javax.cache.Cache$Entry</javax.cache.Cache.Entry>
            <javax.cache.CacheManager>io.stave.cache.JCacheManager</javax.cache.CacheManager>
            <javax.cache.event.CacheEntryEvent>javax.cache.event.CacheEntryEvent</javax.cache.event.CacheEntryEvent>
          </systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
