// SPDX-License-Identifier: Apache-2.0
#include "airbyte_state.hpp"

#include <vector>

#include "connectors/lib/taps/protocol.hpp"

namespace sluice::airbyte {
namespace {

using taps::json_string;
using taps::ObjectText;
using taps::to_json;

ObjectText stream_state_object(const StreamId& id, const std::string& state) {
  ObjectText descriptor;
  descriptor.set("name", json_string(id.name));
  if (!id.space.empty()) descriptor.set("namespace", json_string(id.space));
  return ObjectText().set("stream_descriptor", descriptor.text()).set("stream_state", state);
}

std::string json_if_present(JsonValue value) {
  return value.exists() ? to_json(value) : std::string();
}

}  // namespace

StreamId StreamId::of(JsonValue object, std::string_view name_key) {
  return {std::string(object["namespace"].text()), std::string(object[name_key].text())};
}

void SourceState::restore(JsonValue stored) {
  const JsonValue own = stored["airbyte"];
  if (own.kind() != JsonKind::kObject) taps::throw_foreign_state();
  legacy_ = json_if_present(own["legacy"]);
  shared_ = json_if_present(own["shared_state"]);
  for (const JsonValue stream : own["streams"])
    streams_[StreamId::of(stream["stream_descriptor"])] = {std::string(stream["selection"].text()), to_json(stream["stream_state"])};
}

std::string SourceState::encode() const {
  ObjectText own;
  if (!legacy_.empty()) own.set("legacy", legacy_);
  if (!shared_.empty()) own.set("shared_state", shared_);
  std::vector<std::string> streams;
  streams.reserve(streams_.size());
  for (const auto& [id, entry] : streams_)
    streams.push_back(stream_state_object(id, entry.state).set("selection", json_string(entry.selection)).text());
  return ObjectText().set("airbyte", own.set("streams", taps::json_array(streams)).text()).text();
}

void SourceState::select(const Selection& selection) {
  std::erase_if(streams_, [&](const auto& stream) {
    const auto selected = selection.find(stream.first);
    // The shared position moves on without a stream that is not selected, so that stream needs a new snapshot later.
    if (selected == selection.end()) return !shared_.empty();
    return !stream.second.selection.empty() && stream.second.selection != selected->second;
  });
}

std::optional<std::string> SourceState::file(const Selection& selection) const {
  if (!legacy_.empty()) return legacy_;
  std::vector<std::string> items;
  for (const auto& [id, entry] : streams_) {
    if (!selection.contains(id)) continue;
    const std::string stream = stream_state_object(id, entry.state).text();
    items.push_back(shared_.empty() ? ObjectText().set("type", R"("STREAM")").set("stream", stream).text() : stream);
  }
  if (shared_.empty()) return items.empty() ? std::nullopt : std::optional(taps::json_array(items));
  const std::string global = ObjectText().set("shared_state", shared_).set("stream_states", taps::json_array(items)).text();
  return taps::json_array({ObjectText().set("type", R"("GLOBAL")").set("global", global).text()});
}

void SourceState::merge(JsonValue state, const Selection& selection) {
  const std::string_view type = state["type"].text();
  SourceState replacement;
  if (type == "STREAM") {
    // The streams' parts of a global state are meaningless without its shared position.
    SourceState& target = legacy_.empty() && shared_.empty() ? *this : replacement;
    target.merge_stream(state["stream"], selection);
    if (&target == this) return;
  } else if (type == "GLOBAL" && state["global"].kind() == JsonKind::kObject) {
    replacement.shared_ = to_json(state["global"]["shared_state"]);
    for (const JsonValue stream : state["global"]["stream_states"]) replacement.merge_stream(stream, selection);
  } else if ((type == "LEGACY" || type.empty()) && state["data"].exists()) {
    if (!state["data"].is_null()) replacement.legacy_ = to_json(state["data"]);
  } else {
    taps::throw_invalid_message("a STATE message without a stream state, a global state or legacy data");
  }
  *this = std::move(replacement);
}

void SourceState::merge_stream(JsonValue stream, const Selection& selection) {
  const StreamId id = StreamId::of(stream["stream_descriptor"]);
  if (id.name.empty()) taps::throw_invalid_message("a stream state without a stream name");
  const auto selected = find_stream(selection, id);
  if (selected == selection.end()) return;  // the source did not read it
  const std::string state = to_json(stream["stream_state"]);
  if (state == "null") {
    streams_.erase(selected->first);
  } else {
    streams_[selected->first] = {selected->second, state};
  }
}

bool SourceState::forget(const StreamId& stream) {
  return streams_.erase(stream) > 0;
}

}  // namespace sluice::airbyte
