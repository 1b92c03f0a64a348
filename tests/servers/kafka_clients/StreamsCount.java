// SPDX-License-Identifier: Apache-2.0
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** StreamsCount SERVERS STATE_DIRECTORY: counts the values of `words` exactly once, and writes each new count to `counts`. */
public class StreamsCount {
  public static void main(String[] arguments) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("words").groupBy((key, word) -> word).count().toStream().mapValues(count -> count.toString()).to("counts");

    Properties settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("state.dir", arguments[1]);
    settings.put("application.id", "count");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("group.instance.id", "only"); // a restart does not wait for the old session
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("statestore.cache.max.bytes", "0"); // the cache would merge the counts of a word
    settings.put("linger.ms", "5"); // so that a kill usually leaves records in an open transaction
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
  }
}
