<?xml version="1.0" encoding="UTF-8"?>
<!-- The store: the library with its adapters, the command line and the crash test kit. src/pom.xml lists the other builds. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.stave</groupId>
    <artifactId>stave-parent</artifactId>
    <version>0.10.0</version>
    <relativePath>src/pom.xml</relativePath>
  </parent>
  <artifactId>stave</artifactId>

  <name>Stave</name>
  <description>An embeddable, durable key-value store for the JVM.</description>
  <!-- Fill in url and scm before publishing. -->
  <url/>
  <scm>
    <url/>
  </scm>

  <properties>
    <stave.root>${project.basedir}</stave.root>
    <spring-boot.version>4.2.1</spring-boot.version>
    <forkCount>3</forkCount>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.agrona</groupId>
      <artifactId>agrona</artifactId>
      <version>2.7.2</version>
    </dependency>

    <!-- An application that uses compression, an adapter or Keydir.CHRONICLE adds the dependency itself. -->
    <dependency>
      <groupId>com.github.luben</groupId>
      <artifactId>zstd-jni</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-core</artifactId>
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
    <dependency>
      <groupId>net.openhft</groupId>
      <artifactId>chronicle-map</artifactId>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>

    <!-- Only the command line uses these. Its jar bundles them. -->
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-core</artifactId>
      <optional>true</optional>
    </dependency>

    <!-- Annotations. javac and Javadoc warn without Jackson's, which are on classes of Spring. -->
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>com.google.errorprone</groupId>
      <artifactId>error_prone_annotations</artifactId>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-annotations</artifactId>
      <version>2.23</version>
      <scope>provided</scope>
      <optional>true</optional>
    </dependency>
  </dependencies>

  <build>
    <directory>target</directory>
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
        <!-- Formats the sources of all builds. -->
        <plugin>
          <groupId>com.diffplug.spotless</groupId>
          <artifactId>spotless-maven-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <java>
              <includes>
                <include>src/**/*.java</include>
              </includes>
              <palantirJavaFormat>
                <version>2.103.0</version>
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
            <sourceFileExcludes>io/stave/cli/**,io/stave/crashtest/**</sourceFileExcludes>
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
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compilerArgs combine.children="append">
                <!-- The command line is compiled with the module but is not in its jar, so the module does not require its libraries. -->
                <arg>--add-reads=io.stave=ALL-UNNAMED</arg>
              </compilerArgs>
            </configuration>
          </execution>
          <execution>
            <!-- Tests run on the class path, as most programs do. -->
            <id>default-testCompile</id>
            <configuration>
              <useModulePath>false</useModulePath>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- These run only in the executions "lincheck" and "chronicle". -->
          <excludes>**/*LincheckTest, **/ChronicleKeydirTest, **/OffHeapMapTest, **/KeydirSwitchTest,
            **/KeydirCrashStatesTest, **/FingerprintCollisionsTest</excludes>
        </configuration>
      </plugin>
      <!-- The OSGi headers of the library's jar. The excluded imports are those of the command line and the crash test kit. -->
      <plugin>
        <groupId>biz.aQute.bnd</groupId>
        <artifactId>bnd-maven-plugin</artifactId>
        <version>7.5.0</version>
        <executions>
          <execution>
            <phase>prepare-package</phase>
            <goals>
              <goal>bnd-process</goal>
            </goals>
            <configuration>
              <manifestPath>${project.build.directory}/bundle/MANIFEST.MF</manifestPath>
              <bnd><![CDATA[
                Bundle-SymbolicName: io.stave
                Import-Package: org.agrona.*, io.micrometer.*;version="[1.15,2)";resolution:=optional, \
                  !io.stave.*, !picocli.*, !org.jboss.byteman.*, *;resolution:=optional
                -exportcontents: io.stave, io.stave.backup, io.stave.cache, io.stave.metrics, io.stave.spring
                -noextraheaders: true
                -noimportjava: true
                -removeheaders: Private-Package, Bundle-Developers, Bundle-SCM
                -snapshot: SNAPSHOT
              ]]></bnd>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <id>default-jar</id>
            <configuration>
              <archive>
                <manifestFile>${project.build.directory}/bundle/MANIFEST.MF</manifestFile>
              </archive>
              <excludes>
                <exclude>io/stave/cli/**</exclude>
                <exclude>io/stave/crashtest/**</exclude>
              </excludes>
            </configuration>
          </execution>
        </executions>
      </plugin>

      <!-- The command line with its dependencies, and the crash test kit. -->
      <plugin>
        <artifactId>maven-assembly-plugin</artifactId>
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
        </executions>
      </plugin>

      <!-- The sources of the library and the crash test kit, for IDEs. -->
      <plugin>
        <artifactId>maven-source-plugin</artifactId>
        <version>3.5.0</version>
        <configuration>
          <excludes>io/stave/cli/**</excludes>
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
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>

  <!-- The parent has more: -Dlong, -Dproof and -Dcampaign. -->
  <profiles>
    <profile>
      <id>tests</id>
      <activation>
        <property>
          <name>maven.test.skip</name>
          <value>!true</value>
        </property>
      </activation>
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
        <dependency>
          <groupId>net.jqwik</groupId>
          <artifactId>jqwik</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.jetbrains.lincheck</groupId>
          <artifactId>lincheck</artifactId>
          <version>3.7</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.pitest</groupId>
          <artifactId>pitest</artifactId>
          <version>1.31.0</version>
          <scope>test</scope>
          <exclusions>
            <!-- Lincheck's release of it, which matches its other parts, is enough. -->
            <exclusion>
              <groupId>org.ow2.asm</groupId>
              <artifactId>asm</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>com.tngtech.archunit</groupId>
          <artifactId>archunit</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.jboss.byteman</groupId>
          <artifactId>byteman</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.google.guava</groupId>
          <artifactId>guava-testlib</artifactId>
          <version>${guava.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.micrometer</groupId>
          <artifactId>micrometer-registry-prometheus</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.springframework.boot</groupId>
          <artifactId>spring-boot-test</artifactId>
          <version>${spring-boot.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.apache.felix</groupId>
          <artifactId>org.apache.felix.framework</artifactId>
          <version>8.1.0</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <!-- For an example of the guide. -->
        <dependency>
          <groupId>com.google.protobuf</groupId>
          <artifactId>protobuf-javalite</artifactId>
          <version>4.37.1</version>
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
      </dependencies>
      <build>
        <plugins>
          <!-- src/crash is a second test source root. -->
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>build-helper-maven-plugin</artifactId>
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
          <!-- The server's tests use the simulated disks and other fixtures. -->
          <plugin>
            <artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <id>test-jar</id>
                <goals>
                  <goal>test-jar</goal>
                </goals>
              </execution>
            </executions>
          </plugin>

          <!-- Crash tests, and unit tests that need a special JVM. -->
          <plugin>
            <artifactId>maven-failsafe-plugin</artifactId>
            <executions>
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
                  <skip>${stave.chronicle.skip}</skip>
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
                  <skip>${stave.lincheck.skip}</skip>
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
                  <skip>${stave.direct.skip}</skip>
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
      <id>checks</id>
      <activation>
        <property>
          <name>checks</name>
        </property>
      </activation>
      <build>
        <plugins>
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
      <!-- -Donly selects another build, which needs only the jars of this one. -->
      <id>only</id>
      <activation>
        <property>
          <name>only</name>
        </property>
      </activation>
      <properties>
        <skipTests>true</skipTests>
        <skipITs>true</skipITs>
        <maven.javadoc.skip>true</maven.javadoc.skip>
      </properties>
    </profile>
    <profile>
      <!-- Signs the jars and bundles them for Maven Central. See docs/internals/RELEASING.md. -->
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
            <artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <id>test-jar</id>
                <phase>none</phase>
              </execution>
            </executions>
          </plugin>
          <!-- The server jar, which src/server has built, is published as a classifier of this artifact. -->
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>build-helper-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>server</id>
                <goals>
                  <goal>attach-artifact</goal>
                </goals>
                <configuration>
                  <artifacts>
                    <artifact>
                      <file>target/stave-${project.version}-server.jar</file>
                      <classifier>server</classifier>
                    </artifact>
                  </artifacts>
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
