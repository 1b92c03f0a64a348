// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/clock.hpp"
#include "core/entry/record.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::pipeline {

struct TransformStatus;

// Limits the output of one record, and of one poll or read.
inline constexpr std::uint64_t kTransformedBytesMax = 32ULL << 20;

// What the transforms made of one record.
struct RecordOutputs {
  struct Part {
    Record record;
    std::optional<std::string> topic{};  // set if a step changed it; in a sink, the routed Kafka name
  };
  std::vector<Part> parts{};
  std::uint64_t bytes = 0;                           // of the parts, including their overhead in the log
  std::unique_ptr<const plugin::Outcome> failure{};  // if set, there are no parts

  [[nodiscard]] bool filtered() const { return parts.empty() && !failure; }
};
using SharedOutputs = std::shared_ptr<const RecordOutputs>;

// The same as views, which are valid while the chain's result is.
struct OutputViews {
  std::span<const transform::Output> parts{};
  std::uint64_t bytes = 0;
  std::unique_ptr<const plugin::Outcome> failure{};
};

// Applies the connector's size and topic limits to a chain's result for a record of `topic`, and copies it.
[[nodiscard]] RecordOutputs check_outputs(const transform::Transformed& result, std::string_view topic,
                                          const config::ConnectorConfig& config);

// Each span has one entry per record. The last two are empty in a source.
struct TransformInputs {
  std::span<const RecordView> records{};
  std::span<const std::string_view> streams{};
  std::span<const std::string_view> topics{};
  std::span<const TimestampUs> stored_at{};
  std::span<const transform::RecordPlace> places{};
};

// Runs a connector's transforms with bounded memory. Worker thread only, except cancel().
class RecordTransformer {
 public:
  // `config` and `clock` outlive the transformer.
  [[nodiscard]] static Result<std::unique_ptr<RecordTransformer>> create(const config::ConnectorConfig& config,
                                                                         std::shared_ptr<TransformStatus> status, const Clock& clock);
  RecordTransformer(const config::ConnectorConfig& config, std::unique_ptr<transform::Chain> chain, std::shared_ptr<TransformStatus> status,
                    const Clock& clock);
  ~RecordTransformer();

  // Returns the results of the longest prefix that fits kTransformedBytesMax, which is at least one record.
  // An error is retryable and not the fault of a record.
  [[nodiscard]] Result<std::vector<SharedOutputs>> run(const TransformInputs& inputs, std::optional<std::uint64_t> scope = 0);
  // As run(), without copies: passes each result to `consume`, until that returns false. Returns the number of results that it took.
  // After an error, the caller must discard them.
  using Consumer = std::function<bool(std::size_t index, OutputViews& outputs)>;
  [[nodiscard]] Result<std::size_t> stream(const TransformInputs& inputs, const Consumer& consume, std::optional<std::uint64_t> scope = 0);
  [[nodiscard]] bool is_stateless() const;
  [[nodiscard]] bool routes() const;
  // A record can be a duplicate only within its `scope`. A sink needs a new one whenever it starts to read a partition.
  [[nodiscard]] std::uint64_t new_scope() { return ++last_scope_; }
  // To discard results, take the position before run() and forget from there. Otherwise the records are duplicates when they come again.
  [[nodiscard]] std::uint64_t position() const;
  void forget_from(std::uint64_t position);
  void cancel();

 private:
  const config::ConnectorConfig& config_;
  std::unique_ptr<transform::Chain> chain_;
  std::shared_ptr<TransformStatus> status_;
  const Clock& clock_;
  std::uint64_t last_scope_ = 0;
};

}  // namespace sluice::pipeline
