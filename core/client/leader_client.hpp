// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "core/client/types.hpp"
#include "core/metadata/feature_level.hpp"
#include "core/node/partition/leader_types.hpp"

namespace sluice::node {
class Node;
}

namespace sluice::client {

class BatchDecoder;

using entry::ProducerSequence;
using node::LeaderAppend;
using node::Leadership;
using node::OffsetBounds;
using node::Watcher;

struct Members {
  std::uint8_t self = 0;
  bool has_quorum = true;
  std::vector<bool> reachable{true};  // by member
  std::vector<bool> in_sync{true};    // by member: it is reachable, and none of its replicas is catching up
};

struct CatalogTopics {
  Op applied{};
  std::optional<std::vector<metadata::Topic>> topics{};
};

// Kafka's compression codecs, with their numbers in its protocol.
enum class KafkaCodec : std::uint8_t { kNone, kGzip, kSnappy, kLz4, kZstd };

// Consecutive Kafka batches in their stored form.
struct KafkaBatchRun {
  std::vector<entry::SharedEntry> batches{};  // the first may begin before the read's offset
  Offset next{};                              // after the batches and any gap that follows them
  Offset high_watermark{};
};

// A run of consecutive batches from a read.
struct LeaderRead {
  Offset from;
  UndecodedRead decode;
  KafkaCodec producer_codec = KafkaCodec::kNone;  // that of most of the bytes
  KafkaBatchRun stored{};                         // an alternative to decode(), unless it is empty; it has at least the same records
};

// The API for a server whose own clients find each partition's primary, as Kafka clients do. No call blocks or is forwarded.
// Thread-safe. Destroy it before its Node.
//
// A call on a partition fails with node.not_primary or node.no_quorum, and does nothing, unless this node is the primary. If `view` is
// given, the node must lead in that view.
class LeaderClient {
 public:
  explicit LeaderClient(node::Node& node);

  [[nodiscard]] U128 cluster_id() const;
  [[nodiscard]] Members members() const;
  [[nodiscard]] metadata::FeatureLevel feature_level() const;
  // Errors: kPartitionNotFound, kPartitionRefused, kPartitionUnavailable, kStopped.
  [[nodiscard]] Result<Leadership> leadership(PartitionRef partition) const;
  // The catalog's topics, including every change that was acknowledged before the call. They are left out if the catalog is still at
  // `known`.
  void topics(std::optional<Op> known, Completion<CatalogTopics> done);

  // Appends a batch that has only records. Calls for one partition apply in call order. With `producer`, which needs feature level 2, a
  // repeated batch is stored once. From feature level 4, reads report `producer_codec` until the batch is compacted.
  void append(PartitionRef partition, std::optional<View> view, AppendBatch batch, std::optional<ProducerSequence> producer,
              KafkaCodec producer_codec, Completion<LeaderAppend> done);
  // The same for a finished batch, such as that of entry::KafkaBatch::build().
  void append(PartitionRef partition, std::optional<View> view, entry::EntryDraft draft, std::optional<ProducerSequence> producer,
              Completion<LeaderAppend> done);
  // A primary that has just been replaced may still return committed records with an old high watermark. With `whole_entries`, a batch
  // that its producer compressed is returned from its start, even if those records were trimmed. The result is one run, unless
  // `forwards_kafka_batches` separates the stored forms.
  void read(PartitionRef partition, std::optional<View> view, const ReadRequest& request, Completion<std::vector<LeaderRead>> done);
  // Returns the bounds, which can be stale like those of read(). If no record follows `from`, the watcher runs at the next commit.
  void watch(PartitionRef partition, std::optional<View> view, Offset from, Isolation isolation, std::weak_ptr<const Watcher> watcher,
             Completion<OffsetBounds> done);

  // The remaining calls work on any node, and see everything that was acknowledged before the call.
  void current_bounds(PartitionRef partition, Completion<OffsetBounds> done);
  // Deletes the records below `floor`.
  void trim(PartitionRef partition, Offset floor, Completion<OffsetBounds> done);
  // Begins or ends a transaction, which needs feature level 5. After an error the outcome is unknown, and the op may be sent again.
  void transact(PartitionRef partition, const partition::PartitionOp& op, Completion<void> done);
  void open_transactions(PartitionRef partition, Completion<std::vector<partition::TransactionRef>> done);

 private:
  friend class Inspector;
  node::Node& node_;
  std::shared_ptr<BatchDecoder> decoder_;
};

}  // namespace sluice::client
