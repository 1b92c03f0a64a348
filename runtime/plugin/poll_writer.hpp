// SPDX-License-Identifier: Apache-2.0
// The host's side of one poll: takes what the source hands out, checks it, and passes it on. Internal to runtime/plugin and the
// plugin's side of runtime/plugin/isolation.
#pragma once

#include <sluice/abi/source.h>

#include "runtime/plugin/host_splits.hpp"
#include "runtime/plugin/source_instance.hpp"

namespace sluice::plugin {

// Lives for one poll, on the worker's thread.
class PollWriter {
 public:
  // `splits`: those of the instance; null: the source reads its origin as a whole.
  PollWriter(const PollRequest& request, RecordSink& records, const InstanceOptions& options, const std::vector<std::string>& secrets,
             const HostSplits* splits);
  PollWriter(const PollWriter&) = delete;
  PollWriter& operator=(const PollWriter&) = delete;

  [[nodiscard]] const sluice_source_writer* writer() const { return &writer_; }
  [[nodiscard]] std::optional<Outcome>& outcome() { return outcome_; }
  // Everything of the poll is of this split.
  [[nodiscard]] sluice_status begin_split(sluice_text name) noexcept;
  // Empty until it is known.
  [[nodiscard]] const std::optional<std::string>& split() const { return report_.split; }
  // The functions of sluice.poll-options/1.
  [[nodiscard]] sluice_status set_topic(sluice_text topic) noexcept;
  [[nodiscard]] sluice_status request_result() noexcept;
  [[nodiscard]] std::uint32_t partition_count() const { return request_.partitions; }
  // The functions of sluice.blocks/1.
  [[nodiscard]] bool takes_blocks() const { return records_.takes_blocks(); }
  [[nodiscard]] std::int32_t append_block(sluice_bytes bytes, std::uint32_t output, std::int32_t partition) noexcept;
  // As sluice.record-limit/1 defines it.
  [[nodiscard]] std::uint64_t max_record_bytes() const;
  // Where the next append goes; empty for the output's own topic.
  [[nodiscard]] const std::string& topic() const { return topic_; }
  // Applies failure.record to the next appended record. The process protocol uses it; the ABI has sluice.rejection/1.
  // Returns false unless `writer` belongs to a PollWriter and `why` is a permanent error of a record.
  [[nodiscard]] static bool reject_next(const sluice_source_writer& writer, const sluice_outcome& why);
  // `failure`: the verdict on the call's status.
  [[nodiscard]] PollReport finish(std::optional<Outcome> failure);

 private:
  static std::int32_t on_append(void* self, const sluice_record* record, std::uint32_t output, std::int32_t partition) noexcept;
  static sluice_status on_set_state(void* self, sluice_bytes state) noexcept;
  static void on_fail(void* self, const sluice_outcome* outcome) noexcept;

  [[nodiscard]] std::int32_t append(const sluice_record& record, std::uint32_t output, std::int32_t partition);
  // Replaces `output` with that of the selected topic. A failure fails the poll.
  [[nodiscard]] bool route(std::uint32_t& output);
  [[nodiscard]] std::int32_t refuse(const RecordView& record, std::uint32_t output, const Outcome& why);
  [[nodiscard]] std::int32_t answer(AppendAnswer answer, std::int32_t if_taken, std::uint32_t output, std::int32_t partition);
  // What is wrong with the record's pointers, lengths and flags, or nothing.
  [[nodiscard]] static std::string malformed(const sluice_record& record);
  [[nodiscard]] std::int32_t blame(std::string text);

  const PollRequest& request_;
  RecordSink& records_;
  const InstanceOptions& options_;
  const std::vector<std::string>& secrets_;
  const HostSplits* splits_;
  sluice_source_writer writer_{};
  Headers headers_;
  std::string topic_;
  PollReport report_;
  std::uint64_t held_bytes_ = 0;  // as report_.bytes, but a block counts with its own size
  std::optional<Outcome> violation_;
  std::optional<Outcome> outcome_;
  std::optional<Outcome> rejection_;  // of the next record
  bool state_refused_ = false;
};

}  // namespace sluice::plugin
