// SPDX-License-Identifier: Apache-2.0
#include "layout.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "state.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kLayoutNameBytesMax = 300;

std::string layout_key(const std::string& table) {
  return table.size() <= kLayoutNameBytesMax ? "table:" + table : fmt::format("table#{:x}", cdc::Fingerprint().add(table).value());
}

Layout decode_layout(const std::string& key, std::string_view text) {
  JsonDocument document;
  const JsonValue root = parse_stored(document, key, text);
  Layout layout{.columns = decode_columns(root["columns"]),
                .is_known = root["known"].as_bool().value_or(false),
                .source_id = std::string(root["source_id"].text()),
                .source = std::string(root["source"].text()),
                .topic = std::string(root["topic"].text()),
                .has_staging = root["staging"].as_bool().value_or(false),
                .staging_identity = std::string(root["staging_identity"].text()),
                .is_outdated = root["outdated"].as_bool().value_or(false),
                .moves_from = std::string(root["moves_from"].text()),
                .moved_to = std::string(root["moved_to"].text()),
                .identity = std::string(root["identity"].text()),
                .swapped_identity = std::string(root["swapped_identity"].text()),
                .native_types = root["native_types"].as_bool().value_or(false),
                .former_columns = decode_columns(root["former_columns"]),
                .renames_from = std::string(root["renames_from"].text()),
                .renames_to = std::string(root["renames_to"].text()),
                .adds = decode_columns(root["adds"])};
  for (const JsonValue claim : root["claims"]) layout.claims.emplace(claim.key(), claim.text());
  return layout;
}

}  // namespace

std::string Layout::encode() const {
  using cdc::json_quote;
  std::string members;
  for (const auto& [holder, state] : claims)
    members += fmt::format("{}{}:{}", members.empty() ? "" : ",", json_quote(holder), json_quote(state));
  return fmt::format(
      R"({{"columns":{},"known":{},"source_id":{},"source":{},"topic":{},"staging":{},"staging_identity":{},)"
      R"("outdated":{},"moves_from":{},"moved_to":{},)"
      R"("identity":{},"swapped_identity":{},"claims":{{{}}}{}{}{}{}}})",
      encode_columns(columns), is_known, json_quote(source_id), json_quote(source), json_quote(topic), has_staging,
      json_quote(staging_identity), is_outdated, json_quote(moves_from), json_quote(moved_to), json_quote(identity),
      json_quote(swapped_identity), members, native_types ? R"(,"native_types":true)" : "",
      former_columns.empty() ? "" : R"(,"former_columns":)" + encode_columns(former_columns),
      renames_to.empty() ? "" : fmt::format(R"(,"renames_from":{},"renames_to":{})", json_quote(renames_from), json_quote(renames_to)),
      adds.empty() ? "" : R"(,"adds":)" + encode_columns(adds));
}

TableColumn Layout::table_column(const TrackedColumn& column) const {
  return {.name = column.name,
          .type = native_types ? column.closest_type() : column.exact_type(),
          .key = column.key,
          .not_null = column.not_null,
          .key_position = column.key_position};
}

Layouts::Cached& Layouts::load(const std::string& table) {
  if (const auto found = cached_.find(table); found != cached_.end()) return found->second;
  static_cast<void>(reload(table));
  return cached_.at(table);
}

const Layout& Layouts::reload(const std::string& table) {
  const std::string key = layout_key(table);
  return remember(table, decode_layout(key, target_.read_state(key).value_or("{}"))).layout;
}

void Layouts::save(const std::string& table, const Layout& layout) {
  const std::string text = layout.encode();
  if (text == get(table).encode()) return;
  target_.write_state(layout_key(table), text == Layout().encode() ? std::nullopt : std::optional(text));
  remember(table, layout);
}

Layouts::Cached& Layouts::remember(const std::string& table, Layout layout) {
  Table live{.name = table, .native_types = layout.native_types};
  for (const TrackedColumn& column : layout.columns) live.columns.push_back(layout.table_column(column));
  Table staging{.name = target_.staging_name(table),
                .columns = live.columns,
                .staging_for = table,
                .redefines = layout.is_outdated,
                .native_types = layout.native_types};
  for (const TrackedColumn& column : layout.former_columns) staging.former_columns.push_back(column.name);
  return cached_[table] = {.layout = std::move(layout), .live = std::move(live), .staging = std::move(staging)};
}

}  // namespace sluice::mirror
