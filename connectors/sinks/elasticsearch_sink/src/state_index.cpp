// SPDX-License-Identifier: Apache-2.0
#include "state_index.hpp"

#include <algorithm>

#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

constexpr const char* kUntrackedCode = "elasticsearch.untracked";
constexpr const char* kUnsavedEventsCode = "mirror.incomplete";
// The ids of the released checkpoints start with a connector key, which has no slash.
constexpr const char* kStateIdPrefix = "mirror/";

}  // namespace

std::string StateIndex::path_of(const std::string& id) const {
  return index_path(settings_.checkpoint_index) + "/_doc/" + url_encode(id);
}

void StateIndex::report_refusal(const HttpResult& response) const {
  context_.set_condition({.code = kUntrackedCode,
                          .subject = settings_.checkpoint_index,
                          .text = "the sink cannot use the index " + settings_.checkpoint_index +
                                  ", so a restart forgets repeated events and the tables' columns: " + response.body.substr(0, 300),
                          .hint = "let the user create, read and write that index, or set checkpoint_index to a name that it may use"});
}

JsonValue StateIndex::get(const std::string& id) {
  const HttpResult& response = cluster_.send("GET", path_of(id));
  if (response.status == 403 && !could_read_) {
    report_refusal(response);
    return {};
  }
  if (response.status == 404) return {};
  if (response.status != 200) throw_http_error(response);
  could_read_ = true;
  return parse_response(response, response_)["_source"];
}

std::optional<std::string> StateIndex::read(const std::string& key) {
  if (const auto found = std::ranges::find(unsaved_, key, &Entry::first); found != unsaved_.end()) return found->second;
  const JsonValue value = get(kStateIdPrefix + key)["mirror"]["value"];
  return value.exists() ? std::optional(std::string(value.text())) : std::nullopt;
}

std::string StateIndex::read_released(const std::string& id) {
  return std::string(get(id)["state"].text());
}

// A user who may not set the mapping gets a dynamic one, which only costs more.
void StateIndex::prepare_mapping() {
  const std::string mapping = R"({"properties":{"mirror":{"type":"object","enabled":false}}})";
  const std::string path = index_path(settings_.checkpoint_index);
  const HttpResult* response = &cluster_.send("PUT", path, object_with("mappings", mapping));
  if (response->status != 200) response = &cluster_.send("PUT", path + "/_mapping", mapping);
  if (response->status != 200 && !is_refusal(*response)) throw_http_error(*response);
  has_mapping_ = true;
}

const HttpResult& StateIndex::put(const std::string& id, const std::optional<std::string>& value) {
  if (!has_mapping_) prepare_mapping();
  if (!value) return cluster_.send("DELETE", path_of(id));
  std::string body;
  JsonWriter(body).begin_object().key("mirror").begin_object().key("value").string(*value).end_object().end_object();
  return cluster_.post(path_of(id), "application/json", body);
}

std::string StateIndex::read_note(const std::string& id) {
  const HttpResult& response = cluster_.send("GET", path_of(id));
  return is_refusal(response) ? "" : std::string(parse_response(response, response_)["_source"]["mirror"]["value"].text());
}

bool StateIndex::write_note(const std::string& id, const std::string& text) {
  const HttpResult& response = put(id, text);
  if (response.status / 100 != 2 && !is_refusal(response)) throw_http_error(response);
  return !is_refusal(response);
}

bool StateIndex::store(const Entry& entry) {
  const HttpResult& response = put(kStateIdPrefix + entry.first, entry.second);
  if (response.status / 100 == 2 || (response.status == 404 && !entry.second)) return true;
  // A 404 means that action.auto_create_index excludes the index, and a 400 that a template or a shard limit does.
  if (!is_refusal(response)) throw_http_error(response);
  report_refusal(response);
  return false;
}

void StateIndex::write(const std::string& key, const std::optional<std::string>& value) {
  const bool was_tracked = unsaved_.empty();
  Entry entry(key, value);
  while (!unsaved_.empty() && store(unsaved_.front())) unsaved_.pop_front();
  // State that cannot be read back must stay in memory.
  if (unsaved_.empty() && store(entry) && (could_read_ || !value || get(kStateIdPrefix + key).exists())) {
    if (!was_tracked) context_.clear_condition(kUntrackedCode, settings_.checkpoint_index);
  } else {
    unsaved_.remove_if([&](const Entry& older) { return older.first == key; });
    unsaved_.push_back(std::move(entry));
  }
  report_unsaved_events();
}

// The engine queues the events of a held table in its state, and commits their offsets.
void StateIndex::report_unsaved_events() {
  const bool has_events =
      std::ranges::any_of(unsaved_, [](const Entry& entry) { return entry.second && entry.first.find(":queue:") != std::string::npos; });
  if (has_events == has_unsaved_events_) return;
  if (has_events) {
    had_lost_events_ = context_.lasting_condition(kUnsavedEventsCode, settings_.checkpoint_index).is_open();
    context_.raise_condition({.code = kUnsavedEventsCode,
                              .subject = settings_.checkpoint_index,
                              .text = "change events have waited in memory, because the sink cannot use " + settings_.checkpoint_index +
                                      ". A restart loses them",
                              .hint = "If the sink has restarted since, request a snapshot of the tables that were held."});
    context_.sync_conditions();
  } else if (!had_lost_events_) {
    context_.resolve_condition(kUnsavedEventsCode, settings_.checkpoint_index);
  }
  has_unsaved_events_ = has_events;
}

}  // namespace sluice::elasticsearch_sink
