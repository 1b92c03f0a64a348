// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/streams.hpp"

#include <fnmatch.h>

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

std::string some_names(std::vector<std::string> names) {
  constexpr std::size_t kNamesMax = 20;
  const std::size_t rest = names.size() - std::min(names.size(), kNamesMax);
  names.resize(names.size() - rest);
  return names.empty() ? "none" : fmt::format("{}{}", fmt::join(names, ", "), rest > 0 ? fmt::format(" and {} more", rest) : "");
}

std::vector<Stream*> streams_named(std::vector<Stream>& streams, const std::string& pattern, std::string_view setting) {
  if (std::vector<Stream*> found = matching_streams(streams, pattern); !found.empty()) return found;
  std::vector<std::string> names(streams.size());
  std::ranges::transform(streams, names.begin(), &Stream::name);
  throw FatalError("tap.not_in_catalog",
                   fmt::format("`{}` in {} matches no stream; the program offers {}", pattern, setting, some_names(names)),
                   {.hint = fmt::format("correct {}, or check the program's config and its permissions at the origin", setting)});
}

void require_field(const Stream& stream, const std::string& field, std::string_view setting) {
  if (!stream.selected || stream.fields.empty() || std::ranges::count(stream.fields, field) > 0) return;
  throw FatalError("tap.not_in_catalog",
                   fmt::format("`{}` in {} is not a field of {}, which has {}", field, setting, stream.name, some_names(stream.fields)),
                   {.hint = fmt::format("correct {}", setting)});
}

// Patterns apply first, so that an entry for one stream overrides them.
template <typename Apply>
void apply_per_stream(const TapSettings::PerStream& entries, std::vector<Stream>& streams, std::string_view setting, Apply apply) {
  for (const bool patterns : {true, false}) {
    for (const auto& [name, value] : entries) {
      if ((name.find_first_of("*?") != std::string::npos) != patterns) continue;
      for (Stream* stream : streams_named(streams, name, setting)) apply(*stream, value);
    }
  }
}

// The entries add up. A field that a pattern excludes need not exist in every stream.
void apply_exclusions(const TapSettings& settings, std::vector<Stream>& streams) {
  for (const auto& [name, fields] : settings.exclude_fields) {
    for (Stream* stream : streams_named(streams, name, "exclude_fields")) {
      for (const std::vector<std::string>& path : parse_key_fields(fields)) {
        const std::string& field = path.front();
        if (name.find_first_of("*?") == std::string::npos) require_field(*stream, field, "exclude_fields");
        const bool is_key = std::ranges::any_of(stream->key, [&](const auto& part) { return part.front() == field; });
        if (stream->selected && is_key) {
          throw FatalError("tap.unsupported_mode", fmt::format("`{}` in exclude_fields is a key field of {}", field, stream->name),
                           {.hint = "remove it from exclude_fields, or choose another key with key_fields"});
        }
        stream->excluded.insert(field);
      }
    }
  }
}

}  // namespace

std::vector<Stream*> matching_streams(std::vector<Stream>& streams, const std::string& pattern) {
  if (const auto exact = std::ranges::find(streams, pattern, &Stream::name); exact != streams.end()) return {&*exact};
  std::vector<Stream*> found;
  for (Stream& stream : streams) {
    if (stream.short_name == pattern || ::fnmatch(pattern.c_str(), stream.name.c_str(), FNM_NOESCAPE) == 0) found.push_back(&stream);
  }
  return found;
}

FieldNames excluded_fields(const TapSettings& settings, const std::string& stream) {
  FieldNames excluded;
  for (const auto& [pattern, fields] : settings.exclude_fields) {
    if (pattern != stream && ::fnmatch(pattern.c_str(), stream.c_str(), FNM_NOESCAPE) != 0) continue;
    for (const std::vector<std::string>& path : parse_key_fields(fields)) excluded.insert(path.front());
  }
  return excluded;
}

void select_streams(const TapSettings& settings, std::vector<Stream>& streams) {
  for (const std::string& pattern : settings.select) {
    for (Stream* stream : streams_named(streams, pattern, "select")) stream->selected = true;
  }
  apply_per_stream(settings.cursor_fields, streams, "cursor_fields", [](Stream& stream, const std::string& field) {
    stream.cursor = field;
    stream.has_own_cursor = !field.empty();
  });
  apply_per_stream(settings.key_fields, streams, "key_fields", [](Stream& stream, const std::string& fields) {
    stream.key = parse_key_fields(fields);
    stream.has_own_key = true;
  });
  apply_per_stream(settings.sync_modes, streams, "sync_modes", [](Stream& stream, const std::string& mode) {
    stream.mode = mode;
    stream.has_own_mode = true;
  });
  apply_exclusions(settings, streams);
  for (const Stream& stream : streams) {
    if (stream.has_own_cursor) require_field(stream, stream.cursor, "cursor_fields");
    if (!stream.has_own_key) continue;
    for (const std::vector<std::string>& path : stream.key) require_field(stream, path.front(), "key_fields");
  }
}

KeyFields key_fields_of(JsonValue list) {
  if (list.kind() == JsonKind::kString) return {strings_of(list)};
  KeyFields out;
  for (const JsonValue field : list) {
    if (auto path = strings_of(field); !path.empty()) out.push_back(std::move(path));
  }
  return out;
}

KeyFields parse_key_fields(std::string_view list) {
  KeyFields out;
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), item.size() + 1));
    const std::size_t begin = item.find_first_not_of(' ');
    if (begin != std::string_view::npos) out.push_back({std::string(item.substr(begin, item.find_last_not_of(' ') + 1 - begin))});
  }
  return out;
}

std::vector<std::string> schema_fields(JsonValue schema) {
  std::vector<std::string> out;
  for (const JsonValue property : schema["properties"]) out.emplace_back(property.key());
  return out;
}

std::string describe_streams(const std::vector<Stream>& streams) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_array();
  for (const Stream& stream : streams) {
    json.begin_object().key("name").string(stream.name).key("selected").boolean(stream.selected);
    json.key("sync_mode").string(stream.mode).key("cursor_field").string(stream.cursor).key("key_fields").begin_array();
    for (const std::vector<std::string>& path : stream.key) json.string(fmt::format("{}", fmt::join(path, ".")));
    json.end_array().key("fields").strings(stream.fields).end_object();
  }
  json.end_array();
  return out;
}

}  // namespace sluice::taps
