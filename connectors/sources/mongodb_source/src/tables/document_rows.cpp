// SPDX-License-Identifier: Apache-2.0
#include "document_rows.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/base64.hpp>
#include <sluice/change/fingerprint.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/mongodb/document_table.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::size_t kEnvelopeBytesMax = 4096;  // with the headers

constexpr std::size_t kEscapeBytesMax = 6;

std::size_t quoted_bytes(std::string_view text) {
  std::size_t bytes = text.size();
  for (const unsigned char c : text) bytes += c < ' ' ? kEscapeBytesMax - 1 : static_cast<std::size_t>(c == '"' || c == '\\');
  return bytes;
}

// A changed declaration is a new column, so a sink never converts the old values. The fixed columns have ids below 8.
std::int64_t declared_column_id(const ColumnDeclaration& column) {
  return static_cast<std::int64_t>(cdc::Fingerprint().add(column.name).add(column.definition()).value() | 8U);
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

// A MongoDB target gets the documents as they are, so it needs neither another spelling nor columns.
DocumentRows::DocumentRows(const Settings& settings, bool plain_values, const Context* context)
    : settings_(settings),
      database_(mirrored_database(settings)),
      format_(plain_values && !settings.raw_bson && settings.json_format == JsonFormat::kSimplified ? JsonFormat::kPlain
                                                                                                    : settings.json_format) {
  if (settings.raw_bson) return;
  for (auto& [collection, columns] : parse_columns(settings.columns)) declared_.try_emplace(collection, std::move(columns), format_);
  if (context != nullptr) misfits_.emplace(*context, mongodb::kJsonColumn);
}

bool DocumentRows::lacks_plain_values(std::string_view stored) {
  return stored.ends_with("/simplified");
}

std::span<const ColumnDeclaration> DocumentRows::declarations(std::string_view collection) const {
  const auto found = declared_.find(collection);
  return found == declared_.end() ? std::span<const ColumnDeclaration>() : found->second.declarations();
}

std::vector<std::string> DocumentRows::key_columns() const {
  std::vector names{std::string(mongodb::kKeyColumn)};
  if (is_plain()) names.emplace_back(mongodb::kKeyTypeColumn);
  return names;
}

std::vector<cdc::ColumnEntry> DocumentRows::columns(std::string_view collection) const {
  std::vector<cdc::ColumnEntry> all;
  for (std::string& name : key_columns())
    all.push_back({.name = std::move(name), .key = true, .key_position = static_cast<int>(all.size()) + 1, .not_null = true});
  all.push_back({.name = std::string(settings_.raw_bson ? mongodb::kBsonColumn : mongodb::kJsonColumn),
                 .type = {.type = settings_.raw_bson ? oid::kText : oid::kJsonb}});
  for (const ColumnDeclaration& column : declarations(collection)) all.push_back({.name = column.name, .type = oid::of(column.type)});
  return all;
}

DocumentRows::Definitions DocumentRows::definitions(std::string_view collection) const {
  Definitions found;
  for (const ColumnDeclaration& column : declarations(collection)) found[column.name] = column.definition();
  return found;
}

std::string DocumentRows::layout() const {
  const std::string_view format = is_plain() ? "plain" : enum_names(format_).at(static_cast<std::size_t>(format_)).name;
  return fmt::format("{}/{}/{}", database_, settings_.collection, settings_.raw_bson ? "bson" : format);
}

std::string DocumentRows::scope() const {
  cdc::Fingerprint digest;
  for (const auto& [collection, columns] : declared_) {
    for (const ColumnDeclaration& column : columns.declarations()) digest.add(collection).add(declared_column_id(column));
  }
  return declared_.empty() ? layout() : fmt::format("{}/{}", digest.value(), layout());
}

std::string DocumentRows::topic(const std::string& database, const std::string& collection) {
  return to_topic_name(database + '.' + collection);
}

cdc::TableInfo DocumentRows::info(const std::string& collection, const std::string& id) const {
  std::vector<std::int64_t> ids{1, settings_.raw_bson ? 3 : 2};
  if (is_plain()) ids.insert(ids.begin() + 1, 4);
  for (const ColumnDeclaration& column : declarations(collection)) ids.push_back(declared_column_id(column));
  return {.id = id, .name = collection, .publication = publication_of(settings_), .has_column_ids = true, .column_ids = std::move(ids)};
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

void DocumentRows::start_row(std::string_view collection, std::string key, const BsonValue& id) {
  row_.assign(document_cell() + 1 + declarations(collection).size(), {});
  if (is_plain()) {
    key_.assign(key, id);
    row_[1] = {.kind = cdc::Cell::Kind::kText, .text = key_.type};
  } else {
    key_.text = std::move(key);
  }
  row_[0] = {.kind = cdc::Cell::Kind::kText, .text = key_.text};
}

const cdc::Tuple& DocumentRows::key_row(std::string_view collection, std::string key) {
  start_row(collection, std::move(key), {});
  return row_;
}

const cdc::Tuple& DocumentRows::row(std::string_view collection, std::string key, const BsonValue& document) {
  start_row(collection, std::move(key), is_plain() ? document["_id"] : BsonValue());
  text_.clear();
  if (settings_.raw_bson) {
    text_ = base64_encode(document.bytes());
  } else if (const auto found = declared_.find(collection); found != declared_.end()) {
    for (const auto [column, fit] : found->second.fill(document, text_, std::span(row_).subspan(document_cell() + 1))) {
      if (misfits_) misfits_->add(collection, found->second.declarations()[column].name, fit);
    }
  } else {
    append_extended_json(document, format_, Commas::kBare, text_);
  }
  row_[document_cell()] = {.kind = cdc::Cell::Kind::kText, .text = text_};
  if (!settings_.split_events && record_bytes_max_ > kEnvelopeBytesMax) check_size();
  return row_;
}

void DocumentRows::check_size() const {
  // The record's key repeats the key columns.
  const auto total = [this](const auto& bytes_of) {
    std::size_t bytes = bytes_of(key_.text) + bytes_of(key_.type);
    for (const cdc::Cell& cell : row_) bytes += bytes_of(cell.text);
    return bytes;
  };
  const std::uint64_t limit = record_bytes_max_ - kEnvelopeBytesMax;
  if (total([](std::string_view text) { return kEscapeBytesMax * text.size(); }) <= limit || total(quoted_bytes) <= limit) return;
  throw RecordError("mongodb.event_too_large", fmt::format("the document {} has {} bytes as JSON, and the sink takes records of at most {}",
                                                           key_.text, total(quoted_bytes), record_bytes_max_));
}

std::optional<std::string> DocumentRows::key_of_row(std::span<const std::string> values) const {
  if (values.size() != document_cell()) return std::nullopt;
  if (is_plain()) return RowKey{.text = values[0], .type = values[1]}.key();
  return mongodb::id_of_key(values[0]) ? std::optional(values[0]) : std::nullopt;
}

void DocumentRows::resolve_misfits(std::string_view collection, const Definitions& columns) {
  if (!misfits_) return;
  for (const auto& [name, definition] : columns) misfits_->resolve(collection, name);
}

}  // namespace sluice::mongodb_source
