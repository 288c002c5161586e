<?xml version="1.0" encoding="UTF-8"?>
<!--
  The parent of all builds, with their shared versions, plugins and checks. It also aggregates them:

    mvn -f src verify                 builds and tests everything
    mvn -f src verify -Donly=server   builds and tests one directory of src, and only compiles what that needs
-->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.stave</groupId>
  <artifactId>stave-parent</artifactId>
  <version>0.10.0</version>
  <packaging>pom</packaging>

  <name>Stave (all builds)</name>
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

  <modules>
    <module>..</module>
  </modules>

  <properties>
    <!-- The build needs JDK 25, but its jars also run on 17 and 21, as those of every release have. -->
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- A fixed timestamp makes the jars reproducible. -->
    <project.build.outputTimestamp>2027-01-10T00:00:00Z</project.build.outputTimestamp>
    <maven.compiler.showWarnings>false</maven.compiler.showWarnings>

    <!-- The version in the server jar. The adapter supports 1.15 and later, which .ci/run checks. -->
    <micrometer.version>1.18.1</micrometer.version>
    <guava.version>33.8.0-jre</guava.version>

    <!-- The repository, where all builds run their tests. -->
    <stave.root>${project.basedir}/../..</stave.root>
    <!-- The profile "checks" has its own output directory, or Maven would find the classes of an unchecked build up to
         date and skip Error Prone. -->
    <stave.classes>classes</stave.classes>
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
    <!-- The number of cases that a property tries unless it names its own. -->
    <jqwik.tries.default>5</jqwik.tries.default>

    <!-- Timeout of a test run, meant only to end a hang. 0 disables it. -->
    <stave.test.seconds>3600</stave.test.seconds>
    <stave.test.timeout>${stave.test.seconds}</stave.test.timeout>
    <!-- Most tests end before the optimizing compiler pays off. The property silences JDK 24 about JRaft. -->
    <stave.test.jit>-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dsun.misc.unsafe.memory.access=allow</stave.test.jit>
  </properties>

  <!-- One version of each library that several builds or dependencies share. -->
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>com.fasterxml.jackson.core</groupId>
        <artifactId>jackson-core</artifactId>
        <version>2.23.1</version>
      </dependency>
      <dependency>
        <groupId>com.github.luben</groupId>
        <artifactId>zstd-jni</artifactId>
        <version>1.6.0-3</version>
      </dependency>
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>2.54.0</version>
      </dependency>
      <dependency>
        <groupId>com.google.guava</groupId>
        <artifactId>guava</artifactId>
        <version>${guava.version}</version>
      </dependency>
      <dependency>
        <groupId>info.picocli</groupId>
        <artifactId>picocli</artifactId>
        <version>4.7.7</version>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-core</artifactId>
        <version>${micrometer.version}</version>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-observation</artifactId>
        <version>${micrometer.version}</version>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-registry-prometheus</artifactId>
        <version>${micrometer.version}</version>
      </dependency>
      <!-- Without its telemetry. -->
      <dependency>
        <groupId>net.openhft</groupId>
        <artifactId>chronicle-map</artifactId>
        <!-- The dependencies of 2026.3 did not resolve. -->
        <version>2026.1</version>
        <exclusions>
          <exclusion>
            <groupId>net.openhft</groupId>
            <artifactId>chronicle-analytics</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>1.0.1</version>
      </dependency>

      <!-- jqwik does not support JUnit 6. -->
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>5.14.4</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <!-- Later versions of jqwik have different license terms. -->
      <dependency>
        <groupId>net.jqwik</groupId>
        <artifactId>jqwik</artifactId>
        <version>1.9.3</version>
      </dependency>
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit</artifactId>
        <version>1.5.1</version>
      </dependency>
      <dependency>
        <groupId>org.jboss.byteman</groupId>
        <artifactId>byteman</artifactId>
        <version>4.0.27</version>
      </dependency>
      <dependency>
        <groupId>redis.clients</groupId>
        <artifactId>jedis</artifactId>
        <version>8.0.2</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <directory>../target/parent</directory>
    <outputDirectory>${project.build.directory}/${stave.classes}</outputDirectory>

    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-site-plugin</artifactId>
          <version>3.22.0</version>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>build-helper-maven-plugin</artifactId>
          <version>3.9.1</version>
        </plugin>
        <plugin>
          <artifactId>maven-enforcer-plugin</artifactId>
          <version>3.8.0</version>
          <executions>
            <execution>
              <goals>
                <goal>enforce</goal>
              </goals>
              <configuration>
                <rules>
                  <requireJavaVersion>
                    <version>[25,)</version>
                  </requireJavaVersion>
                  <requireMavenVersion>
                    <version>[3.10,)</version>
                  </requireMavenVersion>
                  <requirePluginVersions/>
                  <dependencyConvergence/>
                </rules>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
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
                </compilerArgs>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <!-- No flag that the library could depend on: applications set none (I12). -->
            <argLine>${stave.test.jit}</argLine>
            <workingDirectory>${stave.root}</workingDirectory>
            <!-- A fixed order makes order-dependent failures reproducible. -->
            <runOrder>alphabetical</runOrder>
            <useModulePath>false</useModulePath>
            <forkedProcessTimeoutInSeconds>${stave.test.timeout}</forkedProcessTimeoutInSeconds>
            <systemPropertyVariables>
              <jqwik.tries.default>${jqwik.tries.default}</jqwik.tries.default>
              <stave.crash.seed>${stave.test.seed}</stave.crash.seed>
              <stave.test.lockOrder>true</stave.test.lockOrder>
              <stave.test.fork>0${surefire.forkNumber}</stave.test.fork>
            </systemPropertyVariables>
            <includes>
              <include>**/*Test, **/*Properties</include>
            </includes>
          </configuration>
          <executions>
            <execution>
              <id>default-test</id>
              <phase>${stave.test.phase}</phase>
            </execution>
          </executions>
        </plugin>
        <!-- Crash tests. The one "verify" goal covers all executions. -->
        <plugin>
          <artifactId>maven-failsafe-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <argLine>${stave.test.jit}</argLine>
            <!-- Names each test case of the Byteman suite after its rule. -->
            <statelessTestsetReporter implementation="org.apache.maven.plugin.surefire.extensions.junit5.JUnit5Xml30StatelessReporter">
              <usePhrasedTestCaseMethodName>true</usePhrasedTestCaseMethodName>
            </statelessTestsetReporter>
            <workingDirectory>${stave.root}</workingDirectory>
            <runOrder>alphabetical</runOrder>
            <classesDirectory>${project.build.outputDirectory}</classesDirectory>
            <useModulePath>false</useModulePath>
            <forkedProcessTimeoutInSeconds>${stave.test.timeout}</forkedProcessTimeoutInSeconds>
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
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
          <configuration>
            <archive>
              <addMavenDescriptor>false</addMavenDescriptor>
              <manifest>
                <addDefaultEntries>false</addDefaultEntries>
                <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
              </manifest>
            </archive>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-assembly-plugin</artifactId>
          <version>3.8.0</version>
          <configuration>
            <archive>
              <addMavenDescriptor>false</addMavenDescriptor>
              <manifest>
                <addDefaultEntries>false</addDefaultEntries>
                <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
              </manifest>
            </archive>
          </configuration>
        </plugin>
        <!-- Installs and publishes a pom without the parent, the build configuration and the tests' dependencies. -->
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>flatten-maven-plugin</artifactId>
          <version>1.10.2</version>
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
    </pluginManagement>
  </build>

  <profiles>
    <profile>
      <id>all</id>
      <activation>
        <property>
          <name>!only</name>
        </property>
      </activation>
      <modules>
        <module>server</module>
        <module>kafka</module>
        <module>jmh</module>
        <module>test/jcache</module>
      </modules>
    </profile>
    <profile>
      <id>only</id>
      <activation>
        <property>
          <name>only</name>
        </property>
      </activation>
      <modules>
        <module>${only}</module>
      </modules>
    </profile>
    <profile>
      <!-- The benchmarks measure the server too. -->
      <id>only-jmh</id>
      <activation>
        <property>
          <name>only</name>
          <value>jmh</value>
        </property>
      </activation>
      <modules>
        <module>server</module>
      </modules>
    </profile>
    <profile>
      <!-- -Dmaven.test.skip=true neither downloads what tests need nor runs them. Each build lists that in a profile of this name. -->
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
                    <!-- protoc generates io.stave.server.grpc. -->
                    <arg>-Xplugin:ErrorProne -XepExcludedPaths:.*/generated-sources/.* -Xep:NullAway:ERROR -XepOpt:NullAway:AnnotatedPackages=io.stave -XepOpt:NullAway:UnannotatedSubPackages=io.stave.server.grpc</arg>
                  </compilerArgs>
                  <annotationProcessorPaths>
                    <path>
                      <groupId>com.google.errorprone</groupId>
                      <artifactId>error_prone_core</artifactId>
                      <version>2.54.0</version>
                    </path>
                    <path>
                      <groupId>com.uber.nullaway</groupId>
                      <artifactId>nullaway</artifactId>
                      <version>0.14.4</version>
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
        <!-- A campaign may take stave.test.seconds as its duration. -->
        <stave.test.timeout>0</stave.test.timeout>
        <stave.test.seed/>
        <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
      </properties>
    </profile>
    <profile>
      <!-- Failsafe ignores -DskipTests by itself. -->
      <id>skip-tests</id>
      <activation>
        <property>
          <name>skipTests</name>
          <value>true</value>
        </property>
      </activation>
      <properties>
        <skipITs>true</skipITs>
      </properties>
    </profile>
  </profiles>
</project>
