<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Debezium's embedded engine, a peer in tests/bench/postgres.py. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>sluice</groupId>
    <artifactId>test-parent</artifactId>
    <version>1</version>
    <relativePath>../../servers/parent-pom.xml</relativePath>
  </parent>
  <artifactId>debezium-peer</artifactId>
  <properties>
    <debezium.version>3.8.0.Final</debezium.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-embedded</artifactId>
      <version>${debezium.version}</version>
    </dependency>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-connector-postgres</artifactId>
      <version>${debezium.version}</version>
    </dependency>
  </dependencies>
</project>
