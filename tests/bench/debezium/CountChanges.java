// SPDX-License-Identifier: Apache-2.0
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.util.Properties;

/** Converts change events to JSON and discards them. Arguments: event count, then engine properties as name=value. */
public class CountChanges {
  private static long seen;
  private static long firstNanos;

  public static void main(String[] args) {
    long expected = Long.parseLong(args[0]);
    Properties properties = new Properties();
    properties.setProperty("database.password", System.getenv("PGPASSWORD"));
    for (int i = 1; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      properties.setProperty(pair[0], pair[1]);
    }
    DebeziumEngine.create(Json.class).using(properties).using((success, message, error) -> {
      System.err.println(message);
      Runtime.getRuntime().halt(1);
    }).notifying(event -> {
      if (seen++ == 0) firstNanos = System.nanoTime();
      if (seen == expected) {
        System.out.println((System.nanoTime() - firstNanos) / 1e9);
        Runtime.getRuntime().halt(0);
      }
    }).build().run();
  }
}
