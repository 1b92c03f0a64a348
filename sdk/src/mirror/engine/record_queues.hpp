// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include <sluice/mirror/store.hpp>

namespace sluice::mirror {

// One transaction's view of a connector's named queues of packed records. The caller holds a lock that covers the queue.
class RecordQueues {
 public:
  explicit RecordQueues(Store& store) : store_(store) {}

  void push(const std::string& queue, const Record& record);
  // Passes the oldest records to `receive` and removes them. Stops soon after `bytes_max`, or before a record for which `receive` returns
  // false. Returns true if the queue is now empty.
  bool take(const std::string& queue, std::size_t bytes_max, const std::function<bool(const Record&)>& receive);
  void discard(const std::string& queue);
  // Stores the pushed records.
  void save();

 private:
  Store& store_;
  std::map<std::string, std::string> pushed_;
  std::size_t pushed_bytes_ = 0;
};

}  // namespace sluice::mirror
