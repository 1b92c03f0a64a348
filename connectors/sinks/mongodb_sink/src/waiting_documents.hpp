// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <unordered_map>

#include "bulk_writer.hpp"
#include "database.hpp"

namespace sluice::mongodb_sink {

// Writes copied documents to a collection with unique indexes. Under a collation, the index of `_id` is one of them.
//
// A mirror's documents show different moments, so two can have the same unique value although the source never had both. A rejected
// document waits in a side collection until a later change frees its value, or supersedes it. No other document is removed for it.
// A condition reports a document that keeps waiting. Every function can be repeated after a crash.
class WaitingDocuments {
 public:
  // The references outlive this object.
  WaitingDocuments(Database& database, const Settings& settings, const Context& context)
      : database_(database), settings_(settings), context_(context) {}

  // These three may be called outside the mirror's calls. The first says that another worker may have written the collections.
  void expect_changes() { is_loaded_ = false; }
  void begin_batch(std::int64_t event_time_us);
  void end_batch();

  // Call it before each transaction. It retries the documents whose turn has come.
  void tend();
  // Whether the operations must go through write(), even if the server would accept them.
  [[nodiscard]] bool concerns(const std::string& collection, std::span<const Operation> operations);
  // Applies the last operation of each document, which is a delete or has the whole document.
  void write(const std::string& collection, std::span<const Operation> operations);
  void retry(const std::string& collection);
  // Forgets the collection's waiting documents, because it is gone or gets a new snapshot.
  void discard(const std::string& collection);

 private:
  struct Wait {
    std::int64_t since_us = 0;
    bool has_old_version = true;  // the collection may have one
  };
  struct Queue {
    std::unordered_map<std::string, Wait> documents;  // by key; it lists at least those of the side collection
    std::string reason;
    std::size_t operations_since_retry = 0;
    std::int64_t retry_at_us = 0;
    std::int64_t lagged_at_us = 0;  // when the sink last got an event from before the longest wait
  };

  // Returns the rejections, by the index of their document.
  [[nodiscard]] std::map<std::size_t, Rejection> replace_each(const std::string& collection, std::span<const Document* const> documents);
  void delete_each(const std::string& collection, std::span<const Document* const> documents);
  void retry_once(const std::string& collection, Queue& queue);
  [[nodiscard]] bool delete_old_versions(const std::string& collection, Queue& queue);
  void show(const std::string& collection, const Queue& queue);
  // Call it with `mutex_` locked.
  void publish_conditions() const;

  Database& database_;
  const Settings& settings_;
  const Context& context_;
  std::map<std::string, Queue> queues_;  // by collection
  std::atomic<bool> is_loaded_ = false;
  std::atomic<std::int64_t> oldest_event_us_ = INT64_MAX;  // since the last tend()
  std::mutex mutex_;                                       // guards the members below
  std::map<std::string, Condition> conditions_;            // by collection
  bool is_in_batch_ = false;
};

}  // namespace sluice::mongodb_sink
