// SPDX-License-Identifier: Apache-2.0
import io.debezium.transforms.ExtractNewRecordState;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.connect.data.ConnectSchema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;

/** Reads topics as a Kafka Connect sink with ExtractNewRecordState does, and prints the rows. Arguments: the servers, then the topics. */
public class Unwrap {
  public static void main(String[] args) {
    JsonConverter converter = new JsonConverter();
    converter.configure(Map.of(), false);
    var unwrap = new ExtractNewRecordState<SinkRecord>();
    unwrap.configure(Map.of("add.fields", "op,table,source.ts_ms", "delete.tombstone.handling.mode", "rewrite"));
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      var partitions = Arrays.stream(args).skip(1).map(topic -> new TopicPartition(topic, 0)).toList();
      consumer.assign(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          SchemaAndValue key = validated(converter.toConnectData(record.topic(), record.key()));
          SchemaAndValue value = validated(converter.toConnectData(record.topic(), record.value()));
          SinkRecord row = unwrap.apply(new SinkRecord(record.topic(), 0, key.schema(), key.value(), value.schema(), value.value(), record.offset()));
          if (row == null || row.value() == null) continue;
          out.println(row.topic() + " " + new String(converter.fromConnectData(row.topic(), row.valueSchema(), row.value()), StandardCharsets.UTF_8));
        }
      }
    }
  }

  private static SchemaAndValue validated(SchemaAndValue data) {
    if (data.schema() != null) ConnectSchema.validateValue(data.schema(), data.value());
    return data;
  }
}
