// SPDX-License-Identifier: Apache-2.0
import java.io.FileReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * An idempotent producer and a group of two consumers, which print their history. Arguments: a properties file, the topic and its number of
 * partitions. A line on stdin stops the producer.
 */
public final class KafkaLoad {
  private static final Map<TopicPartition, Long> COMMITTED = new ConcurrentHashMap<>();

  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    try (FileReader file = new FileReader(arguments[0])) {
      settings.load(file);
    }
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.out.println("violation " + error));
    for (int i = 0; i < 2; i++) {
      new Thread(() -> consume(settings, arguments[1])).start();
    }
    produce(settings, arguments[1], Integer.parseInt(arguments[2]));
    System.out.println("flushed");
  }

  private static void produce(Properties settings, String topic, int partitions) throws Exception {
    Semaphore window = new Semaphore(3000);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 0; System.in.available() == 0; number++) {
        window.acquire();
        String value = Integer.toString(number);
        producer.send(new ProducerRecord<>(topic, number % partitions, null, value), (stored, error) -> {
          window.release();
          System.out.println(error == null ? "ack " + stored.partition() + " " + stored.offset() + " " + value : "violation " + error);
        });
        Thread.sleep(5);
      }
    }
  }

  private static void consume(Properties settings, String topic) {
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (true) {
        Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          System.out.println("read " + record.partition() + " " + record.offset() + " " + record.value());
          next.put(new TopicPartition(topic, record.partition()), new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""));
        }
        try {
          if (!next.isEmpty()) {
            checkAndCommit(consumer, next);
            Thread.sleep(50);
          }
        } catch (CommitFailedException | RebalanceInProgressException | RetriableException expected) {
          System.out.println("uncommitted " + expected.getClass().getSimpleName());
        }
      }
    } catch (InterruptedException error) {
      throw new IllegalStateException(error);
    }
  }

  /** Reads the offsets first, because the new commit would hide a lost one. */
  private static void checkAndCommit(KafkaConsumer<String, String> consumer, Map<TopicPartition, OffsetAndMetadata> next) {
    Map<TopicPartition, Long> before = new HashMap<>(COMMITTED);
    consumer.committed(next.keySet()).forEach((partition, found) -> {
      if ((found == null ? 0 : found.offset()) < before.getOrDefault(partition, 0L)) {
        System.out.println("violation " + partition + " had the commit " + before.get(partition) + ", and now has " + found);
      }
    });
    consumer.commitSync(next);
    next.forEach((partition, offset) -> {
      COMMITTED.put(partition, offset.offset());
      System.out.println("commit " + partition.partition() + " " + offset.offset());
    });
  }
}
