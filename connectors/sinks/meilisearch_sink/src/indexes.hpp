// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tasks.hpp"

namespace sluice::meilisearch_sink {

struct Index {
  std::string name;
  std::string primary_key;  // empty if the index has none yet
  std::string created_at = {};
};

// The requests of a mirror. A write returns when its task has succeeded.
class Indexes {
 public:
  // With `awaits_earlier_writes`, reads also see the tasks that an earlier process has left unfinished.
  Indexes(HttpApi& api, const Context& context, bool awaits_earlier_writes)
      : api_(api), context_(context), tasks_(api, context), may_have_tasks_(awaits_earlier_writes) {}

  [[nodiscard]] std::optional<Index> find(const std::string& name);
  // Does nothing if the index exists.
  void create(const Index& index);
  // Lets searches match and show only the primary key, which also saves the work of indexing.
  void hide(const Index& index);
  void swap(const std::string& one, const std::string& other);
  // Does nothing if the index is missing.
  void drop(const std::string& name);

  [[nodiscard]] std::optional<JsonResponse> document(const Index& index, std::string_view id);
  // The member `results` has up to `limit` documents, and none only at the end. A write can move a document to another offset.
  [[nodiscard]] JsonResponse page(const Index& index, std::size_t offset, std::size_t limit, HttpQuery query = {});

  // Each document is a JSON object with the primary key. `merge` keeps the other fields, and creates a missing document.
  void replace(const Index& index, std::span<const std::string> documents) { upload("POST", index, documents); }
  void merge(const Index& index, std::span<const std::string> documents) { upload("PUT", index, documents); }
  void remove(const Index& index, std::span<const std::string> ids);
  void clear(const Index& index) { run("DELETE", "/indexes/" + index.name + "/documents", ""); }

 private:
  [[nodiscard]] const HttpResult& get(const std::string& path, const HttpQuery& query);
  [[nodiscard]] std::optional<JsonResponse> look_up(const std::string& path);
  void run(std::string_view method, const std::string& path, std::string_view json, const HttpQuery& query = {},
           std::string_view harmless_code = {});
  void upload(std::string_view method, const Index& index, std::span<const std::string> documents);

  HttpApi& api_;
  const Context& context_;
  TaskQueue tasks_;
  bool may_have_tasks_;
};

}  // namespace sluice::meilisearch_sink
