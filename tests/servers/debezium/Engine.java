// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.ChangeEventFormat;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.RejectedExecutionException;
import java.util.logging.LogManager;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;

/**
 * Runs a Debezium connector for each argument NAME, until standard input ends. It reads the properties from NAME.json, and writes a line to
 * NAME.records for each record that a Kafka Connect worker with the default converters would produce.
 */
public class Engine {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static volatile boolean closing = false;

  public static void main(String[] names) throws IOException {
    LogManager.getLogManager().reset();
    List<DebeziumEngine<?>> engines = new ArrayList<>();
    for (String name : names) engines.add(start(name));
    System.in.readAllBytes();
    closing = true;
    for (DebeziumEngine<?> engine : engines) engine.close();
    System.exit(0);
  }

  private static DebeziumEngine<?> start(String name) throws IOException {
    Properties properties = JSON.readValue(new File(name + ".json"), Properties.class);
    JsonConverter converter = new JsonConverter();
    converter.configure(Map.of("schemas.enable", properties.getProperty("schemas.enable", "true")), false);
    PrintStream out = new PrintStream(name + ".records", StandardCharsets.UTF_8);
    DebeziumEngine<?> engine = DebeziumEngine.create(ChangeEventFormat.of(Connect.class)).using(properties).using((success, message, error) -> {
      // close() stops the engine's record pool before its polling thread, which may then submit one more batch.
      if (success || (closing && error instanceof RejectedExecutionException)) return;
      new IllegalStateException(name + ": " + message, error).printStackTrace();
      Runtime.getRuntime().halt(1);
    }).notifying(event -> out.println(line(event.record(), converter))).build();
    new Thread(engine).start();
    return engine;
  }

  private static ObjectNode line(SourceRecord record, JsonConverter converter) {
    String topic = record.topic();
    ObjectNode line = JSON.createObjectNode().put("topic", topic);
    line.put("key", text(converter.fromConnectData(topic, record.keySchema(), record.key())));
    line.put("payload", text(converter.fromConnectData(topic, record.valueSchema(), record.value())));
    var headers = line.putArray("headers");
    for (var header : record.headers()) {
      headers.add(header.key()).add(text(new SimpleHeaderConverter().fromConnectHeader(topic, header.key(), header.schema(), header.value())));
    }
    return line;
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }
}
