// SPDX-License-Identifier: Apache-2.0
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.tools.ConsumerPerformance;
import org.apache.kafka.tools.ProducerPerformance;

/**
 * The clients of kafka_api.py. They share one JVM, so that its compiler is idle after the warm-up.
 * Each line of the input is a command, with tabs between its words. An empty line ends the command's output.
 */
public class KafkaLoad {
  static void create(String servers, String topic, int partitions) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
    }
  }

  /** Sets the default of all topics of an Apache Kafka broker, including its transaction log. */
  static void flushEvery(String servers, String messages) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      AlterConfigOp change = new AlterConfigOp(new ConfigEntry("log.flush.interval.messages", messages), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.BROKER, ""), List.of(change))).all().get();
    }
  }

  /** A transactional producer. Its record N has the key `NUMBER N`, and the values repeat. */
  record Writer(KafkaProducer<String, byte[]> producer, int number, String topic, byte[][] values) {
    void connect() {
      producer.initTransactions();
      abortSome();
    }

    /** Kafka finishes a commit after its response, but before the next transaction starts. */
    void close() {
      abortSome();
      producer.close();
    }

    /** Writes records that the consumer must not see. */
    void abortSome() {
      producer.beginTransaction();
      for (int i = 0; i < 20; ++i) producer.send(new ProducerRecord<>(topic, "aborted " + i, values[0]));
      producer.flush();
      producer.abortTransaction();
    }

    /** Returns the number of committed records. */
    int commitUntil(long deadline, int size) {
      int sent = 0;
      while (System.nanoTime() < deadline) {
        producer.beginTransaction();
        for (int end = sent + size; sent < end; ++sent) {
          producer.send(new ProducerRecord<>(topic, number + " " + sent, values[sent % values.length]));
        }
        producer.commitTransaction();
      }
      return sent;
    }
  }

  /** Prints the elapsed seconds, and then the committed records of each producer. */
  static void transact(String servers, String topic, Path lines, int producers, int size, double seconds) throws Exception {
    byte[][] values = Files.readAllLines(lines).stream().map(line -> line.getBytes(StandardCharsets.UTF_8)).toArray(byte[][]::new);
    List<Writer> writers = new ArrayList<>();
    for (int number = 0; number < producers; ++number) {
      Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", topic + "-" + number);
      writers.add(new Writer(new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer()), number, topic, values));
    }
    ExecutorService threads = Executors.newFixedThreadPool(producers);
    for (Future<Object> connected : threads.invokeAll(writers.stream().map(writer -> Executors.callable(writer::connect)).toList())) {
      connected.get();
    }
    long started = System.nanoTime();
    long deadline = started + (long) (seconds * 1e9);
    List<Future<Integer>> counts =
        threads.invokeAll(writers.stream().<Callable<Integer>>map(writer -> () -> writer.commitUntil(deadline, size)).toList());
    System.out.println((System.nanoTime() - started) / 1e9);
    for (Future<Integer> count : counts) System.out.println(count.get());
    threads.shutdown();
    writers.forEach(Writer::close);
  }

  /** The checksum does not depend on the order of the values. The time excludes closing the consumer, which waits for its last fetch. */
  record Reading(long checksum, long endedAt) {}

  static Reading readAll(String servers, String topic, int records) {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(consumer.partitionsFor(topic).stream().map(part -> new TopicPartition(topic, part.partition())).toList());
      long sum = 0;
      for (int read = 0; read < records;) {
        ConsumerRecords<byte[], byte[]> polled = consumer.poll(Duration.ofMinutes(1));
        if (polled.isEmpty()) throw new IllegalStateException(topic + " has only " + read + " of " + records + " records");
        for (ConsumerRecord<byte[], byte[]> record : polled) sum += Arrays.hashCode(record.value());
        read += polled.count();
      }
      return new Reading(sum, System.nanoTime());
    }
  }

  /** Prints the elapsed seconds, and then the checksum of each consumer. */
  static void read(String servers, String topic, int consumers, int records) throws Exception {
    try (ExecutorService threads = Executors.newFixedThreadPool(consumers)) {
      long started = System.nanoTime();
      List<Future<Reading>> futures = threads.invokeAll(Collections.<Callable<Reading>>nCopies(consumers, () -> readAll(servers, topic, records)));
      List<Reading> readings = new ArrayList<>();
      for (Future<Reading> future : futures) readings.add(future.get());
      System.out.println((readings.stream().mapToLong(Reading::endedAt).max().orElseThrow() - started) / 1e9);
      for (Reading reading : readings) System.out.println(reading.checksum());
    }
  }

  static void run(String command, String[] words) throws Exception {
    switch (command) {
      case "create" -> create(words[0], words[1], Integer.parseInt(words[2]));
      case "flush-every" -> flushEvery(words[0], words[1]);
      case "produce" -> ProducerPerformance.main(words);
      case "consume" -> ConsumerPerformance.main(words);
      case "read" -> read(words[0], words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]));
      case "transact" ->
          transact(words[0], words[1], Path.of(words[2]), Integer.parseInt(words[3]), Integer.parseInt(words[4]), Double.parseDouble(words[5]));
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  public static void main(String[] arguments) {
    try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split("\t");
        run(words[0], Arrays.copyOfRange(words, 1, words.length));
        System.out.println();
      }
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }
}
