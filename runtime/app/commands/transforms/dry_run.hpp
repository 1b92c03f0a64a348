// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <memory>
#include <vector>

#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/transforms/step_notices.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::app {

// A connector's transforms outside the daemon, with the limits that the daemon applies.
class DryRun {
 public:
  struct Report {
    pipeline::RecordOutputs outputs{};
    std::vector<transform::StepTrace> steps{};
  };

  [[nodiscard]] static Result<DryRun> load(const std::filesystem::path& config_file, const std::string& key);
  [[nodiscard]] const config::ConnectorConfig& connector() const { return connector_; }
  [[nodiscard]] Report run(const RecordView& record, std::string_view topic, std::string_view stream = {});
  // The conditions that the records so far would raise in the daemon.
  [[nodiscard]] std::vector<plugin::Condition> conditions();

 private:
  config::ConnectorConfig connector_;
  std::unique_ptr<transform::Chain> chain_;
  std::unique_ptr<pipeline::StepNotices> notices_;
};

}  // namespace sluice::app
