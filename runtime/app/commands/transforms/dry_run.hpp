// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/app/commands/transforms/selection.hpp"
#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/transforms/step_notices.hpp"
#include "runtime/transform/chain.hpp"
#include "runtime/transform/events/event_rule.hpp"

namespace sluice::app {

// The transforms of a job or of one connector outside the daemon, with the limits that the daemon applies.
class DryRun {
 public:
  struct Input {
    Record record{};
    std::optional<TimestampUs> read_at{};    // replaces the current time
    std::optional<std::string> rejection{};  // why the source refused the record
    bool is_stored = false;                  // it comes from the topic, so a job's source has transformed it already
  };

  // What one connector made of one record.
  struct Stage {
    const config::ConnectorConfig* connector = nullptr;
    Record input{};
    client::TopicName topic{};  // of the input
    pipeline::RecordOutputs outputs{};
    std::vector<transform::StepTrace> steps{};
    bool is_retried = false;  // the failure is not the record's fault
  };

  struct Report {
    Stage first{};  // of the job's source, or of the only connector
    // One for each output of the source and each sink that reads its topic. The outputs are what the plugin gets.
    std::vector<Stage> deliveries{};
  };

  // `source` is the key or the NAME of a job's source, and may be empty if it has only one.
  [[nodiscard]] static Result<DryRun> create(const DryRunSelection& selection, const std::string& source = {});

  [[nodiscard]] bool is_job() const { return is_job_; }
  // The job's source, or the only connector.
  [[nodiscard]] const config::ConnectorConfig& connector() const { return ends_.front().config; }
  [[nodiscard]] std::vector<std::string> sink_keys() const;
  [[nodiscard]] Report run(const Input& input, const client::TopicName& topic, TimestampUs now);
  // The conditions that the records so far would raise in the daemon.
  [[nodiscard]] std::vector<plugin::Condition> conditions();

 private:
  struct End {
    config::ConnectorConfig config{};
    std::unique_ptr<transform::Chain> chain{};  // null without transforms and formats
    std::unique_ptr<transform::EventRule> events{};
    std::unique_ptr<pipeline::StepNotices> notices{};

    [[nodiscard]] Stage pass(const RecordView& record, const client::TopicName& topic) const;
    [[nodiscard]] Stage apply_steps(const RecordView& record, const client::TopicName& topic, TimestampUs now) const;
    // Returns what the sink's plugin gets, if `stage` is the result of its steps.
    [[nodiscard]] Stage deliver(const Stage& stage, TimestampUs now) const;
  };

  [[nodiscard]] Result<void> add_end(const config::ConnectorConfig& connector);

  std::vector<End> ends_;  // the source, if any, and then the sinks
  bool is_job_ = false;
};

// The record's own time, or else `now`.
[[nodiscard]] inline TimestampUs event_time_of(const Record& record, TimestampUs now) {
  return record.origin_timestamp.value() != 0 ? record.origin_timestamp : now;
}

}  // namespace sluice::app
