// SPDX-License-Identifier: Apache-2.0
// A connector's transforms: decode once, apply each step in order, encode once.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/entry/record.hpp"
#include "runtime/transform/codec.hpp"

namespace sluice::transform {

struct ChainOptions {
  CodecFactory codecs{};
  std::string jq_worker{};  // path of sluice-jq; empty means beside the running program
  std::string directory{};  // relative paths of steps start here
};

// Starts an output topic that is the name a sink's routers gave the record, and no topic of the log.
inline constexpr char kSinkRouteMark = '/';

struct Output {
  RecordView record{};       // the first output keeps the input's id; later ones get ids derived from it and their position
  std::string_view topic{};  // the input's topic unless a step changed it
};

struct Failure {
  std::string step;  // a format's setting, such as "input_format", or such as "transforms[2] (mask)"
  Error error;       // kind kRetry: run the record again later; otherwise apply the failure policy
};

// A failure that the step's `on_error` absorbed.
struct ToleratedFailure {
  std::string step;
  Error error;
  bool dropped = false;  // otherwise the record went on without this step
};

// What a step has seen of one of its fields since the last report.
struct FieldReport {
  std::string step{};
  std::string path{};
  bool found = false;  // if so, this is the last report on the field
  std::uint64_t misses = 0;
  std::string similar{};  // the path of a field that the user may have meant, or empty
  bool hides = false;     // the step hides sensitive data
};

// The records after one step, for preview.
struct StepTrace {
  std::string step{};
  std::vector<std::string> records{};  // each is JSON: {"value", "key", "headers", "timestamp", "topic"}
};

// What became of one record. A failed record has no outputs. No outputs and no failure means that it was filtered out.
struct Transformed {
  std::span<const Output> outputs{};
  std::optional<Failure> failure{};
  std::vector<StepTrace> trace{};
  std::vector<ToleratedFailure> tolerated{};  // at most one per step
};

// Where a sink's record was first stored.
struct RecordPlace {
  std::uint32_t partition = 0;
  std::uint64_t offset = 0;
};

struct RunOptions {
  std::string_view topic{};
  std::string_view stream{};  // if empty, that of the connector's first topic
  bool trace = false;
  // When the log stored each record. It is the $timestamp of a record without an origin time. If empty, the current time is.
  std::span<const TimestampUs> stored_at{};
  std::span<const RecordPlace> places{};  // one per record, or empty outside a sink
  // A record is a duplicate only of an earlier one in the same scope. Without a scope, no record is.
  std::optional<std::uint64_t> scope = 0;
  bool is_repeatable = false;  // `add_fields` takes `stored_at` as the current time, and derives its UUIDs from the payload
};

// One thread uses a chain at a time; make one per worker.
class Chain {
 public:
  // Views in the result are valid only during the call.
  using Receiver = std::function<void(std::size_t index, const Transformed& result)>;

  // `config_json` is {"input_format": F, "transforms": [{"type": ...}, ...], "output_format": F}. Each key is optional,
  // as are "input_key_format" and "output_key_format". With "describe_fields": true, records get the types that the steps know.
  // F is a type name or {"type": ..., options}. Compiles every pattern and program.
  [[nodiscard]] static Configured<std::unique_ptr<Chain>> create(std::string_view config_json, const ChainOptions& options = {});

  virtual ~Chain() = default;
  // Calls `receive` once per record, in order. Blocks. Pass whole batches: a jq step costs a process round trip per call.
  virtual void run(std::span<const RecordView> records, const RunOptions& options, const Receiver& receive) = 0;
  // The number of records in all finished runs, which is the position of the next record.
  [[nodiscard]] virtual std::uint64_t position() const = 0;
  // Makes steps forget the records at and after `position`, so that they are no duplicates of themselves when they come again. Call it
  // whenever outputs are discarded. A receiver may call it for its own record. The chain forgets a failed record by itself.
  virtual void forget_from(std::uint64_t position) = 0;
  // True if a step can change the topic.
  [[nodiscard]] virtual bool routes() const = 0;
  // True if the chain runs in this process, never waits, and a record's result does not depend on the records before it.
  [[nodiscard]] virtual bool is_stateless() const = 0;
  // The fields that steps found for the first time since the last call, and those that they have only missed so far.
  [[nodiscard]] virtual std::vector<FieldReport> take_field_reports() = 0;
  // Makes the running jq step or registry request and all later ones fail with a kRetry error. [any thread]
  virtual void cancel() = 0;
};

}  // namespace sluice::transform
