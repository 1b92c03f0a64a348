// SPDX-License-Identifier: Apache-2.0
// Makes the read-only calls of Kafka's Admin client, and prints each result without the values that differ between any two clusters.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class AdminCalls {
  static final TopicPartition WRITTEN = new TopicPartition("orders", 0);
  static final TopicPartition EMPTY = new TopicPartition("orders", 1);

  static void show(String name, Callable<Object> call) {
    Object result;
    try {
      result = call.call();
    } catch (Exception error) {
      result = (error instanceof ExecutionException ? error.getCause() : error).getClass().getSimpleName();
    }
    System.out.println(name + ": " + result);
  }

  static List<String> sorted(Collection<?> items) {
    return items.stream().map(String::valueOf).sorted().toList();
  }

  static KafkaConsumer<String, String> consumer(String servers, String protocol) {
    var consumer = new KafkaConsumer<>(
        Map.<String, Object>of("bootstrap.servers", servers, "group.id", protocol, "group.protocol", protocol, "auto.offset.reset", "earliest"),
        new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("orders"));
    while (consumer.poll(Duration.ofMillis(100)).isEmpty()) {}
    return consumer;
  }

  static void cluster(Admin admin, int broker) {
    var cluster = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true).includeFencedBrokers(true));
    show("cluster", () -> List.of(cluster.clusterId().get().length(), cluster.nodes().get().size(), cluster.controller().get().isFenced(),
        sorted(cluster.authorizedOperations().get())));
    show("quorum", () -> {
      var quorum = admin.describeMetadataQuorum().quorumInfo().get();
      return List.of(quorum.leaderId() == broker, quorum.highWatermark() > 0, quorum.voters().get(0).logEndOffset() >= quorum.highWatermark(),
          quorum.observers(), quorum.nodes().size());
    });
    show("features", () -> admin.describeFeatures().featureMetadata().get().finalizedFeatures().containsKey("unknown"));
    show("broker config", () -> admin.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.BROKER, "" + broker))).all().get().values()
        .iterator().next().get("delete.topic.enable").value());
    show("config resources", () -> sorted(admin.listConfigResources(Set.of(ConfigResource.Type.TOPIC, ConfigResource.Type.CLIENT_METRICS),
        new ListConfigResourcesOptions()).all().get().stream().map(ConfigResource::name).filter(name -> !name.startsWith("__")).toList()));
    show("log dirs", () -> {
      var directory = admin.describeLogDirs(List.of(broker)).allDescriptions().get().get(broker).values().iterator().next();
      return List.of(directory.replicaInfos().get(WRITTEN).size() > directory.replicaInfos().get(EMPTY).size(),
          directory.totalBytes().getAsLong() >= directory.usableBytes().getAsLong());
    });
    show("replica log dirs", () -> admin.describeReplicaLogDirs(List.of(new TopicPartitionReplica("orders", 0, broker))).all().get().values()
        .iterator().next().getCurrentReplicaLogDir().startsWith("/"));
  }

  static void topics(Admin admin) {
    show("topics", () -> sorted(admin.listTopics().names().get()));
    var options = new DescribeTopicsOptions().includeAuthorizedOperations(true).partitionSizeLimitPerResponse(2);
    show("paged topics", () -> sorted(admin.describeTopics(List.of("orders", "prices"), options).allTopicNames().get().values().stream()
        .map(topic -> List.of(topic.name(), sorted(topic.authorizedOperations()),
            topic.partitions().stream().map(one -> List.of(one.partition(), one.isr().size(), one.elr())).toList())).toList()));
    show("topic by id", () -> {
      Uuid id = admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders").topicId();
      return sorted(admin.describeTopics(TopicCollection.ofTopicIds(List.of(id)), options).allTopicIds().get().get(id).authorizedOperations());
    });
    show("unknown topic", () -> admin.describeTopics(List.of("none")).allTopicNames().get());
    for (var spec : List.of(OffsetSpec.earliest(), OffsetSpec.latest(), OffsetSpec.earliestLocal(), OffsetSpec.latestTiered()))
      show(spec.getClass().getSimpleName(), () -> admin.listOffsets(Map.of(WRITTEN, spec)).partitionResult(WRITTEN).get().offset());
    for (var partition : List.of(WRITTEN, EMPTY)) {
      show("producers of " + partition, () -> admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
          .map(one -> List.of(one.producerEpoch(), one.lastSequence(), one.lastTimestamp() > 0, one.currentTransactionStartOffset())).toList());
    }
  }

  static void groups(Admin admin) {
    show("groups", () -> admin.listGroups().all().get());
    show("groups of the new protocol", () -> admin.listGroups(new ListGroupsOptions().withTypes(Set.of(GroupType.CONSUMER))).all().get());
    show("consumer group", () -> {
      var group = admin.describeConsumerGroups(List.of("classic"), new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true))
          .all().get().get("classic");
      return List.of(group.type(), group.groupState(), group.partitionAssignor(), group.members().size(), sorted(group.authorizedOperations()));
    });
    show("classic group", () -> admin.describeClassicGroups(List.of("classic")).all().get().get("classic").protocol());
    show("unknown group", () -> admin.describeConsumerGroups(List.of("none")).all().get());
    show("offsets", () -> admin.listConsumerGroupOffsets("classic").partitionsToOffsetAndMetadata().get().get(WRITTEN).offset() > 0);
  }

  static void absentFeatures(Admin admin) {
    show("acls", () -> admin.describeAcls(AclBindingFilter.ANY).values().get());
    show("quotas", () -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get());
    show("scram user", () -> admin.describeUserScramCredentials(List.of("none")).description("none").get());
    show("tokens", () -> admin.describeDelegationToken().delegationTokens().get());
    show("reassignments", () -> admin.listPartitionReassignments().reassignments().get());
    show("transactions", () -> admin.listTransactions().all().get());
    show("transaction", () -> admin.describeTransactions(List.of("none")).all().get());
  }

  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    try (Admin admin = Admin.create(settings); var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      admin.createTopics(List.of(new NewTopic("orders", 3, (short) 1), new NewTopic("prices", 2, (short) 1))).all().get();
      for (int number = 0; number < 5; number++) producer.send(new ProducerRecord<>("orders", 0, "key", "value")).get();
      try (var consumer = consumer(arguments[0], "classic")) {
        consumer.commitSync();
        cluster(admin, admin.describeCluster().controller().get().id());
        topics(admin);
        groups(admin);
        absentFeatures(admin);
      }
      show("new group protocol", () -> {
        try (var consumer = consumer(arguments[0], "consumer")) {
          return "served";
        }
      });
      show("electing leaders", () -> admin.electLeaders(ElectionType.PREFERRED, null).partitions().get());
    }
    System.exit(0);
  }
}
