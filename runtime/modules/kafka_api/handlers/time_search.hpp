// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <stop_token>
#include <vector>

#include "core/client/client.hpp"
#include "core/storage/io_queue.hpp"
#include "runtime/modules/kafka_api/broker/call.hpp"

namespace sluice::kafka_api {

// Finds records by the timestamps that producers gave them, which have no order. It scans a partition once, as far as a search needs, and
// keeps the highest timestamp of each range in memory (ADR 44).
class TimeSearch {
 public:
  static constexpr std::int64_t kHighest = -3;  // ListOffsets' request for the record with the highest timestamp

  struct Query {
    client::PartitionRef partition;
    bool log_append_time = false;
    Offset first;
    Offset next;
    std::int64_t millis = 0;
    std::chrono::steady_clock::time_point deadline;
  };
  struct Match {
    Offset offset;
    std::int64_t millis = 0;
  };

  TimeSearch(client::Client& client, std::stop_token stop) : client_(client), stop_(std::move(stop)) {}

  // Runs the task on the search's thread.
  void run(Task task) { thread_.run(std::move(task)); }
  // The first record at or after the time. Errors: those of a read; base.timeout, after which a retry continues the scan. [in run()]
  [[nodiscard]] Result<std::optional<Match>> find(const Query& query);

 private:
  struct Range {
    Offset from;
    Offset to;
    std::int64_t highest = INT64_MIN;  // an upper bound: retention and compaction remove records
  };
  struct Scan {
    std::optional<Match> match{};
    std::optional<Match> highest{};
  };

  [[nodiscard]] std::vector<Range>& ranges_of(const Query& query);
  [[nodiscard]] Result<Scan> scan(const Query& query, Range& range, bool is_new);
  [[nodiscard]] Result<std::optional<Match>> find_highest(const Query& query, std::vector<Range>& ranges);

  client::Client& client_;
  std::stop_token stop_;
  std::map<std::pair<client::PartitionRef, bool>, std::vector<Range>> ranges_;
  storage::IoThreads thread_{1};
};

}  // namespace sluice::kafka_api
