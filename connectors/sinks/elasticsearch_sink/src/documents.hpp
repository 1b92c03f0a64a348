// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "bulk_api.hpp"

namespace sluice::elasticsearch_sink {

struct Document {
  std::string index = {};
  std::string id = {};
  std::string source = {};  // JSON
};

// Reads and rewrites indexes page by page. Unlike _reindex and _update_by_query, each request fits in the timeout, needs no scripting,
// and leaves nothing running on the server after a failure. A missing index has no documents.
class Documents {
 public:
  static constexpr std::size_t kPageSize = 1000;
  struct Page {
    std::vector<Document> documents = {};  // without their sources
    std::string cursor = {};               // empty at the end
  };

  Documents(Cluster& cluster, BulkApi& api) : cluster_(cluster), api_(api) {}

  // Returns false if the index is missing.
  bool refresh(const std::string& index);
  // Refreshes the index, and returns any of its documents.
  [[nodiscard]] std::vector<Document> sample(const std::string& index, std::size_t size, bool with_sources);
  // Refreshes the index for the first page, which also sets the size of the others.
  [[nodiscard]] Page scroll(const std::string& index, std::string_view cursor, std::size_t size);
  // Stops when `visit` returns false.
  void scan(const std::string& index, const std::function<bool(std::vector<Document>)>& visit);
  // Returns those that exist. Needs no refresh.
  [[nodiscard]] std::vector<Document> get(std::span<const Document> wanted, bool with_sources = true);

  // These throw RecordError if the server rejects a document.
  void put(std::span<const Document> documents);
  void remove(std::span<const Document> documents);
  void clear(const std::string& index);
  void copy(const std::string& from, const std::string& to, const std::function<void(std::string&)>& change_source);

 private:
  [[nodiscard]] std::vector<Document> hits_of(const HttpResult& response, JsonValue root) const;
  void close(std::string_view cursor);
  void send(BulkBody& body);

  Cluster& cluster_;
  BulkApi& api_;
  JsonDocument response_;
};

}  // namespace sluice::elasticsearch_sink
