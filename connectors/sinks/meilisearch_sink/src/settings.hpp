// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/http/api.hpp>
#include <sluice/mirror/table_target.hpp>
#include <sluice/name_template.hpp>

namespace sluice::meilisearch_sink {

// The primary key of an index whose documents have no suitable field.
inline constexpr const char* kOwnKey = "_sluice_id";

// Replaces the characters that the name of an index and the ID of a document cannot have.
inline std::string index_characters(std::string_view text) {
  std::string name(text);
  std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
  return name;
}

enum class Mode : std::uint8_t { kInsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"cdc", Mode::kCdc}});
}

struct Settings : HttpApiSettings {
  std::string index;
  Mode mode = Mode::kInsert;
  std::string primary_key;
  std::string payload_field;
  bool keep_existing_rows = true;

  static void bind(Binding<Settings>& b) {
    bind_api(b);
    b.optional("index", &Settings::index, "{plain_name}", {.min = 1, .max = 400},
               "Name of the index. It may use {stream}, {topic} and {plain_name}.");
    b.optional("mode", &Settings::mode, Mode::kInsert, "Store each record as a document, or apply change events.");
    b.optional("primary_key", &Settings::primary_key, "",
               "Field that identifies a document. Empty uses the key of the index, or else of the source.");
    b.optional("payload_field", &Settings::payload_field, "",
               "Store the whole payload as a string under this name. Empty means that payloads are JSON objects.");
    b.optional("keep_existing_rows", &Settings::keep_existing_rows, true,
               "In a mirror, refuse a table whose index has documents that the mirror has not written. Otherwise they are replaced.");
  }
  [[nodiscard]] NameTemplate index_template() const {
    return {"/index", index, {.placeholders = "{stream} or {topic}", .escape = index_characters}};
  }
  void validate() const {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    HttpApiSettings::validate();
    if (const std::string name = index_template().example(); name != index_characters(name))
      throw ConfigError("/index", '"' + index + "\" is not a valid index name", "use letters, digits, - and _");
    if (mode == Mode::kCdc) mirror::validate_table_template("/index", index);
    if (mode == Mode::kCdc && !payload_field.empty())
      throw ConfigError("/payload_field", "a mirror stores each column as a field", "remove `payload_field`");
  }
};

}  // namespace sluice::meilisearch_sink
