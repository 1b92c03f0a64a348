// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>
#include <sluice/outcome.hpp>

namespace sluice::kafka {

// The Kafka topic of each record of a batch.
class Routes {
 public:
  Routes(NameTemplate& topic, const Batch& batch);
  Routes(const Routes&) = delete;
  Routes& operator=(const Routes&) = delete;

  // Null if the record gives no valid name. Equal names have the same address.
  [[nodiscard]] const std::string* topic_of(std::uint32_t index) const { return topics_[index]; }
  [[nodiscard]] const Outcome& error_of(std::uint32_t index) const { return errors_.at(index); }

 private:
  std::set<std::string> names_;
  std::vector<const std::string*> topics_;
  std::map<std::uint32_t, Outcome> errors_;
};

}  // namespace sluice::kafka
