// SPDX-License-Identifier: Apache-2.0
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.Stores;

/**
 * Tally SERVERS STATE_DIRECTORY APPLICATION...: counts the values of `shop.events` into `APPLICATION-counts`, and joins `sales` with the
 * price of their time into `APPLICATION-priced`. At the end of its input it closes, and prints how many records it restored from changelogs.
 */
public class Tally implements StateRestoreListener {
  private final AtomicLong restored = new AtomicLong();

  public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}

  public void onBatchRestored(TopicPartition partition, String store, long end, long count) {
    restored.addAndGet(count);
  }

  public void onRestoreEnd(TopicPartition partition, String store, long total) {}

  static Topology topology(String application) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("shop.events").groupBy((key, word) -> word).count(Materialized.as("words"))
        .toStream().mapValues(count -> count.toString()).to(application + "-counts");
    KTable<String, String> prices =
        builder.table("prices", Materialized.<String, String>as(Stores.persistentVersionedKeyValueStore("history", Duration.ofDays(1))));
    builder.<String, String>stream("sales").leftJoin(prices, (sale, price) -> sale + "=" + price).to(application + "-priced");
    return builder.build();
  }

  public static void main(String[] arguments) throws Exception {
    Tally listener = new Tally();
    List<KafkaStreams> running = new ArrayList<>();
    for (String application : List.of(arguments).subList(2, arguments.length)) {
      Properties settings = new Properties();
      settings.put("bootstrap.servers", arguments[0]);
      settings.put("state.dir", arguments[1]);
      settings.put("application.id", application);
      settings.put("group.instance.id", "only"); // a restart does not wait for the old session
      settings.put("default.key.serde", Serdes.StringSerde.class);
      settings.put("default.value.serde", Serdes.StringSerde.class);
      settings.put("commit.interval.ms", "200");
      settings.put("repartition.purge.interval.ms", "200");
      KafkaStreams streams = new KafkaStreams(topology(application), settings);
      streams.setGlobalStateRestoreListener(listener);
      streams.setUncaughtExceptionHandler(error -> {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
        return null;
      });
      streams.start();
      running.add(streams);
    }
    System.in.readAllBytes();
    running.forEach(KafkaStreams::close);
    System.out.println(listener.restored.get());
  }
}
