// SPDX-License-Identifier: Apache-2.0
#include "file_check.hpp"

#include <algorithm>
#include <set>

#include <sluice/json_writer.hpp>
#include <sluice/values/numbers.hpp>

#include "announcement.hpp"
#include "columns_file.hpp"
#include "key_template.hpp"
#include "table_directory.hpp"

namespace sluice::s3 {
namespace {

// The number of offsets from the first to the last in the file's name.
std::int64_t offsets_of_file(std::string_view key) {
  const std::size_t dash = key.rfind('-');
  const std::string_view head = key.substr(0, dash);
  const std::string_view tail = key.substr(dash + 1);
  const auto first = values::parse_integer(head.substr(head.rfind('-') + 1));
  const auto last = values::parse_integer(tail.substr(0, tail.find('.')));
  return first && last ? *last - *first + 1 : 0;
}

std::string leading_levels(const std::string& key, std::ptrdiff_t levels) {
  std::size_t end = 0;
  for (; levels > 0; --levels) end = key.find('/', end) + 1;
  return key.substr(0, end);
}

}  // namespace

std::string check_files(const SinkSettings& settings, ObjectStore& store, std::string_view connector) {
  if (settings.mode == SinkMode::kUpsert || settings.names_objects()) return "{}";
  const auto table_levels = std::ranges::count(table_pattern(settings.path_template), '/');
  std::set<std::string> directories;
  std::set<std::string, std::less<>> stems;
  std::set<std::string> missing;
  std::size_t claims = 0;
  for (const std::string& key : store.list_table(settings.state_directory() + key_segment(connector) + '/')) {
    if (key.ends_with(".claim")) ++claims;
    const auto state = key.ends_with(".json") ? Announcement::decode(store.get(key).value_or("")) : std::nullopt;
    if (!state) continue;
    for (const AnnouncedObject& object : state->objects) {
      directories.insert(leading_levels(object.upload.key, table_levels));
      stems.emplace(stem_of_file(object.upload.key));
      missing.insert(object.upload.key);
    }
  }
  std::int64_t records = 0;
  for (const std::string& directory : directories) {
    for (const std::string& key : store.list_table(directory)) {
      missing.erase(key);
      if (key.ends_with(settings.extension()) && stems.contains(stem_of_file(key)) && !is_columns_file(key))
        records += offsets_of_file(key);
    }
  }
  std::string result;
  JsonWriter json(result, JsonWriter::Text::kUnchecked);
  json.begin_object();
  if (!missing.empty()) {
    json.key("missing").string(*missing.begin());
  } else if (claims <= directories.size()) {  // if tables share a topic, the last upload does not name all their directories
    json.key("records_max").number(records);
  }
  json.end_object();
  return result;
}

}  // namespace sluice::s3
