// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include <sluice/mirror/store.hpp>

namespace sluice::mirror {

// One transaction's view of a connector's named queues of packed records. The caller holds a lock that covers the queue.
class RecordQueues {
 public:
  explicit RecordQueues(Store& store) : store_(store) {}

  void push(const std::string& queue, const Record& record);
  // Passes the oldest records to `receive` and removes them. Stops soon after `bytes_max`, or before a record for which `receive` returns
  // false. Returns true if the queue is now empty. The records that are not saved yet come last.
  bool take(const std::string& queue, std::size_t bytes_max, const std::function<bool(const Record&)>& receive);
  void discard(const std::string& queue);
  // Stores the pushed records.
  void save();

 private:
  using Receiver = std::function<bool(const Record&)>;

  bool take_stored(const std::string& queue, std::size_t bytes_max, const Receiver& receive);

  Store& store_;
  std::map<std::string, std::string> pushed_;
  std::size_t pushed_bytes_ = 0;
  std::set<std::string> emptied_;  // the queues that have no records in the Store
};

}  // namespace sluice::mirror
