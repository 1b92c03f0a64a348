// SPDX-License-Identifier: Apache-2.0
// Applies Kafka Connect's own converters, transforms and predicates. Each input line is {"connector", "topic", "records"}, where the
// connector has the keys of a Sluice file. Each output line lists what became of the records.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

public class Transforms {
  static final ObjectMapper JSON = new ObjectMapper();

  @SuppressWarnings("unchecked")
  static <T> T create(JsonNode table) throws Exception {
    return (T) Class.forName(table.get("type").asText()).getConstructor().newInstance();
  }

  static Map<String, Object> options(JsonNode table) {
    Map<String, Object> options = new HashMap<>();
    table.fieldNames().forEachRemaining(name -> options.put(name, table.get(name).asText()));
    options.remove("type");
    return options;
  }

  static Converter converter(JsonNode connector, String key) throws Exception {
    Converter converter = create(connector.get(key));
    converter.configure(options(connector.get(key)), key.contains("key"));
    return converter;
  }

  @SuppressWarnings({"rawtypes", "unchecked"})
  static UnaryOperator<ConnectRecord> stage(JsonNode table) throws Exception {
    Transformation transform = create(table);
    transform.configure(options(table));
    if (!table.has("predicate")) return transform::apply;
    Predicate predicate = create(table.get("predicate"));
    predicate.configure(options(table.get("predicate")));
    return record -> predicate.test(record) != table.path("negate").asBoolean() ? transform.apply(record) : record;
  }

  static byte[] bytes(JsonNode text) {
    return text.isTextual() ? text.asText().getBytes(StandardCharsets.UTF_8) : null;
  }

  static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }

  @SuppressWarnings("rawtypes")
  static ArrayNode run(JsonNode job) throws Exception {
    JsonNode connector = job.get("connector");
    String topic = job.get("topic").asText();
    Converter keyIn = converter(connector, "input_key_format"), valueIn = converter(connector, "input_format");
    Converter keyOut = converter(connector, "output_key_format"), valueOut = converter(connector, "output_format");
    List<UnaryOperator<ConnectRecord>> stages = new ArrayList<>();
    for (JsonNode table : connector.get("transforms")) stages.add(stage(table));
    ArrayNode results = JSON.createArrayNode();
    for (JsonNode input : job.get("records")) {
      try {
        SchemaAndValue key = keyIn.toConnectData(topic, bytes(input.path("key")));
        SchemaAndValue value = valueIn.toConnectData(topic, bytes(input.path("payload")));
        long time = input.get("origin_timestamp_us").asLong() / 1000;
        ConnectRecord<?> record = connector.path("type").asText().equals("sink")
            ? new SinkRecord(topic, 0, key.schema(), key.value(), value.schema(), value.value(), 0, time, TimestampType.CREATE_TIME)
            : new SourceRecord(null, null, topic, null, key.schema(), key.value(), value.schema(), value.value(), time);
        for (JsonNode header : input.get("headers")) record.headers().addString(header.get("name").asText(), header.get("value").asText());
        for (var stage : stages) record = record == null ? null : stage.apply(record);
        if (record == null) {
          results.add("filtered");
          continue;
        }
        ObjectNode out = JSON.createObjectNode().put("topic", record.topic()).put("timestamp", record.timestamp());
        out.put("key", text(keyOut.fromConnectData(topic, record.keySchema(), record.key())));
        out.put("payload", text(valueOut.fromConnectData(topic, record.valueSchema(), record.value())));
        ArrayNode headers = out.putArray("headers");
        for (Header header : record.headers()) {
          byte[] written = new SimpleHeaderConverter().fromConnectHeader(topic, header.key(), header.schema(), header.value());
          headers.addObject().put("name", header.key()).put("value", text(written));
        }
        results.add(out);
      } catch (RuntimeException e) {
        results.add("failed: " + e);
      }
    }
    return results;
  }

  public static void main(String[] arguments) throws Exception {
    Locale.setDefault(Locale.US);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      System.out.write(JSON.writeValueAsBytes(run(JSON.readTree(line))));
      System.out.println();
    }
  }
}
