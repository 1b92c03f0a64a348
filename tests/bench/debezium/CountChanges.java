// SPDX-License-Identifier: Apache-2.0
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.util.Properties;

/**
 * Converts change events to JSON and discards them. Arguments: event count, then engine properties as name=value. Prints the last event, and
 * then the CPU seconds and the seconds since the first event, or since the number of events in the system property warm.up.
 */
public class CountChanges {
  private static long seen;
  private static long firstNanos;
  private static long firstCpuNanos;

  private static long cpuNanos() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
  }

  public static void main(String[] args) {
    long expected = Long.parseLong(args[0]);
    long warmUp = Long.getLong("warm.up", 1);
    Properties properties = new Properties();
    properties.setProperty("database.password", System.getenv().getOrDefault("PGPASSWORD", ""));
    for (int i = 1; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      properties.setProperty(pair[0], pair[1]);
    }
    DebeziumEngine.create(Json.class).using(properties).using((success, message, error) -> {
      System.err.println(message);
      Runtime.getRuntime().halt(1);
    }).notifying(event -> {
      if (++seen == warmUp) {
        firstCpuNanos = cpuNanos();
        firstNanos = System.nanoTime();
      }
      if (seen == expected) {
        double seconds = (System.nanoTime() - firstNanos) / 1e9;
        System.out.println(event.value());
        System.out.println((cpuNanos() - firstCpuNanos) / 1e9 + " " + seconds);
        Runtime.getRuntime().halt(0);
      }
    }).build().run();
  }
}
