// SPDX-License-Identifier: Apache-2.0
#include "indexes.hpp"

#include <algorithm>
#include <utility>

#include <sluice/json_writer.hpp>

namespace sluice::meilisearch_sink {
namespace {

constexpr std::size_t kUploadBytes = 8U << 20U;
constexpr std::size_t kIdsPerRequest = 10'000;

}  // namespace

const HttpResult& Indexes::get(const std::string& path, const HttpQuery& query) {
  if (may_have_tasks_) tasks_.await_earlier();
  may_have_tasks_ = false;
  context_.wake();  // an isolated sink must show that a long call is alive
  return api_.send({.url = api_.url_of(path, query)});
}

// A proxy's 404 must not look like a lost index.
std::optional<JsonResponse> Indexes::look_up(const std::string& path) {
  const HttpResult& result = get(path, {});
  const std::string code = result.status == 404 ? error_field(result, "code") : "";
  if (code == "index_not_found" || code == "document_not_found") return std::nullopt;
  return JsonResponse(result, {});
}

void Indexes::run(std::string_view method, const std::string& path, std::string_view json, const HttpQuery& query,
                  std::string_view harmless_code) {
  if (std::exchange(may_have_tasks_, true)) tasks_.await_earlier();
  const auto failure = tasks_.await(tasks_.enqueue(method, path, json, query));
  may_have_tasks_ = false;
  if (failure && (harmless_code.empty() || failure->code != harmless_code)) throw OutcomeError(failure->outcome);
}

std::optional<Index> Indexes::find(const std::string& name) {
  const auto found = look_up("/indexes/" + name);
  if (!found) return std::nullopt;
  const JsonValue index = found->json();
  return Index{.name = name, .primary_key = std::string(index["primaryKey"].text()), .created_at = std::string(index["createdAt"].text())};
}

void Indexes::create(const Index& index) {
  if (find(index.name)) return;
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("uid").string(index.name);
  if (!index.primary_key.empty()) json.key("primaryKey").string(index.primary_key);
  json.end_object();
  run("POST", "/indexes", body, {}, "index_already_exists");
}

void Indexes::hide(const Index& index) {
  std::string body;
  JsonWriter json(body);
  json.begin_object();
  for (const char* list : {"searchableAttributes", "displayedAttributes"})
    json.key(list).begin_array().string(index.primary_key).end_array();
  json.end_object();
  run("PATCH", "/indexes/" + index.name + "/settings", body);
}

void Indexes::swap(const std::string& one, const std::string& other) {
  std::string body;
  JsonWriter(body).begin_array().begin_object().key("indexes").begin_array().string(one).string(other).end_array().end_object().end_array();
  run("POST", "/swap-indexes", body);
}

void Indexes::drop(const std::string& name) {
  if (find(name)) run("DELETE", "/indexes/" + name, "", {}, "index_not_found");
}

std::optional<JsonResponse> Indexes::document(const Index& index, std::string_view id) {
  return look_up("/indexes/" + index.name + "/documents/" + url_encode(id));
}

JsonResponse Indexes::page(const Index& index, std::size_t offset, std::size_t limit, HttpQuery query) {
  query.emplace_back("offset", std::to_string(offset));
  query.emplace_back("limit", "");
  for (;; limit = (limit + 7) / 8) {
    query.back().second = std::to_string(limit);
    const HttpResult& result = get("/indexes/" + index.name + "/documents", query);
    if (!result.body_cut || limit == 1) return {result, {}};
  }
}

void Indexes::upload(std::string_view method, const Index& index, std::span<const std::string> documents) {
  for (auto next = documents.begin(); next != documents.end();) {
    std::string body;
    JsonWriter json(body);
    json.begin_array().raw(*next++);
    while (next != documents.end() && body.size() + next->size() < kUploadBytes) json.raw(*next++);
    json.end_array();
    run(method, "/indexes/" + index.name + "/documents", body, {{"primaryKey", index.primary_key}});
  }
}

void Indexes::remove(const Index& index, std::span<const std::string> ids) {
  for (std::size_t start = 0; start < ids.size(); start += kIdsPerRequest) {
    std::string body;
    JsonWriter json(body);
    json.begin_array();
    for (const std::string& id : ids.subspan(start, std::min(kIdsPerRequest, ids.size() - start))) json.string(id);
    json.end_array();
    run("POST", "/indexes/" + index.name + "/documents/delete-batch", body);
  }
}

}  // namespace sluice::meilisearch_sink
