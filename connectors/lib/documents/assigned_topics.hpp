// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>

#include <sluice/context.hpp>
#include <sluice/record.hpp>

namespace sluice::documents {

// The topics that a connector's workers in this process read. They show which names from {plain_name} conflict before any is written.
class AssignedTopics {
 public:
  using Filter = std::function<bool(std::string_view stream, std::string_view topic)>;

  explicit AssignedTopics(const Context& context);
  AssignedTopics(const AssignedTopics&) = delete;
  AssignedTopics& operator=(const AssignedTopics&) = delete;
  ~AssignedTopics();

  void assign(std::span<const Assignment> parts);
  void revoke(std::span<const Assignment> parts);
  [[nodiscard]] std::optional<std::string> find(const Filter& accepts) const;
  // Another topic that the name template `pattern` tells from `own` only by the topic's name, and that `has_same_name` accepts.
  [[nodiscard]] std::optional<std::string> find_rival(const Batch::Location& own, std::string_view pattern,
                                                      const Filter& has_same_name) const;

 private:
  struct Workers {
    std::mutex mutex;
    std::map<const AssignedTopics*, std::set<std::tuple<std::string, std::string, std::uint32_t>>> partitions;
  };

  const std::shared_ptr<Workers> workers_;
};

}  // namespace sluice::documents
