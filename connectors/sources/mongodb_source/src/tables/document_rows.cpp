// SPDX-License-Identifier: Apache-2.0
#include "document_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/mongodb/document_table.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::size_t kEnvelopeBytesMax = 4096;  // with the headers

// A row has no control characters.
std::size_t quoted_bytes(std::string_view text) {
  return text.size() + static_cast<std::size_t>(std::ranges::count_if(text, [](char c) { return c == '"' || c == '\\'; }));
}

// By this a sink knows that another job reads the same database, as when a copy replaces an earlier one.
std::string publication_of(const Settings& settings) {
  const mongodb::Uri uri = settings.uri();
  const mongoc_host_list_t* const seed = mongoc_uri_get_hosts(uri.get());
  const std::string server = seed != nullptr ? fmt::format("{}:{}", std::string_view(std::data(seed->host)), seed->port)
                                             : std::string(mongoc_uri_get_srv_hostname(uri.get()));
  return fmt::format("[{}/{}]", server, mirrored_database(settings));
}

}  // namespace

std::string key_of(const BsonValue& document) {
  const BsonValue id = document["_id"];
  if (!id.exists()) throw ConnectorError("mongodb.server", "a document has no _id", {.hint = "Add its collection to `exclude_tables`."});
  return mongodb::key_of_id(id.raw());
}

DocumentRows::DocumentRows(const Settings& settings) : settings_(settings), database_(mirrored_database(settings)) {}

std::string_view DocumentRows::document_column() const {
  return settings_.raw_bson ? mongodb::kBsonColumn : mongodb::kJsonColumn;
}

cdc::RowJson DocumentRows::format() const {
  const std::array columns{
      cdc::ColumnEntry{
          .name = std::string(mongodb::kKeyColumn), .type = {.type = oid::kText}, .key = true, .key_position = 1, .not_null = true},
      cdc::ColumnEntry{.name = std::string(document_column()), .type = {.type = settings_.raw_bson ? oid::kText : oid::kJsonb}}};
  return cdc::RowJson(columns);
}

std::string DocumentRows::layout() const {
  const auto format = enum_names(settings_.json_format).at(static_cast<std::size_t>(settings_.json_format));
  return fmt::format("{}/{}/{}", database_, settings_.collection, settings_.raw_bson ? "bson" : format.name);
}

std::string DocumentRows::topic(const std::string& database, const std::string& collection) {
  return to_topic_name(database + '.' + collection);
}

cdc::TableInfo DocumentRows::info(const std::string& collection, const std::string& id) const {
  return {.id = id,
          .name = collection,
          .publication = publication_of(settings_),
          .has_column_ids = true,
          .column_ids = {1, settings_.raw_bson ? 3 : 2}};
}

std::string DocumentRows::source(const std::string& collection, bool is_snapshot, std::optional<std::int64_t> time_us) const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_members(R"({"connector":"mongodb"})").raw_key(R"("db")").string(database_).raw_members(R"({"schema":""})");
  json.raw_key(R"("table")").string(collection).raw_key(R"("snapshot")").boolean(is_snapshot);
  if (time_us) json.raw_key(R"("ts_ms")").number(*time_us / 1000);
  json.end_object();
  return out;
}

const cdc::Tuple& DocumentRows::key_row(std::string key) {
  key_ = std::move(key);
  row_[0] = {.kind = cdc::Cell::Kind::kText, .text = key_};
  row_[1] = {};
  return row_;
}

const cdc::Tuple& DocumentRows::row(std::string key, const BsonValue& document) {
  static_cast<void>(key_row(std::move(key)));
  if (settings_.raw_bson) {
    text_ = base64_encode(document.bytes());
  } else {
    text_.clear();
    append_extended_json(document, settings_.json_format, Commas::kBare, text_);
  }
  const auto fits = [this](const auto& bytes_of) {
    return bytes_of(text_) + (2 * bytes_of(key_)) + kEnvelopeBytesMax <= record_bytes_max_;
  };
  const auto upper_bound = [](std::string_view text) { return 2 * text.size(); };
  if (!settings_.split_events && record_bytes_max_ > kEnvelopeBytesMax && !fits(upper_bound) && !fits(quoted_bytes)) {
    throw RecordError("mongodb.event_too_large",
                      fmt::format("the document {} has {} bytes as JSON, and the sink takes records of at most {}", key_,
                                  quoted_bytes(text_), record_bytes_max_));
  }
  row_[1] = {.kind = cdc::Cell::Kind::kText, .text = text_};
  return row_;
}

}  // namespace sluice::mongodb_source
