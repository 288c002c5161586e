<?xml version="1.0" encoding="UTF-8"?>
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0"
          xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 https://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>crashtest</id>
  <formats>
    <format>jar</format>
  </formats>
  <includeBaseDirectory>false</includeBaseDirectory>
  <fileSets>
    <fileSet>
      <directory>${project.build.outputDirectory}</directory>
      <outputDirectory>/</outputDirectory>
      <includes>
        <include>io/stave/crashtest/**</include>
        <include>META-INF/LICENSE</include>
      </includes>
    </fileSet>
    <!-- The suite's kills and I/O failures. -->
    <fileSet>
      <directory>src/crash/resources</directory>
      <outputDirectory>/</outputDirectory>
      <includes>
        <include>io/stave/crash/kill.btm</include>
        <include>io/stave/crash/fail.btm</include>
      </includes>
    </fileSet>
  </fileSets>
</assembly>
