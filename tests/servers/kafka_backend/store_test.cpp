// SPDX-License-Identifier: Apache-2.0
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <cstdlib>

#include "core/base/random.hpp"
#include "core/client/answer.hpp"
#include "runtime/modules/kafka_backend/store/backend.hpp"
#include "runtime/store/kafka/names.hpp"
#include "tests/unit/runtime/store/store_contract.hpp"

namespace sluice::store::kafka {

namespace {

// A namespace of its own on the broker that backend_test.py starts.
class KafkaUnderTest final : public BackEndUnderTest {
 public:
  const Store& store() override { return backend->store(); }
  void restart() override {
    backend.reset();
    backend = connect();
  }

  [[nodiscard]] std::unique_ptr<Backend> connect() const {
    const char* brokers = std::getenv("KAFKA_BROKERS");
    SLUICE_ASSERT(brokers != nullptr, "run this through backend_test.py");
    auto made =
        Backend::create({.name = name, .node = "test", .topic_prefix = name + ".", .properties = {{"bootstrap.servers", brokers}}}).value();
    const auto connected = made->connect({1, 1});
    EXPECT_TRUE(connected) << connected.error().to_string();
    return made;
  }

  std::string name = to_hex(system_random().next_u128());
  std::unique_ptr<Backend> backend = connect();
};

std::unique_ptr<BackEndUnderTest> make_kafka() {
  return std::make_unique<KafkaUnderTest>();
}

class KafkaStore : public testing::Test {
 protected:
  [[nodiscard]] PartitionRef ref(std::size_t index) const { return topic_.partitions.at(index).ref; }

  std::vector<Epoch> begin(const Store& store, std::uint64_t placement) {
    return {store.states.begin_source(ref(0), {"in", Epoch(placement)}).value().epoch,
            store.states.begin_source(ref(1), {"in", Epoch(placement)}).value().epoch};
  }

  // Writes one payload to each partition, and a state.
  Result<client::AppendResult> write(const Store& store, const std::vector<Epoch>& epochs, std::uint64_t sequence,
                                     const std::vector<std::string>& payloads) {
    std::vector<PartitionBatch> batches{{ref(0)}, {ref(1)}};
    for (std::size_t i = 0; i < batches.size(); ++i) {
      RecordView record;
      record.payload = as_bytes(payloads[i]);
      SLUICE_CHECK(batches[i].batch.add(record));
    }
    batches[0].batch.set_fence("in", epochs[0]);
    SLUICE_CHECK(batches[1].batch.set_state({.connector = "in", .sequence = sequence}, epochs[1]));
    return client::Answer<client::AppendResult>::wait(
        std::chrono::minutes(1), [&](auto done) { store.writer.append_transaction(std::move(batches), std::move(done)); });
  }

  std::string payloads(std::size_t index) {
    std::string all;
    const Offset end = store_.topics.describe_topic(topic_.name).value().partitions.at(index).next_offset;
    for (Offset from; from < end;) {
      const auto read = store_.reader.read(ref(index), {.from = from, .wait_max = std::chrono::seconds(1)}).value();
      EXPECT_EQ(read.next - from, read.records.size() + read.gap_offsets);
      for (const auto& stored : read.records) all += as_text(*stored.record.payload);
      from = read.next;
    }
    return all;
  }

  KafkaUnderTest kafka_;
  const Store& store_ = kafka_.store();
  client::TopicInfo topic_ = store_.topics.create_topic({"s", "t"}, {.partitions = 2}).value();
};

TEST_F(KafkaStore, ALiveFormerOwnerWritesNothing) {
  const auto old_epochs = begin(store_, 1);
  ASSERT_TRUE(write(store_, old_epochs, 1, {"a", "b"}));
  const auto successor = kafka_.connect();
  const auto new_epochs = begin(successor->store(), 2);
  const auto late = write(store_, old_epochs, 2, {"x", "x"});
  ASSERT_FALSE(late);
  EXPECT_TRUE(late.error().is(client::Errc::kFenced)) << late.error().to_string();
  ASSERT_TRUE(write(successor->store(), new_epochs, 2, {"c", "d"}));
  EXPECT_EQ(payloads(0) + payloads(1), "acbd");
}

TEST_F(KafkaStore, FencesTheDeadLettersOfASourceButNotOfASink) {
  const auto successor = kafka_.connect();
  for (const bool of_sink : {false, true}) {
    const std::string key = of_sink ? "out" : "in";
    topic_ = store_.topics.create_topic({"dlq", key}, {}).value();
    const auto append = [&](const Store& store, Epoch epoch, const std::string& payload) {
      client::AppendBatch batch;
      RecordView record;
      record.payload = as_bytes(payload);
      EXPECT_TRUE(batch.add(record));
      EXPECT_TRUE(batch.set_state({.connector = key, .sequence = 1}, epoch));
      return client::Answer<client::AppendResult>::wait(
          std::chrono::minutes(1), [&](auto done) { store.writer.append_async(ref(0), std::move(batch), std::move(done)); });
    };
    const Epoch first = store_.states.begin_source(ref(0), {key, Epoch(1), of_sink}).value().epoch;
    ASSERT_TRUE(successor->store().topics.describe_topic(topic_.name));
    const Epoch second = successor->store().states.begin_source(ref(0), {key, Epoch(2), of_sink}).value().epoch;
    EXPECT_EQ(append(store_, first, "a").has_value(), of_sink);
    ASSERT_TRUE(append(successor->store(), second, "b"));
    EXPECT_EQ(payloads(0), of_sink ? "ab" : "b");
  }
}

TEST_F(KafkaStore, ARejectedRecordAbortsItsWholeTransaction) {
  ASSERT_TRUE(kafka_.backend->internal().admin().create(kafka_.name + ".s.small", 2, {{"max.message.bytes", "1000"}}));
  topic_ = store_.topics.describe_topic({"s", "small"}).value();
  const auto epochs = begin(store_, 1);
  const auto refused = write(store_, epochs, 1, {"x", std::string(2000, 'x')});
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().is(Errc::kRecordTooLarge)) << refused.error().to_string();
  EXPECT_FALSE(store_.states.source_state(ref(1), "in").value());
  ASSERT_TRUE(write(store_, epochs, 2, {"a", "b"}));
  EXPECT_EQ(payloads(0) + payloads(1), "ab");
}

TEST_F(KafkaStore, EveryRecordFieldSurvives) {
  std::vector<Record> records(3);
  records[0] = {{7, 8}, ByteVector(), std::nullopt, TimestampUs(-5), {}, 2, 9};
  for (const char* name : {"twice", "twice", "sluice"}) ASSERT_TRUE(records[0].headers.add(name, encode_metadata({})));
  ASSERT_TRUE(records[1].headers.add("empty", {}));
  records[1].payload.emplace();
  records[2].payload.emplace(entry::kRecordBytesMax);
  client::AppendBatch batch;
  for (const Record& record : records) ASSERT_TRUE(batch.add(record.view()));
  ASSERT_TRUE(store_.writer.append(ref(0), std::move(batch)));
  const auto read = store_.reader.read(ref(0), {.bytes_max = 2 * entry::kRecordBytesMax}).value();
  ASSERT_EQ(read.records.size(), records.size());
  const auto fields = [](const Record& r) {
    return std::tuple(r.id, r.key, r.payload, r.origin_timestamp, std::string(as_text(r.headers.view().encoded())), r.format, r.schema_id);
  };
  for (std::size_t i = 0; i < records.size(); ++i) EXPECT_TRUE(fields(Record::copy_of(read.records[i].record)) == fields(records[i])) << i;
}

TEST_F(KafkaStore, OneOfTwoConcurrentDefinitionWritesWins) {
  const auto other = kafka_.connect();
  auto theirs = std::async(std::launch::async, [&] { return other->store().definitions.write_definition("job", 0, "theirs"); });
  const bool won = store_.definitions.write_definition("job", 0, "ours").has_value();
  EXPECT_NE(theirs.get().has_value(), won);
  const StoredDefinition stored = store_.definitions.read_definition("job").value();
  EXPECT_EQ(stored.document, won ? "ours" : "theirs");
  ASSERT_TRUE(store_.definitions.write_definition("job", stored.revision, ""));
  EXPECT_TRUE(store_.definitions.definition_revisions().value().empty());
}

TEST_F(KafkaStore, ARetentionChangeKeepsTheOtherSettings) {
  EXPECT_FALSE(store_.topics.set_retention(topic_.name, {.bytes = 1 << 20, .wait_for_consumers = true}));
  ASSERT_TRUE(store_.topics.set_retention(topic_.name, {.age = std::chrono::hours(1)}));
  const auto options = kafka_.connect()->topics().describe_topic(topic_.name).value().options;
  EXPECT_EQ(options.retention.age, std::chrono::hours(1));
  EXPECT_EQ(options.compression, client::Codec::kLz4);
}

TEST_F(KafkaStore, AMigratedTopicKeepsItsOffsets) {
  topic_ =
      kafka_.backend->topics()
          .adopt({{"s", "trimmed"}, Incarnation(3), {.partitions = 2}, {{}, {.index = PartitionIndex(1), .first_offset = Offset(500)}}})
          .value();
  EXPECT_EQ(topic_.incarnation, Incarnation(3));
  EXPECT_EQ(write(store_, begin(store_, 1), 1, {"a", "b"}).value().base_offset, Offset(500));
  EXPECT_EQ(store_.reader.read(ref(1), {.from = Offset(500), .wait_max = std::chrono::seconds(30)}).value().records.at(0).offset,
            Offset(500));
  EXPECT_TRUE(store_.reader.read(ref(1), {.from = Offset(499)}).error().is(client::Errc::kOutOfRange));
  const client::GroupPosition position{Epoch(4), Offset(0), Offset(501), {.delivered = 501}};
  ASSERT_TRUE(kafka_.backend->offsets().import_position(ref(1), "out", position));
  EXPECT_EQ(store_.offsets.position(ref(1), "out").value(), position);
}

TEST(KafkaNames, MapBothWays) {
  for (const auto& [theirs, ours] :
       Properties{{"db.public.t", "db/public.t"}, {"orders", "kafka/orders"}, {"kafka.x", "kafka/kafka.x"}, {"a._b", "kafka/a._b"}}) {
    const client::TopicName name = client::parse_topic_name(ours).value();
    EXPECT_EQ(from_kafka_name(theirs, ""), name);
    EXPECT_EQ(to_kafka_name(name, "").value(), theirs);
  }
  EXPECT_FALSE(from_kafka_name("_sluice.meta", ""));
  EXPECT_FALSE(to_kafka_name({"kafka", "_sluice.meta"}, ""));
  EXPECT_FALSE(to_kafka_name({"a.b", "c"}, ""));
}

}  // namespace

INSTANTIATE_TEST_SUITE_P(Kafka, StoreContract, testing::Values(&make_kafka));

}  // namespace sluice::store::kafka
