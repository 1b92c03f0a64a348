// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::sql {

// One transaction's view of a connector's named queues in kHeldTable. A queue is a stream of packed records, cut into rows of at most
// 1 MiB. The caller holds a lock that covers the queue.
class RecordQueues {
 public:
  RecordQueues(Session& sql, MirrorTarget& target, std::string_view connector)
      : sql_(sql), target_(target), connector_(sql.literal(connector)) {}

  void push(const std::string& queue, const Record& record);
  // Passes the oldest records to `receive` and removes them. Stops soon after `bytes_max`, or before a record for which `receive` returns
  // false. Returns true if the queue is now empty.
  bool take(const std::string& queue, std::size_t bytes_max, const std::function<bool(const Record&)>& receive);
  void discard(const std::string& queue);
  // Stores the pushed records.
  void save();

 private:
  [[nodiscard]] std::string where(const std::string& queue) const;
  // Removes the queue's first bytes.
  void remove_front(const std::string& queue, std::size_t bytes);

  Session& sql_;
  MirrorTarget& target_;
  const std::string connector_;
  std::map<std::string, std::string> pushed_;
  std::size_t pushed_bytes_ = 0;
};

}  // namespace sluice::sql
