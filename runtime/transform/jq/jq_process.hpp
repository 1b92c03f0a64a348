// SPDX-License-Identifier: Apache-2.0
// The sluice-jq process of one jq step.
#pragma once

#include <sluice/duration.hpp>
#include <sluice/size.hpp>
#include <string>

#include "runtime/transform/worker/worker_process.hpp"

namespace sluice::transform {

struct JqSettings {
  std::string worker{};
  std::string program{};
  bool metadata = false;
  Duration timeout{};
  Size memory{};
};

class JqProcess final : public WorkerProcess {
 public:
  explicit JqProcess(JqSettings settings);

 private:
  [[nodiscard]] Result<std::string_view> load() override;
  [[nodiscard]] Error explain_exit(int status) const override;

  JqSettings settings_;
};

}  // namespace sluice::transform
