// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/random.hpp"
#include "core/client/types.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/plugin/source_instance.hpp"

namespace sluice::pipeline {

inline constexpr std::size_t kSourceTopicsMax = 4096;  // configured and routed, of one instance

// What one poll of a source handed out, on its way into the log.
struct PolledRecords {
  struct Part {
    client::PartitionRef to;
    std::size_t place;  // of the partition among those of all outputs, in the order in which they were added
    client::AppendBatch batch;
  };
  std::vector<Part> parts;  // never none; the last is of a configured output and gets the state, so it may have no records
  std::vector<Record> dead_letters;
  std::uint64_t records = 0;  // input records that are in `parts`; transforms may have split them
  std::uint64_t skipped = 0;
  std::uint64_t filtered = 0;
  bool incomplete = false;                    // not every record was transformed, so the poll is nacked
  std::optional<plugin::Outcome> back_off{};  // why, if the next poll should wait
  std::optional<plugin::Outcome> stop;        // a record that may not be passed over: the poll is not acknowledged, and the connector stops
};

// Encodes what a source hands out into one append per partition as it comes. Partition: explicit, else hash(key), else one partition for
// the whole poll, in turn. Worker thread.
class SourceBatch final : public plugin::RecordSink {
 public:
  struct Options {
    std::string connector;
    std::string plugin_version;
    U128 cluster_id;
    config::Disposition refused = config::Disposition::kDeadLetter;  // what becomes of records that cannot be stored
    std::uint64_t seed = 0;                                          // of record ids
    // Finds or creates a routed topic, with the options of the configured output.
    std::function<Result<client::TopicInfo>(const client::TopicName& topic, std::uint32_t output)> open_topic{};
    // Returns the topic that a routed name of output 0 stands for, if that is not the topic of this name in the output's stream.
    std::function<std::optional<client::TopicName>(std::string_view topic)> find_copy{};
    std::function<bool()> accepts_blocks{};  // whether the log does
    // Creates a topic that the plugin names only with its first record, because the transforms may send all of them elsewhere.
    bool defers_topics = false;
    bool stops_at_truncation = false;  // of a dead letter, because the broker would then drop the only whole copy
    std::function<void(const client::TopicName& topic)> on_table_gone{};  // a `gone` marker was added for this routed topic
  };

  explicit SourceBatch(Options options) : options_(std::move(options)), last_id_(SeededRandom(options_.seed).next_u128()) {}

  // Returns an id for a record that has none. Ids count up from a random start, because random ids do not compress.
  [[nodiscard]] U128 next_id() {
    ++last_id_.low;
    return last_id_;
  }

  // Outputs in the order of the configuration, each with at least one partition.
  void add_output(const client::TopicName& topic, std::span<const client::PartitionRef> partitions, client::Partitioner partitioner);

  // Beyond `records`, a partition's batch is full at 1.5 MiB or its share of 32 MiB, because a sink holds a whole entry of every partition
  // in memory.
  void limit_growth_beyond(std::size_t records) { ungrown_records_ = records; }

  [[nodiscard]] bool has_partition(std::uint32_t output, PartitionIndex partition);
  [[nodiscard]] const std::string& stream_of(std::uint32_t output) const { return outputs_[output].topic.stream; }
  [[nodiscard]] const std::string& topic_of(std::uint32_t output) const { return outputs_[output].name; }

  // Everything since the last call. Keyless records go to the next partition from now on.
  [[nodiscard]] PolledRecords take();

  [[nodiscard]] plugin::AppendAnswer append(const RecordView& record, std::uint32_t output,
                                            std::optional<PartitionIndex> partition) override;
  [[nodiscard]] plugin::AppendAnswer refuse(const RecordView& record, std::uint32_t output, const plugin::Outcome& why) override;
  [[nodiscard]] bool takes_blocks() const override { return options_.accepts_blocks && options_.accepts_blocks(); }
  [[nodiscard]] std::optional<plugin::AppendAnswer> append_block(const blocks::Block& block, std::uint32_t output,
                                                                 std::optional<PartitionIndex> partition) override;
  // A failure also sets PolledRecords::stop.
  [[nodiscard]] plugin::CallResult<std::uint32_t> route(std::uint32_t output, std::string_view topic) override;
  // As route(), but also takes STREAM/TOPIC. Kafka Connect's routers may leave the stream; a plugin may not.
  [[nodiscard]] plugin::CallResult<std::uint32_t> route_transformed(std::uint32_t output, std::string_view topic);
  // As route_transformed(), but a failure does not stop the connector.
  [[nodiscard]] Result<std::uint32_t> open_route(std::uint32_t output, std::string_view topic);
  // Forgets the partitions of a routed topic that was deleted. Its next record creates it again. Call it only after take().
  void close_route(const client::TopicName& topic);

 private:
  struct Partition {
    client::PartitionRef ref;
    std::size_t place = 0;
    client::AppendBatch batch;
    std::size_t size_bytes = 0;  // of the batch, or of the one before: the next is likely to be as large
  };
  struct Output {
    client::TopicName topic;
    std::string name;                   // as the source and its transforms call the topic
    std::uint32_t configured = 0;       // the output whose options a routed topic gets
    std::vector<Partition> partitions;  // empty while the topic is deferred
    client::KeyLayout layout;
    std::size_t sticky = 0;                                    // of keyless records
    std::map<std::string, std::uint32_t, std::less<>> routes;  // topic in this output's stream → index in outputs_
  };

  [[nodiscard]] std::unexpected<plugin::Outcome> stop_routing(std::string_view topic, const Error& error);
  [[nodiscard]] Result<std::uint32_t> find_route(std::uint32_t output, std::string_view topic);
  [[nodiscard]] Result<void> open_output(Output& output);
  void set_partitions(Output& output, std::span<const client::PartitionRef> partitions, client::Partitioner partitioner);

  Options options_;
  U128 last_id_;
  std::size_t ungrown_records_ = SIZE_MAX;
  std::deque<Output> outputs_;  // the configured ones, then the routed ones
  std::size_t configured_outputs_ = 0;
  std::size_t configured_partitions_ = 0;
  std::size_t partitions_ = 0;    // of all outputs
  std::vector<Partition*> used_;  // that have records, in order of their first one
  PolledRecords polled_;          // its parts are made by take()
  std::uint64_t dead_letter_bytes_ = 0;
};

}  // namespace sluice::pipeline
