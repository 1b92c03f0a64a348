// SPDX-License-Identifier: Apache-2.0
import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * FlinkCount SERVERS CHECKPOINT_DIRECTORY NAMING_STRATEGY [CHECKPOINT]: counts the values of `words` in a local Flink cluster, and writes
 * each new count to `counts` exactly once.
 */
public class FlinkCount {
  static Configuration configuration(String[] arguments) {
    Configuration settings = new Configuration();
    settings.setString("execution.checkpointing.interval", "500ms");
    settings.setString("execution.checkpointing.dir", "file://" + arguments[1]);
    settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    if (arguments.length > 3) settings.setString("execution.state-recovery.path", "file://" + arguments[3]);
    settings.setString("taskmanager.memory.network.min", "16m");
    settings.setString("taskmanager.memory.network.max", "16m");
    for (String listener : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
      settings.setString(listener, "127.0.0.1");
    }
    return settings;
  }

  /** Writes one field as text. Flink cannot infer the type of a lambda here. */
  static class Field implements SerializationSchema<Tuple2<String, Long>> {
    private final int index;

    Field(int index) {
      this.index = index;
    }

    public byte[] serialize(Tuple2<String, Long> count) {
      return count.getField(index).toString().getBytes(StandardCharsets.UTF_8);
    }
  }

  public static void main(String[] arguments) throws Exception {
    KafkaSource<String> source = KafkaSource.<String>builder()
        .setBootstrapServers(arguments[0])
        .setTopics("words")
        .setGroupId("count")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    KafkaSink<Tuple2<String, Long>> sink = KafkaSink.<Tuple2<String, Long>>builder()
        .setBootstrapServers(arguments[0])
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("count")
        .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[2]))
        .setRecordSerializer(KafkaRecordSerializationSchema.<Tuple2<String, Long>>builder()
            .setTopic("counts")
            .setKeySerializationSchema(new Field(0))
            .setValueSerializationSchema(new Field(1))
            .build())
        .build();

    StreamExecutionEnvironment flink = StreamExecutionEnvironment.createLocalEnvironment(2, configuration(arguments));
    flink.fromSource(source, WatermarkStrategy.noWatermarks(), "words")
        .map(word -> Tuple2.of(word, 1L), Types.<Tuple2<String, Long>>TUPLE(Types.STRING, Types.LONG))
        .keyBy(count -> count.f0, Types.STRING)
        .sum(1)
        .sinkTo(sink);
    flink.execute();
  }
}
