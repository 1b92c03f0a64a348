// SPDX-License-Identifier: Apache-2.0
// The secret state is {"config": fingerprint of the settings' config, "tokens": fingerprint of its tokens, "changes": [{"path": [NAME...],
// "value": the new value, absent if it was removed}]}.
#include "connectors/lib/taps/stored_config.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include <fmt/format.h>
#include <sluice/abi/secret_state.h>
#include <sluice/json_writer.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

constexpr std::string_view kConfigSecretName = "tap_config";

using MemberPath = std::vector<std::string>;

bool name_has(std::string_view name, std::string_view word) {
  return lower_case(name).find(word) != std::string::npos;
}

bool names_credential(const MemberPath& path) {
  constexpr auto kWords = std::to_array<std::string_view>({"token", "secret", "password", "api_key", "apikey", "expir"});
  return !path.empty() && std::ranges::any_of(kWords, [&](std::string_view word) { return name_has(path.back(), word); });
}

// JsonDocument bounds the depth of the recursions in this file.
void find_tokens(JsonValue value, std::vector<JsonValue>& tokens) {
  for (const JsonValue member : value) {
    if (!member.text().empty() && name_has(member.key(), "token")) tokens.push_back(member);
    find_tokens(member, tokens);
  }
}

void find_config_changes(JsonValue before, JsonValue after, MemberPath& path, std::vector<std::string>& changes) {
  if (before.exists() == after.exists() && to_json(before) == to_json(after)) return;
  if (after.kind() != JsonKind::kObject || after.begin() == after.end()) {
    ObjectText change;
    if (after.exists()) change.set("value", to_json(after));
    changes.push_back(change.set("path", json_strings(path)).text());
    return;
  }
  const auto descend = [&](std::string_view name) {
    path.emplace_back(name);
    find_config_changes(before[name], after[name], path, changes);
    path.pop_back();
  };
  for (const JsonValue member : after) descend(member.key());
  for (const JsonValue member : before.kind() == JsonKind::kObject ? before : JsonValue()) {
    if (!after[member.key()].exists()) descend(member.key());
  }
}

std::string with_config_change(JsonValue object, std::span<const std::string> path, JsonValue value) {
  if (path.empty()) return to_json(value);
  ObjectText out(object);
  if (path.size() == 1 && !value.exists()) return out.erase(path.front()).text();
  return out.set(path.front(), with_config_change(object[path.front()], path.subspan(1), value)).text();
}

std::string config_fingerprint(std::string_view text) {
  return fmt::format("{:016x}", text_hash(text));
}

// Covers the configured tokens, and the configured values of the credentials that the program has changed.
std::string token_fingerprint(JsonValue configured, JsonValue changes) {
  std::vector<JsonValue> tokens;
  find_tokens(configured, tokens);
  for (const JsonValue change : changes) {
    if (const MemberPath path = strings_of(change["path"]); names_credential(path)) tokens.push_back(field_at(configured, path));
  }
  std::vector<std::string> texts(tokens.size());
  std::ranges::transform(tokens, texts.begin(), to_json);
  std::ranges::sort(texts);
  return config_fingerprint(json_array(texts));
}

}  // namespace

StoredConfig::StoredConfig(std::string configured, Context& context)
    : context_(context), configured_(std::move(configured)), current_(configured_) {}

bool StoredConfig::has_refresh_token() const {
  JsonDocument document;
  std::vector<JsonValue> tokens;
  find_tokens(document.parse(configured_), tokens);
  return std::ranges::any_of(tokens, [](JsonValue token) { return name_has(token.key(), "refresh"); });
}

// New tokens in the settings replace the stored ones. Any other edit keeps only the credentials, because a program also changes its config
// to migrate settings, and those copies would hide the edit.
void StoredConfig::load() {
  if (is_loaded_) return;
  const Secret secret = context_.secret_state(kConfigSecretName);
  is_loaded_ = true;
  if (secret.empty()) return;
  JsonDocument stored_document;
  JsonDocument document;
  const JsonValue stored = stored_document.parse(secret.reveal());
  const bool is_unedited = stored["config"].text() == config_fingerprint(configured_);
  if (!is_unedited && stored["tokens"].text() != token_fingerprint(document.parse(configured_), stored["changes"])) return;
  for (const JsonValue change : stored["changes"]) {
    const MemberPath path = strings_of(change["path"]);
    if (is_unedited || (names_credential(path) && change["value"].exists()))
      current_ = with_config_change(document.parse(current_), path, change["value"]);
  }
}

void StoredConfig::replace(std::string json) {
  current_ = std::move(json);
  is_loaded_ = true;
  is_saved_ = false;
}

void StoredConfig::save() {
  if (is_saved_) return;
  JsonDocument before;
  JsonDocument after;
  const JsonValue configured = before.parse(configured_);
  MemberPath path;
  std::vector<std::string> changes;
  find_config_changes(configured, after.parse(current_), path, changes);
  const std::string list = json_array(changes);
  std::string stored;
  JsonWriter json(stored);
  json.begin_object().key("config").string(config_fingerprint(configured_));
  json.key("tokens").string(token_fingerprint(configured, after.parse(list))).key("changes").raw(list).end_object();
  const Secret value(std::move(stored));
  if (value.reveal().size() > SLUICE_SECRET_VALUE_MAX_BYTES)
    throw FatalError("tap.config_changed", fmt::format("the changes have more than {} bytes", SLUICE_SECRET_VALUE_MAX_BYTES));
  if (!context_.replace_secret_state(kConfigSecretName, context_.secret_state(kConfigSecretName), value))
    throw ConnectorError("tap.config_changed", "another instance of the connector has changed it too");
  is_saved_ = true;
}

}  // namespace sluice::taps
