// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <sluice/abi/connector.h>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/entry/record.hpp"
#include "runtime/plugin/instance.hpp"

namespace sluice::blocks {
class Block;
}

namespace sluice::plugin {

enum class AppendAnswer : std::uint8_t {
  kOk,
  kFull,     // not taken; the poll ends and the source gives it again
  kInvalid,  // no such output, or no such partition in it: the poll fails
};

// Where a poll's records go. Implemented by the pipeline; called on the worker's thread during poll() only.
class RecordSink {
 public:
  virtual ~RecordSink() = default;
  // Copies the record, whose bytes are the plugin's and valid for this call. Checked: within record_bytes_max and the header limits. An id
  // of zero means "make one", an origin timestamp of 0 "unknown". No partition: by the key's hash, without a key the whole poll to one
  // partition in turn.
  [[nodiscard]] virtual AppendAnswer append(const RecordView& record, std::uint32_t output, std::optional<PartitionIndex> partition) = 0;
  // A record that cannot be stored as it is (too large, headers beyond the limits): it goes by the failure policy, the poll goes on as if
  // it had been taken. `record` has those headers that are within the limits. kFull and kInvalid as above.
  [[nodiscard]] virtual AppendAnswer refuse(const RecordView& record, std::uint32_t output, const Outcome& why) = 0;
  // Returns the output index that append() and refuse() get for records routed to `topic` in the stream of `output`. The name comes from
  // the plugin and only its length is checked. A failure fails the poll. The default rejects every topic.
  [[nodiscard]] virtual CallResult<std::uint32_t> route(std::uint32_t output, std::string_view topic);
  [[nodiscard]] virtual bool takes_blocks() const { return false; }
  // As append(), for all rows or none. Without a result the block is declined, and the source appends its rows as records.
  [[nodiscard]] virtual std::optional<AppendAnswer> append_block(const blocks::Block& /*block*/, std::uint32_t /*output*/,
                                                                 std::optional<PartitionIndex> /*partition*/) {
    return std::nullopt;
  }
};

// What the log holds of a source.
struct SavedState {
  std::uint32_t version = 0;
  Bytes bytes;
};

struct PollRequest {
  std::uint32_t records_max = 1000;
  std::uint64_t bytes_max = 4ULL << 20;  // keys, payloads and headers; one record is taken even if it is larger
  Clock::Monotonic wait_until{0};
  std::uint64_t batch_id = 0;    // increasing; names the records in on_result()
  std::uint32_t partitions = 0;  // of the first output; 0 = unknown
};

// The split of an origin that has no parts.
inline constexpr std::string_view kWholeOrigin;

struct PollReport {
  std::uint32_t records = 0;  // taken or refused by the RecordSink
  std::uint64_t bytes = 0;
  bool full = false;                 // a record was turned away: poll again without waiting
  std::optional<std::string> split;  // whose records and state these are; there if anything is
  std::optional<ByteVector> state;   // holds once all these records are in the log; absent = unchanged
  std::optional<Outcome> failure;    // then the caller drops what the poll appended, and its state
  bool result_requested = false;     // the source wants on_result() even without records

  // Whether the caller owes the source an on_result() for this poll.
  [[nodiscard]] bool needs_result() const { return !failure && (records > 0 || result_requested); }
};

// A source of a plugin. Everything it returns is checked; nothing it returns or throws harms the process.
// Thread: as SinkInstance. Life: create → [migrate_state] → open → list_splits → (migrate_state | assign_split | poll | on_result | pause |
// resume | list_splits)* → close → destruction.
class SourceInstance final : public Instance {
 public:
  [[nodiscard]] static CallResult<std::unique_ptr<SourceInstance>> create(std::shared_ptr<LoadedPlugin> plugin, std::string_view connector,
                                                                          InstanceOptions options);
  [[nodiscard]] static CallResult<std::unique_ptr<SourceInstance>> create(const sluice_connector_factory& factory, std::uint32_t index,
                                                                          InstanceOptions options);

  // A state of an older version, in the version of the descriptor.
  [[nodiscard]] CallResult<ByteVector> migrate_state(const SavedState& from, const CallOptions& call);
  [[nodiscard]] CallResult<void> open(std::string_view config_json, const std::optional<SavedState>& state, const CallOptions& call);
  // False: it reads its origin as a whole, whatever its configuration says.
  [[nodiscard]] bool may_have_splits() const;
  // The parts of the origin as they are now, or kWholeOrigin alone: always or never, as long as the instance lives. Between batches only:
  // what is not named has ended, and is not polled any more.
  [[nodiscard]] CallResult<std::set<std::string, std::less<>>> list_splits(const CallOptions& call);
  // Whether the source has said since the last time that there are others. [any thread]
  [[nodiscard]] bool splits_changed();
  // From now on polls may be of this one. `state` is of the descriptor's version.
  [[nodiscard]] CallResult<void> assign_split(const std::string& name, const std::optional<SavedState>& state, const CallOptions& call);
  [[nodiscard]] PollReport poll(const PollRequest& request, RecordSink& records, const CallOptions& call);
  [[nodiscard]] CallResult<void> on_result(std::uint64_t batch_id, bool acknowledged, const CallOptions& call);
  [[nodiscard]] CallResult<void> pause(const CallOptions& call);
  [[nodiscard]] CallResult<void> resume(const CallOptions& call);
  [[nodiscard]] CallResult<void> close(const CallOptions& call);

 private:
  struct Core;
  explicit SourceInstance(std::unique_ptr<Core> core);
  using MakeTable = std::function<const sluice_source*(const sluice_host* host, const sluice_outcome_writer* failure)>;
  [[nodiscard]] static CallResult<std::unique_ptr<SourceInstance>> create(std::unique_ptr<Core> core, const MakeTable& make);
  [[nodiscard]] Core& core() const;
};

}  // namespace sluice::plugin
