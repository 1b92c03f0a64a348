// SPDX-License-Identifier: Apache-2.0
#include "documents.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>

#include <sluice/json_writer.hpp>

namespace sluice::elasticsearch_sink {
namespace {

// A cursor is the number of remaining documents, a space and the scroll's id.
std::string scroll_request(std::string_view cursor, bool continues) {
  std::string body;
  JsonWriter json(body);
  json.begin_object();
  if (continues) json.key("scroll").string("5m");
  json.key("scroll_id").string(cursor.substr(cursor.find(' ') + 1)).end_object();
  return body;
}

Document document_of(JsonValue found) {
  Document document{.index = std::string(found["_index"].text()), .id = std::string(found["_id"].text())};
  if (found["_source"].exists()) found["_source"].append_json(document.source);
  return document;
}

}  // namespace

bool Documents::refresh(const std::string& index) {
  const HttpResult& response = cluster_.send("POST", index_path(index) + "/_refresh");
  if (is_missing_index(response)) return false;
  if (parse_response(response, response_)["_shards"]["failed"].as_int64() != 0) throw_http_error(response, "check the health of the index");
  return true;
}

std::vector<Document> Documents::hits_of(const HttpResult& response, JsonValue root) const {
  if (root["_shards"]["failed"].as_int64() != 0) throw_http_error(response, "check the health of the index");
  std::vector<Document> documents;
  for (const JsonValue hit : root["hits"]["hits"]) {
    documents.push_back(document_of(hit));
    if (hit["_routing"].exists()) {
      throw TransientError("elasticsearch.unavailable", "cannot mirror into an index with custom routing: " + documents.back().index);
    }
  }
  return documents;
}

std::vector<Document> Documents::sample(const std::string& index, std::size_t size, bool with_sources) {
  if (!refresh(index)) return {};
  const HttpResult& response = cluster_.send(
      "POST",
      fmt::format("{}/_search?size={}&sort=_doc&_source={}&allow_partial_search_results=false", index_path(index), size, with_sources));
  return hits_of(response, parse_response(response, response_));
}

Documents::Page Documents::scroll(const std::string& index, std::string_view cursor, std::size_t size) {
  if (cursor.empty() && !refresh(index)) return {};
  const HttpResult& response =
      cursor.empty()
          ? cluster_.send("POST", fmt::format("{}/_search?scroll=5m&size={}&sort=_doc&_source=false&allow_partial_search_results=false",
                                              index_path(index), std::min(size, kPageSize)))
          : cluster_.send("POST", "/_search/scroll", scroll_request(cursor, /*continues=*/true));
  const JsonValue root = parse_response(response, response_);
  Page page{.documents = hits_of(response, root)};
  std::int64_t remaining = root["hits"]["total"]["value"].as_int64().value_or(0);
  if (!cursor.empty()) std::from_chars(cursor.data(), cursor.data() + cursor.size(), remaining);
  remaining -= std::ssize(page.documents);
  // A request that was repeated on another node has skipped a page.
  if (page.documents.empty() && remaining > 0)
    throw ConnectorError("elasticsearch.unavailable", "a scroll has missed documents of " + index);
  page.cursor = fmt::format("{} {}", remaining, root["_scroll_id"].text());
  if (remaining <= 0) close(std::exchange(page.cursor, ""));
  return page;
}

void Documents::close(std::string_view cursor) {
  static_cast<void>(cluster_.send("DELETE", "/_search/scroll", scroll_request(cursor, /*continues=*/false)));
}

void Documents::scan(const std::string& index, const std::function<bool(std::vector<Document>)>& visit) {
  std::string cursor;
  try {
    for (bool more = true; more;) {
      Page page = scroll(index, cursor, kPageSize);
      cursor = std::move(page.cursor);
      more = visit(std::move(page.documents)) && !cursor.empty();
    }
  } catch (const OutcomeError& error) {
    // A held table is retried every second, and a node allows few open scrolls.
    if (error.outcome().scope == OutcomeScope::kRecord && !cursor.empty()) close(cursor);
    throw;
  }
  if (!cursor.empty()) close(cursor);
}

std::vector<Document> Documents::get(std::span<const Document> wanted, bool with_sources) {
  if (wanted.empty()) return {};
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("docs").begin_array();
  for (const Document& document : wanted)
    json.begin_object().key("_index").string(document.index).key("_id").string(document.id).end_object();
  json.end_array().end_object();
  const HttpResult& response = cluster_.send("POST", with_sources ? "/_mget" : "/_mget?_source=false", body);
  if (response.status == 200 && response.body_cut && wanted.size() > 1) {
    std::vector<Document> found = get(wanted.first(wanted.size() / 2), with_sources);
    std::ranges::move(get(wanted.subspan(wanted.size() / 2), with_sources), std::back_inserter(found));
    return found;
  }
  std::vector<Document> found;
  for (const JsonValue item : parse_response(response, response_)["docs"]) {
    const std::string_view error = item["error"]["type"].text();
    if (error == "index_not_found_exception" || item["found"].as_bool() == false) continue;
    const std::string_view reason = error.empty() ? "its _source is disabled" : item["error"]["reason"].text().substr(0, 500);
    if (error.empty() && (!with_sources || item["_source"].exists())) {
      found.push_back(document_of(item));
      continue;
    }
    const std::string text = fmt::format("cannot read a document of {}: {}", item["_index"].text(), reason);
    const bool blames_index =
        error.empty() || error == "illegal_argument_exception" || error == "index_closed_exception" || error == "security_exception";
    if (blames_index) throw TransientError("elasticsearch.unavailable", text);
    throw ConnectorError("elasticsearch.unavailable", text);
  }
  return found;
}

void Documents::send(BulkBody& body) {
  api_.send(body);
  if (body.rejected().empty()) return;
  const Outcome& first = body.rejected().begin()->second;
  throw RecordError(first.code, first.text, {.hint = first.hint, .http_status = first.http_status});
}

void Documents::put(std::span<const Document> documents) {
  BulkBody body;
  for (const Document& document : documents) {
    body.add([&](std::string& out) {
      append_action("index", document.index, document.id, out);
      out.append(document.source).push_back('\n');
    });
  }
  send(body);
}

void Documents::remove(std::span<const Document> documents) {
  BulkBody body;
  for (const Document& document : documents) body.add([&](std::string& out) { append_action("delete", document.index, document.id, out); });
  send(body);
}

void Documents::clear(const std::string& index) {
  constexpr std::size_t kDeletedAtOnce = 5000;
  for (auto found = sample(index, kDeletedAtOnce, false); !found.empty(); found = sample(index, kDeletedAtOnce, false)) remove(found);
}

void Documents::copy(const std::string& from, const std::string& to, const std::function<void(std::string&)>& change_source) {
  scan(from, [&](const std::vector<Document>& page) {
    std::vector<Document> documents = get(page);
    for (Document& document : documents) {
      document.index = to;
      change_source(document.source);
    }
    put(documents);
    return true;
  });
}

}  // namespace sluice::elasticsearch_sink
