<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.stave</groupId>
  <artifactId>stave</artifactId>
  <version>0.7.0-SNAPSHOT</version>

  <name>Stave</name>
  <description>An embeddable, durable key-value store for the JVM.</description>
  <!-- Fill in url and scm before publishing. -->
  <url/>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>
  <developers>
    <developer>
      <name>The authors of Stave</name>
    </developer>
  </developers>
  <scm>
    <url/>
  </scm>

  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- A fixed timestamp makes the jars reproducible. -->
    <project.build.outputTimestamp>2026-12-30T00:00:00Z</project.build.outputTimestamp>

    <!-- The version in the server jar. The adapter supports 1.15 and later, which .ci/run checks. -->
    <micrometer.version>1.18.0</micrometer.version>
    <!-- The version that JRaft was built with. protoc must match it. -->
    <protobuf.version>3.25.5</protobuf.version>
    <awssdk.version>2.59.7</awssdk.version>
    <grpc.version>1.85.1</grpc.version>
    <guava.version>33.8.0-jre</guava.version>
    <spring-boot.version>4.2.0</spring-boot.version>
    <vertx.version>5.2.3</vertx.version>

    <!-- The profile "checks" has its own output directory, or Maven would find the classes of an unchecked build up to
         date and skip Error Prone. -->
    <stave.classes>classes</stave.classes>
    <maven.compiler.showWarnings>false</maven.compiler.showWarnings>
    <stave.test.phase>none</stave.test.phase>

    <!-- -Dlong adds the tests tagged "long", and the runs in specially configured JVMs. -Dchecks adds those tagged "checks". -->
    <excludedGroups>long, checks</excludedGroups>
    <stave.chronicle.skip>true</stave.chronicle.skip>
    <stave.lincheck.skip>true</stave.lincheck.skip>
    <stave.direct.skip>true</stave.direct.skip>
    <!-- Seeds the randomized tests. If it is empty, each takes a fresh seed, and prints it when it fails. -->
    <stave.test.seed>1</stave.test.seed>
    <!-- Tests provoke errors, and the log of a passing run would look like a failure. -->
    <maven.test.redirectTestOutputToFile>true</maven.test.redirectTestOutputToFile>
    <!-- The number of random histories that each model-based property tries. -->
    <jqwik.tries.default>5</jqwik.tries.default>

    <!-- Timeout of a test run, meant only to end a hang. 0 disables it. -->
    <stave.test.seconds>3600</stave.test.seconds>
    <!-- Most tests end before the optimizing compiler pays off. The property silences JDK 24 about JRaft. -->
    <stave.test.jit>-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dsun.misc.unsafe.memory.access=allow</stave.test.jit>
  </properties>

  <!-- One version of each library that several dependencies share. -->
  <dependencyManagement>
    <dependencies>
      <!-- jqwik does not support JUnit 6. -->
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>5.14.4</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- The version that Vert.x uses. -->
      <dependency>
        <groupId>io.netty</groupId>
        <artifactId>netty-bom</artifactId>
        <version>4.2.20.Final</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-observation</artifactId>
        <version>${micrometer.version}</version>
      </dependency>
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>1.0.1</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>2.0.18</version>
      </dependency>
      <dependency>
        <groupId>com.google.code.gson</groupId>
        <artifactId>gson</artifactId>
        <version>2.13.2</version>
      </dependency>
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>2.52.0</version>
      </dependency>
      <dependency>
        <groupId>com.google.guava</groupId>
        <artifactId>guava</artifactId>
        <version>${guava.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <!-- The published pom lists these and nothing else. In the whole file, scope "compile" marks what the server jar
       bundles, and "provided" what it does not. -->
  <dependencies>
    <dependency>
      <groupId>org.agrona</groupId>
      <artifactId>agrona</artifactId>
      <version>2.6.0</version>
    </dependency>

    <!-- An application that uses compression or an adapter adds the dependency itself. -->
    <dependency>
      <groupId>com.github.luben</groupId>
      <artifactId>zstd-jni</artifactId>
      <version>1.5.7-28</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-core</artifactId>
      <version>${micrometer.version}</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-autoconfigure</artifactId>
      <version>${spring-boot.version}</version>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-health</artifactId>
      <version>${spring-boot.version}</version>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>javax.cache</groupId>
      <artifactId>cache-api</artifactId>
      <version>1.1.1</version>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
    <!-- Keydir.CHRONICLE, without Chronicle's telemetry. -->
    <dependency>
      <groupId>net.openhft</groupId>
      <artifactId>chronicle-map</artifactId>
      <version>2026.1</version>
      <scope>provided</scope>
      <optional>true</optional>
      <exclusions>
        <exclusion>
          <groupId>net.openhft</groupId>
          <artifactId>chronicle-analytics</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>

  <build>
    <outputDirectory>${project.build.directory}/${stave.classes}</outputDirectory>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
      </resource>
      <resource>
        <directory>${project.basedir}</directory>
        <includes>
          <include>LICENSE</include>
        </includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>

    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.9.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.1.4</version>
        </plugin>
        <plugin>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.1.4</version>
        </plugin>
        <plugin>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.3.1</version>
        </plugin>
        <plugin>
          <artifactId>maven-site-plugin</artifactId>
          <version>3.21.0</version>
        </plugin>
        <plugin>
          <groupId>com.diffplug.spotless</groupId>
          <artifactId>spotless-maven-plugin</artifactId>
          <version>3.0.0</version>
          <configuration>
            <java>
              <includes>
                <include>src/*/java/**/*.java</include>
              </includes>
              <palantirJavaFormat>
                <version>2.80.0</version>
                <formatJavadoc>true</formatJavadoc>
              </palantirJavaFormat>
              <removeUnusedImports/>
            </java>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-javadoc-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <doclint>all,-missing</doclint>
            <failOnWarnings>true</failOnWarnings>
            <quiet>true</quiet>
            <sourceFileExcludes>io/stave/cli/**,io/stave/crashtest/**,io/stave/server/**</sourceFileExcludes>
            <!-- See the compiler arguments. -->
            <additionalOptions>--add-reads io.stave=ALL-UNNAMED</additionalOptions>
            <notimestamp>true</notimestamp>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>

    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireJavaVersion>
                  <version>[17,)</version>
                </requireJavaVersion>
                <requireMavenVersion>
                  <version>[3.8,)</version>
                </requireMavenVersion>
                <requirePluginVersions/>
                <dependencyConvergence/>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>

      <!-- Generates the gRPC messages. Maven downloads protoc for the current platform. -->
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>3.10.3</version>
        <configuration>
          <protocVersion>${protobuf.version}</protocVersion>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>generate</goal>
            </goals>
          </execution>
        </executions>
      </plugin>

      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.14.1</version>
        <configuration>
          <proc>none</proc>
        </configuration>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compilerArgs>
                <!-- Otherwise the first open spends a tenth of its time bootstrapping string concatenation. -->
                <arg>-XDstringConcat=inline</arg>
                <!-- JRaft and Protocol Buffers share a package, so they cannot both be modules. The library uses neither. -->
                <arg>--add-reads=io.stave=ALL-UNNAMED</arg>
              </compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>

      <!-- Unit tests. The profile "tests" sets their phase. -->
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.5.4</version>
        <configuration>
          <!-- No flag that the library could depend on: applications set none (I12). -->
          <argLine>${stave.test.jit}</argLine>
          <forkCount>3</forkCount>
          <!-- A fixed order makes order-dependent failures reproducible. -->
          <runOrder>alphabetical</runOrder>
          <useModulePath>false</useModulePath>
          <forkedProcessTimeoutInSeconds>${stave.test.seconds}</forkedProcessTimeoutInSeconds>
          <systemPropertyVariables>
            <jqwik.tries.default>${jqwik.tries.default}</jqwik.tries.default>
            <stave.crash.seed>${stave.test.seed}</stave.crash.seed>
            <stave.test.fork>0${surefire.forkNumber}</stave.test.fork>
          </systemPropertyVariables>
          <includes>**/*Test, **/*Properties</includes>
          <!-- These run only in the executions "lincheck" and "chronicle". -->
          <excludes>**/*LincheckTest, **/ChronicleKeydirTest, **/OffHeapMapTest, **/KeydirSwitchTest,
            **/KeydirCrashStatesTest, **/FingerprintCollisionsTest</excludes>
        </configuration>
        <executions>
          <execution>
            <id>default-test</id>
            <phase>${stave.test.phase}</phase>
          </execution>
        </executions>
      </plugin>

      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.4.2</version>
        <configuration>
          <!-- The library jar leaves out the command line, the crash test kit and the server. -->
          <excludes>
            <exclude>io/stave/cli/**</exclude>
            <exclude>io/stave/crashtest/**</exclude>
            <exclude>io/stave/server/**</exclude>
            <exclude>META-INF/services/com.alipay.*</exclude>
            <exclude>META-INF/services/org.slf4j.*</exclude>
          </excludes>
          <archive>
            <addMavenDescriptor>false</addMavenDescriptor>
            <manifest>
              <addDefaultEntries>false</addDefaultEntries>
              <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
            </manifest>
          </archive>
        </configuration>
      </plugin>

      <!-- Two runnable jars with their dependencies: the command line, and the command line plus the server.
           The third is the crash test kit. -->
      <plugin>
        <artifactId>maven-assembly-plugin</artifactId>
        <version>3.7.1</version>
        <configuration>
          <archive>
            <addMavenDescriptor>false</addMavenDescriptor>
            <manifest>
              <addDefaultEntries>false</addDefaultEntries>
              <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
            </manifest>
          </archive>
        </configuration>
        <executions>
          <execution>
            <id>cli</id>
            <phase>package</phase>
            <goals>
              <goal>single</goal>
            </goals>
            <configuration>
              <descriptors>
                <descriptor>src/main/package/cli.xml</descriptor>
              </descriptors>
              <archive>
                <manifest>
                  <mainClass>io.stave.cli.Main</mainClass>
                </manifest>
                <manifestEntries>
                  <Enable-Native-Access>ALL-UNNAMED</Enable-Native-Access>
                </manifestEntries>
              </archive>
            </configuration>
          </execution>
          <execution>
            <id>crashtest</id>
            <phase>package</phase>
            <goals>
              <goal>single</goal>
            </goals>
            <configuration>
              <descriptors>
                <descriptor>src/main/package/crashtest.xml</descriptor>
              </descriptors>
              <archive>
                <manifestEntries><Automatic-Module-Name>io.stave.crashtest</Automatic-Module-Name></manifestEntries>
              </archive>
            </configuration>
          </execution>
          <execution>
            <id>server</id>
            <phase>package</phase>
            <goals>
              <goal>single</goal>
            </goals>
            <configuration>
              <descriptors>
                <descriptor>src/main/package/server.xml</descriptor>
              </descriptors>
              <archive>
                <manifest>
                  <mainClass>io.stave.server.Main</mainClass>
                </manifest>
                <manifestEntries>
                  <Enable-Native-Access>ALL-UNNAMED</Enable-Native-Access>
                </manifestEntries>
              </archive>
            </configuration>
          </execution>
        </executions>
      </plugin>

      <!-- The sources of the library and the crash test kit, for IDEs. -->
      <plugin>
        <artifactId>maven-source-plugin</artifactId>
        <version>3.3.1</version>
        <configuration>
          <excludes>io/stave/cli/**,io/stave/server/**</excludes>
        </configuration>
        <executions>
          <execution>
            <phase>verify</phase>
            <goals>
              <goal>jar-no-fork</goal>
            </goals>
          </execution>
        </executions>
      </plugin>

      <!-- Installs and publishes a pom without the build configuration and the profiles' dependencies. -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
        <version>1.7.3</version>
        <configuration>
          <flattenMode>ossrh</flattenMode>
          <outputDirectory>${project.build.directory}</outputDirectory>
          <flattenedPomFilename>published-pom.xml</flattenedPomFilename>
          <pomElements>
            <profiles>remove</profiles>
          </pomElements>
        </configuration>
        <executions>
          <execution>
            <phase>verify</phase>
            <goals>
              <goal>flatten</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Dependencies of the command line and the server. Always active; as a profile, it stays out of the published pom. -->
      <id>programs</id>
      <activation>
        <file>
          <exists>${basedir}/src/main/java</exists>
        </file>
      </activation>
      <dependencies>
        <dependency>
          <groupId>org.jspecify</groupId>
          <artifactId>jspecify</artifactId>
        </dependency>
        <dependency>
          <groupId>info.picocli</groupId>
          <artifactId>picocli</artifactId>
          <version>4.7.7</version>
        </dependency>
        <dependency>
          <groupId>com.fasterxml.jackson.core</groupId>
          <artifactId>jackson-core</artifactId>
          <version>2.21.8</version>
        </dependency>
        <dependency>
          <groupId>io.vertx</groupId>
          <artifactId>vertx-core</artifactId>
          <version>${vertx.version}</version>
          <exclusions>
            <!-- Vert.x adds Jackson 3 when Maven runs on JDK 21 or later. The jar must not depend on that. -->
            <exclusion>
              <groupId>tools.jackson.core</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>io.micrometer</groupId>
          <artifactId>micrometer-registry-prometheus</artifactId>
          <version>${micrometer.version}</version>
        </dependency>

        <!-- JRaft and the dependencies that Stave needs. Its own transport and log storage, with native code, stay out. -->
        <dependency>
          <groupId>com.alipay.sofa</groupId>
          <artifactId>jraft-core</artifactId>
          <version>1.4.1</version>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>com.google.protobuf</groupId>
          <artifactId>protobuf-java</artifactId>
          <version>${protobuf.version}</version>
        </dependency>
        <dependency>
          <groupId>com.lmax</groupId>
          <artifactId>disruptor</artifactId>
          <version>3.3.7</version>
        </dependency>
        <dependency>
          <groupId>commons-io</groupId>
          <artifactId>commons-io</artifactId>
          <version>2.17.0</version>
        </dependency>
        <dependency>
          <groupId>io.dropwizard.metrics</groupId>
          <artifactId>metrics-core</artifactId>
          <version>4.0.2</version>
        </dependency>
        <dependency>
          <groupId>org.apache.commons</groupId>
          <artifactId>commons-lang3</artifactId>
          <version>3.18.0</version>
        </dependency>
        <dependency>
          <groupId>org.jctools</groupId>
          <artifactId>jctools-core</artifactId>
          <version>2.1.1</version>
        </dependency>
        <dependency>
          <groupId>org.slf4j</groupId>
          <artifactId>slf4j-api</artifactId>
        </dependency>

        <!-- Encodes the certificates of cluster nodes. The server jar bundles only the classes needed for that. -->
        <dependency>
          <groupId>org.bouncycastle</groupId>
          <artifactId>bcprov-jdk18on</artifactId>
          <version>1.87</version>
        </dependency>

        <!-- Backups to S3, over the JDK's HTTP client. -->
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>s3</artifactId>
          <version>${awssdk.version}</version>
          <exclusions>
            <exclusion>
              <groupId>software.amazon.awssdk</groupId>
              <artifactId>apache-client</artifactId>
            </exclusion>
            <exclusion>
              <groupId>software.amazon.awssdk</groupId>
              <artifactId>apache5-client</artifactId>
            </exclusion>
            <exclusion>
              <groupId>software.amazon.awssdk</groupId>
              <artifactId>netty-nio-client</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>url-connection-client</artifactId>
          <version>${awssdk.version}</version>
        </dependency>
        <!-- Credentials from assumed roles, web identities and single sign-on. Of their dependencies, s3 lacks only the last. -->
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>sts</artifactId>
          <version>${awssdk.version}</version>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>sso</artifactId>
          <version>${awssdk.version}</version>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>ssooidc</artifactId>
          <version>${awssdk.version}</version>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>aws-json-protocol</artifactId>
          <version>${awssdk.version}</version>
        </dependency>

        <!-- Annotations on classes of Spring and Vert.x. Without them, javac and Javadoc warn. -->
        <dependency>
          <groupId>com.fasterxml.jackson.core</groupId>
          <artifactId>jackson-annotations</artifactId>
          <version>2.21</version>
          <scope>provided</scope>
        </dependency>
        <dependency>
          <groupId>io.vertx</groupId>
          <artifactId>vertx-codegen-api</artifactId>
          <version>${vertx.version}</version>
          <scope>provided</scope>
        </dependency>
        <dependency>
          <groupId>io.vertx</groupId>
          <artifactId>vertx-codegen-json</artifactId>
          <version>${vertx.version}</version>
          <scope>provided</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- -Dmaven.test.skip=true neither downloads what tests need nor runs them. -->
      <id>tests</id>
      <activation>
        <property>
          <name>maven.test.skip</name>
          <value>!true</value>
        </property>
      </activation>
      <properties>
        <stave.test.phase>test</stave.test.phase>
      </properties>
      <dependencies>
        <dependency>
          <groupId>org.junit.jupiter</groupId>
          <artifactId>junit-jupiter</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.junit.platform</groupId>
          <artifactId>junit-platform-launcher</artifactId>
          <scope>test</scope>
        </dependency>
        <!-- Later versions of jqwik have different license terms. -->
        <dependency>
          <groupId>net.jqwik</groupId>
          <artifactId>jqwik</artifactId>
          <version>1.9.3</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.jetbrains.lincheck</groupId>
          <artifactId>lincheck</artifactId>
          <version>3.7</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.tngtech.archunit</groupId>
          <artifactId>archunit</artifactId>
          <version>1.5.0</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.google.guava</groupId>
          <artifactId>guava-testlib</artifactId>
          <version>${guava.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.springframework.boot</groupId>
          <artifactId>spring-boot-test</artifactId>
          <version>${spring-boot.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.assertj</groupId>
          <artifactId>assertj-core</artifactId>
          <version>3.27.7</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>

        <!-- Clients for the server's protocols, and the validator of its OpenAPI description. -->
        <dependency>
          <groupId>redis.clients</groupId>
          <artifactId>jedis</artifactId>
          <version>7.0.0</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.lettuce</groupId>
          <artifactId>lettuce-core</artifactId>
          <version>7.9.0.RELEASE</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.grpc</groupId>
          <artifactId>grpc-netty-shaded</artifactId>
          <version>${grpc.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.grpc</groupId>
          <artifactId>grpc-stub</artifactId>
          <version>${grpc.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.vertx</groupId>
          <artifactId>vertx-openapi</artifactId>
          <version>${vertx.version}</version>
          <scope>test</scope>
        </dependency>

        <!-- The Kubernetes schema as classes, and the two libraries that they need. -->
        <dependency>
          <groupId>io.kubernetes</groupId>
          <artifactId>client-java-api</artifactId>
          <version>27.0.1</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>io.gsonfire</groupId>
          <artifactId>gson-fire</artifactId>
          <version>1.9.0</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.squareup.okio</groupId>
          <artifactId>okio-jvm</artifactId>
          <version>3.17.0</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>

        <!-- Fault injection. -->
        <dependency>
          <groupId>org.jboss.byteman</groupId>
          <artifactId>byteman</artifactId>
          <version>4.0.26</version>
          <scope>test</scope>
        </dependency>
      </dependencies>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <!-- Tests run on the class path, as most programs do. -->
                <id>default-testCompile</id>
                <configuration>
                  <useModulePath>false</useModulePath>
                  <!-- Compiled by src/jmh/pom.xml. -->
                  <testExcludes>io/stave/compare/**</testExcludes>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <!-- src/crash is a second test source root. -->
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>build-helper-maven-plugin</artifactId>
            <version>3.6.1</version>
            <executions>
              <execution>
                <goals>
                  <goal>add-test-source</goal>
                  <goal>add-test-resource</goal>
                </goals>
                <configuration>
                  <sources>
                    <source>src/crash/java</source>
                  </sources>
                  <resources>
                    <resource>
                      <directory>src/crash/resources</directory>
                    </resource>
                  </resources>
                </configuration>
              </execution>
            </executions>
          </plugin>

          <!-- Crash tests, and unit tests that need a special JVM. The one "verify" goal covers all executions. -->
          <plugin>
            <artifactId>maven-failsafe-plugin</artifactId>
            <version>3.5.4</version>
            <configuration>
              <argLine>${stave.test.jit}</argLine>
              <!-- Names each test case of the Byteman suite after its rule. -->
              <statelessTestsetReporter implementation="org.apache.maven.plugin.surefire.extensions.junit5.JUnit5Xml30StatelessReporter">
                <usePhrasedTestCaseMethodName>true</usePhrasedTestCaseMethodName>
              </statelessTestsetReporter>
              <forkCount>3</forkCount>
              <runOrder>alphabetical</runOrder>
              <classesDirectory>${project.build.outputDirectory}</classesDirectory>
              <useModulePath>false</useModulePath>
              <forkedProcessTimeoutInSeconds>${stave.test.seconds}</forkedProcessTimeoutInSeconds>
              <systemPropertyVariables>
                <stave.crash.seed>${stave.test.seed}</stave.crash.seed>
              </systemPropertyVariables>
              <includes>**/*IT</includes>
            </configuration>
            <executions>
              <execution>
                <goals>
                  <goal>integration-test</goal>
                  <goal>verify</goal>
                </goals>
              </execution>
              <execution>
                <!-- The keydir tests with Chronicle Map, which needs JVM flags. -->
                <id>chronicle</id>
                <goals>
                  <goal>integration-test</goal>
                </goals>
                <configuration>
                  <argLine>${stave.test.jit} --add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED --add-opens=java.base/java.lang=ALL-UNNAMED --add-opens=java.base/java.lang.reflect=ALL-UNNAMED</argLine>
                  <systemPropertyVariables>
                    <stave.test.keydir>CHRONICLE</stave.test.keydir>
                  </systemPropertyVariables>
                  <!-- Also under -Dproof, whatever their tags. -->
                  <groups>any() | none()</groups>
                  <skipITs>${stave.chronicle.skip}</skipITs>
                  <!-- Unlike includes, this is not overridden by -Dit.test. -->
                  <test>ChronicleKeydirTest, OffHeapMapTest, KeydirContractTest, KeydirSwitchTest, FingerprintCollisionsTest,
                    KeydirCrashStatesTest</test>
                </configuration>
              </execution>
              <execution>
                <!-- Lincheck instruments every loaded class, which takes a minute in a JVM that has run many tests. -->
                <id>lincheck</id>
                <goals>
                  <goal>integration-test</goal>
                </goals>
                <configuration>
                  <!-- It leaves a jar in the temporary directory. -->
                  <argLine>${stave.test.jit} "-Djava.io.tmpdir=${project.build.directory}"</argLine>
                  <reuseForks>false</reuseForks>
                  <skipITs>${stave.lincheck.skip}</skipITs>
                  <test>*LincheckTest</test>
                </configuration>
              </execution>
              <execution>
                <!-- Tests on real files, in a JVM that fails if direct memory is left to the garbage collector. -->
                <id>direct-memory</id>
                <goals>
                  <goal>integration-test</goal>
                </goals>
                <configuration>
                  <argLine>${stave.test.jit} -XX:+DisableExplicitGC -XX:MaxDirectMemorySize=12m</argLine>
                  <forkCount>1</forkCount>
                  <reportsDirectory>${project.build.directory}/direct-memory-reports</reportsDirectory>
                  <skipITs>${stave.direct.skip}</skipITs>
                  <test>KeySpaceTest, SnapshotGetTest, SnapshotConcurrencyTest, ChangesConcurrencyTest, BatchesTest,
                    AsyncWritesTest, RestoreTest, ReadOnlyStoreTest</test>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- mvn verify -Dchecks: also the formatter, javac's lints, Error Prone, NullAway, the architecture rules and Javadoc. -->
      <id>checks</id>
      <activation>
        <property>
          <name>checks</name>
        </property>
      </activation>
      <properties>
        <stave.classes>checked-classes</stave.classes>
        <maven.compiler.showWarnings>true</maven.compiler.showWarnings>
        <maven.compiler.failOnWarning>true</maven.compiler.failOnWarning>
        <excludedGroups>long</excludedGroups>
      </properties>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <id>default-compile</id>
                <configuration>
                  <compilerArgs combine.children="append">
                    <arg>-XDcompilePolicy=simple</arg>
                    <arg>--should-stop=ifError=FLOW</arg>
                    <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                    <!-- The lint "exports" would demand that users compile against JSpecify too. -->
                    <arg>-Xlint:all,-exports,-requires-automatic</arg>
                    <!-- io.stave.server.grpc is generated by protoc. -->
                    <arg>-Xplugin:ErrorProne -XepExcludedPaths:.*/generated-sources/.* -Xep:NullAway:ERROR -XepOpt:NullAway:AnnotatedPackages=io.stave -XepOpt:NullAway:UnannotatedSubPackages=io.stave.server.grpc</arg>
                  </compilerArgs>
                  <annotationProcessorPaths>
                    <path>
                      <groupId>com.google.errorprone</groupId>
                      <artifactId>error_prone_core</artifactId>
                      <!-- The last version that runs on JDK 17. -->
                      <version>2.42.0</version>
                    </path>
                    <path>
                      <groupId>com.uber.nullaway</groupId>
                      <artifactId>nullaway</artifactId>
                      <version>0.12.10</version>
                    </path>
                  </annotationProcessorPaths>
                </configuration>
              </execution>
              <execution>
                <id>default-testCompile</id>
                <configuration>
                  <compilerArgs>
                    <!-- Tests close resources early on purpose, serialize nothing across versions, and implement JRaft's overloads. -->
                    <arg>-Xlint:all,-path,-try,-serial,-overloads</arg>
                  </compilerArgs>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>com.diffplug.spotless</groupId>
            <artifactId>spotless-maven-plugin</artifactId>
            <executions>
              <execution>
                <goals>
                  <goal>check</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId>
            <executions>
              <execution>
                <phase>verify</phase>
                <goals>
                  <goal>jar</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- mvn verify -Dlong: all tests and every Byteman rule, with the default number of random cases. -->
      <id>long</id>
      <activation>
        <property>
          <name>long</name>
        </property>
      </activation>
      <properties>
        <excludedGroups/>
        <stave.chronicle.skip>false</stave.chronicle.skip>
        <stave.lincheck.skip>false</stave.lincheck.skip>
        <stave.direct.skip>false</stave.direct.skip>
      </properties>
    </profile>
    <profile>
      <!-- mvn test -Dtest=CLASS: the whole class, whatever its tags, with its output. -->
      <id>named-test</id>
      <activation>
        <property>
          <name>test</name>
        </property>
      </activation>
      <properties>
        <excludedGroups/>
        <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
      </properties>
    </profile>
    <profile>
      <!-- mvn verify -Dproof=quick or whole: only the tests tagged "proof", with many more cases. -->
      <id>proof</id>
      <activation>
        <property>
          <name>proof</name>
        </property>
      </activation>
      <properties>
        <groups>proof</groups>
        <excludedGroups/>
        <stave.chronicle.skip>false</stave.chronicle.skip>
        <stave.lincheck.skip>false</stave.lincheck.skip>
        <stave.direct.skip>false</stave.direct.skip>
        <stave.test.jit/>
        <stave.test.seed/>
        <jqwik.tries.default>15</jqwik.tries.default>
      </properties>
    </profile>
    <profile>
      <id>whole-proof</id>
      <activation>
        <property>
          <name>proof</name>
          <value>whole</value>
        </property>
      </activation>
      <properties>
        <jqwik.tries.default>2000</jqwik.tries.default>
        <stave.test.seconds>0</stave.test.seconds>
      </properties>
    </profile>
    <profile>
      <!-- mvn verify -Dcampaign=TEST: one crash test and nothing else, without a timeout. -->
      <id>campaign</id>
      <activation>
        <property>
          <name>campaign</name>
        </property>
      </activation>
      <properties>
        <it.test>${campaign}</it.test>
        <stave.test.phase>none</stave.test.phase>
        <excludedGroups/>
        <stave.test.seconds>0</stave.test.seconds>
        <stave.test.seed/>
        <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
      </properties>
    </profile>
    <profile>
      <!-- mvn verify -Dbyteman[=NAME]: every Byteman rule, or those whose name contains NAME, and no other test. -->
      <id>byteman</id>
      <activation>
        <property>
          <name>byteman</name>
        </property>
      </activation>
      <properties>
        <it.test>BytemanCrashIT</it.test>
        <stave.test.phase>none</stave.test.phase>
        <stave.test.seed/>
        <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
        <assembly.skipAssembly>true</assembly.skipAssembly>
      </properties>
    </profile>
    <profile>
      <!-- Signs the jars and bundles them for Maven Central. See docs/RELEASING.md. -->
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>ready-to-be-published</id>
                <goals>
                  <goal>enforce</goal>
                </goals>
                <configuration>
                  <rules>
                    <requireReleaseVersion/>
                    <requireProperty>
                      <property>checks</property>
                      <message>add -Dchecks, which builds the Javadoc jar</message>
                    </requireProperty>
                    <requireProperty>
                      <property>project.url</property>
                      <regex>https://.+</regex>
                      <regexMessage>fill in the project url in pom.xml</regexMessage>
                    </requireProperty>
                    <requireProperty>
                      <property>project.scm.url</property>
                      <regex>https://.+</regex>
                      <regexMessage>fill in the scm url in pom.xml</regexMessage>
                    </requireProperty>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-gpg-plugin</artifactId>
            <version>3.2.8</version>
            <executions>
              <execution>
                <goals>
                  <goal>sign</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.sonatype.central</groupId>
            <artifactId>central-publishing-maven-plugin</artifactId>
            <version>0.12.0</version>
            <extensions>true</extensions>
            <configuration>
              <!-- The bundle is reviewed and uploaded manually. -->
              <skipUpload>true</skipUpload>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
