// SPDX-License-Identifier: Apache-2.0
#include "singer_catalog.hpp"

#include <fmt/format.h>

#include "connectors/lib/taps/protocol.hpp"

namespace sluice::singer {
namespace {

using taps::json_string;
using taps::ObjectText;
using taps::Stream;

bool is_stream_level(JsonValue metadata_entry) {
  return metadata_entry["breadcrumb"].begin() == metadata_entry["breadcrumb"].end();
}

JsonValue stream_metadata(JsonValue entry) {
  for (const JsonValue item : entry["metadata"]) {
    if (is_stream_level(item)) return item["metadata"];
  }
  return {};
}

std::string first_text(std::initializer_list<JsonValue> values) {
  for (const JsonValue value : values) {
    if (value.kind() == JsonKind::kString && !value.text().empty()) return std::string(value.text());
  }
  return {};
}

std::string key_json(const Stream& stream) {
  std::vector<std::string> names;
  for (const std::vector<std::string>& path : stream.key) names.push_back(path.front());
  return taps::json_strings(names);
}

// The tap needs its cursor, and may need a field that it always includes. Those are removed from its records instead.
bool is_deselected(JsonValue item, const Stream& stream) {
  const std::vector<std::string> path = taps::strings_of(item["breadcrumb"]);
  return path.size() > 1 && stream.excluded.contains(path[1]) && path[1] != stream.cursor &&
         item["metadata"]["inclusion"].text() != "automatic";
}

// Older taps emit only the fields that are selected one by one.
std::string selected_metadata(JsonValue entry, const Stream& stream) {
  ObjectText own(stream_metadata(entry));
  own.set("selected", stream.selected ? "true" : "false").set("replication-method", json_string(stream.mode));
  if (stream.has_own_cursor || (stream.mode == "INCREMENTAL" && !stream.cursor.empty()))
    own.set("replication-key", json_string(stream.cursor));
  if (stream.has_own_key) own.set("view-key-properties", key_json(stream));
  std::vector<std::string> items{ObjectText().set("breadcrumb", "[]").set("metadata", own.text()).text()};
  for (const JsonValue item : entry["metadata"]) {
    if (is_stream_level(item)) continue;
    ObjectText field(item["metadata"]);
    if (stream.selected && item["metadata"]["inclusion"].text() != "unsupported")
      field.set("selected", is_deselected(item, stream) ? "false" : "true");
    items.push_back(ObjectText(item).set("metadata", field.text()).text());
  }
  return taps::json_array(items);
}

}  // namespace

std::vector<Stream> catalog_streams(JsonValue catalog) {
  std::vector<Stream> streams;
  for (const JsonValue entry : catalog["streams"]) {
    const JsonValue metadata = stream_metadata(entry);
    Stream stream{.name = first_text({entry["tap_stream_id"], entry["stream"]}),
                  .short_name = first_text({entry["stream"], entry["tap_stream_id"]}),
                  .fields = taps::schema_fields(entry["schema"]),
                  .key = taps::key_fields_of(entry["key_properties"]),
                  .cursor = first_text({entry["replication_key"], metadata["replication-key"]}),
                  .mode = first_text({metadata["forced-replication-method"], metadata["replication-method"], entry["replication_method"]})};
    if (stream.name.empty()) taps::throw_invalid_message("a catalog with a stream that has no name");
    if (stream.key.empty()) stream.key = taps::key_fields_of(metadata["table-key-properties"]);
    const std::vector<std::string> cursors = taps::strings_of(metadata["valid-replication-keys"]);
    if (stream.cursor.empty() && stream.mode == "INCREMENTAL" && cursors.size() == 1) stream.cursor = cursors.front();
    streams.push_back(std::move(stream));
  }
  return streams;
}

void choose_methods(JsonValue catalog, std::string_view fallback, std::vector<Stream>& streams) {
  auto stream = streams.begin();
  for (const JsonValue entry : catalog["streams"]) {
    const std::string forced = first_text({stream_metadata(entry)["forced-replication-method"]});
    if (stream->mode.empty() && !stream->has_own_mode) stream->mode = fallback;
    if (!stream->has_own_mode && (stream->has_own_cursor || stream->mode.empty()))
      stream->mode = stream->cursor.empty() ? "FULL_TABLE" : "INCREMENTAL";
    if (stream->selected && !forced.empty() && forced != stream->mode) {
      throw FatalError("tap.unsupported_mode", fmt::format("the tap reads {} only as {}", stream->name, forced),
                       {.hint = "remove the stream from sync_modes and cursor_fields"});
    }
    ++stream;
  }
}

Lineages catalog_lineages(JsonValue catalog, const std::vector<Stream>& streams) {
  Lineages lineages;
  auto stream = streams.begin();
  for (const JsonValue entry : catalog["streams"]) {
    const JsonValue metadata = stream_metadata(entry);
    lineages[stream++->name] = {
        .parent = first_text({metadata["parent-tap-stream-id"]}),
        .is_table = !first_text({metadata["schema-name"], metadata["database-name"]}).empty() || metadata["is-view"].as_bool().has_value(),
        .is_forced = !first_text({metadata["forced-replication-method"]}).empty()};
  }
  return lineages;
}

std::string selected_catalog(JsonValue catalog, const std::vector<Stream>& streams, const std::set<std::string>& running) {
  std::vector<std::string> entries;
  for (const JsonValue entry : catalog["streams"]) {
    Stream stream = streams.at(entries.size());
    stream.selected = stream.selected && running.contains(stream.name);
    ObjectText out(entry);
    out.set("metadata", selected_metadata(entry, stream)).set("replication_method", json_string(stream.mode));
    // Taps from before the metadata list look for the selection in the schema.
    out.set("schema", ObjectText(entry["schema"]).set("selected", stream.selected ? "true" : "false").text());
    if (stream.has_own_cursor) out.set("replication_key", json_string(stream.cursor));
    if (stream.has_own_key) out.set("key_properties", key_json(stream));
    entries.push_back(out.text());
  }
  return ObjectText(catalog).set("streams", taps::json_array(entries)).text();
}

}  // namespace sluice::singer
