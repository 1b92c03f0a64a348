// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "database.hpp"
#include "table_events.hpp"

namespace sluice::mongodb_source {

// Sends the current version of changed documents. One query reads all those of a collection, where the server's own lookup would run a
// query for each event, fail above 16 MiB, and miss a document whose shard key has changed.
class Lookups {
 public:
  struct Request {
    bool is_insert = false;   // a sink that is loading a snapshot ignores the update of a row that it lacks
    bool may_delete = false;  // otherwise a missing document is left to its own delete event
    std::int64_t time_us = 0;
  };

  [[nodiscard]] bool empty() const { return pending_.empty(); }
  void add(const std::string& collection, std::string key, Request request);
  // Withdraws the request for a document whose whole state a later event has. Returns whether that was a request for an insert.
  bool withdraw(const std::string& collection, const std::string& key);
  // Sends the documents of a few responses. Requests must not be added until all have been served.
  void serve_some(Database& database, TableEvents& events);
  // Call it before the database is destroyed.
  void clear();

 private:
  struct Result {
    std::string collection;
    std::string key;
    Request request;
    std::string document;  // BSON; empty if it is missing
  };

  // Reads one response for the first collection, and returns the size of its documents.
  std::size_t fetch(Database& database, const TableEvents& events, std::vector<Result>& results);

  std::map<std::string, std::unordered_map<std::string, Request>> pending_;  // by collection and key
  std::optional<Cursor> cursor_;                                             // of the first collection
};

}  // namespace sluice::mongodb_source
