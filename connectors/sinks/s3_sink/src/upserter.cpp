// SPDX-License-Identifier: Apache-2.0
#include "upserter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include "columns_file.hpp"
#include "connectors/lib/parquet/row_filter.hpp"
#include "connectors/lib/upserts/hidden_key.hpp"
#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr std::string_view kStagedSuffix = ".staged";  // a reader's pattern for Parquet files does not match it
constexpr const char* kStaleRows = "s3.stale_rows";
constexpr const char* kNoKey = "s3.no_key";
constexpr const char* kNameKeyHint = R"(end the transforms with add_fields, and set "$headers.sluice.schema" = "key(id) struct<id: auto>")";

// Shorter keys come first, so that ascending numbers give files whose ranges do not overlap.
bool key_precedes(const std::string& a, const std::string& b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

std::string stale_rows_subject(const std::string& directory, std::uint32_t partition) {
  return partition == 0 ? directory : fmt::format("{} (partition {})", directory, partition);
}

bool is_number_or_time(TypeKind kind) {
  using enum TypeKind;
  return std::ranges::count(std::array{kInt16, kInt32, kInt64, kFloat, kDouble, kDecimal, kDate, kTime, kTimestamp, kTimestampTz}, kind) >
         0;
}

std::string json_array_line(const std::vector<std::string>& texts) {
  std::string line;
  JsonWriter(line, JsonWriter::Text::kUnchecked).strings(texts);
  return line + '\n';
}

}  // namespace

Upserter::Upserter(const SinkSettings& settings, ObjectStore& store, Context& context, TableDirectory& tables)
    : settings_(settings),
      store_(store),
      context_(context),
      tables_(tables),
      keyless_(context, kNoKey, fmt::format(R"(To replace rows, {}. Otherwise set mode = "append".)", kNameKeyHint), settings.infer_types) {
}

std::string Upserter::staging_directory() const {
  return fmt::format("{}{}/reload/", settings_.state_directory(), key_segment(context_.connector_key()));
}

std::string Upserter::upload_key(const Scope& scope, const std::string& key) const {
  return scope.is_staged ? fmt::format("{}{}{}", staging_directory(), key, kStagedSuffix) : key;
}

std::vector<std::string> Upserter::staged_files(const std::string& directory) {
  std::vector<std::string> files = store_.list_table(staging_directory() + directory);
  std::erase_if(files, [](const std::string& file) { return !file.ends_with(kStagedSuffix); });
  std::ranges::sort(files);  // a columns file is published before its data file
  return files;
}

// Empty unless the record belongs to a reload.
std::string Upserter::reload_version(const Record& record) {
  const cdc::TableInfo* table = record.is_redriven() ? nullptr : infos_.read(record);
  return table != nullptr && table->phase == cdc::Phase::kReload ? std::to_string(table->version) : "";
}

// A reload's state object has its version in the first line. From its end on, the files that it replaces follow.
const std::string& Upserter::open_reload(const std::string& directory) {
  if (const auto known = reloads_.find(directory); known != reloads_.end()) return known->second;
  const std::string state = store_.get(tables_.state_key(directory, "reload")).value_or("");
  return reloads_[directory] = state.substr(0, state.find('\n'));
}

const Upserter::Scope& Upserter::scope_of(const NameTemplate::Input& input, JsonValue row) {
  scope_.directory = tables_.own_directory(input, row);
  scope_.stream = input.location.stream;
  scope_.topic = input.location.topic;
  scope_.partition = input.location.partition;
  const std::string version = reload_version(*input.record);
  scope_.is_staged = !version.empty() && version == open_reload(scope_.directory);
  scope_.key.clear();
  const TableSchema* table = schemas_.read(*input.record);
  if (table != nullptr && !input.record->has_key()) upserts::reject_hidden_key(*input.record, key_names(table->columns));
  if (table != nullptr && std::ranges::any_of(table->columns, &TableColumn::key)) {
    keyless_.clear(scope_.directory);
  } else if (table == nullptr || !keyless_.admit(table, scope_.directory)) {
    throw RecordError(kNoKey, "mode = \"upsert\" needs a description of the record's table, which names its key", {.hint = kNameKeyHint});
  }
  for (const TableColumn& column : table->columns) {
    if (!column.key) continue;
    if (const JsonValue value = row[column.name]; row.kind() == JsonKind::kObject && (!value.exists() || value.is_null())) {
      throw RecordError(kNoKey, fmt::format("the row has no value in its key field {:.200}", column.name),
                        {.hint = "choose another key at the source, or in the header sluice.schema"});
    }
    scope_.key.push_back({.name = column.name, .is_text = !is_number_or_time(column.type.kind)});
  }
  return scope_;
}

void Upserter::keep_last_rows(const Scope& scope, std::span<const NewFile> files) {
  keys_.clear();
  if (scope.key.empty()) return;
  struct Occurrence {
    RowKey key;
    RowOrigin origin;
    std::uint8_t* keep;
  };
  std::vector<std::vector<std::uint8_t>> keeps;
  std::vector<Occurrence> all;
  for (const NewFile& file : files) {
    std::vector<std::optional<RowKey>> keys = read_row_keys(file.directory, *file.body, scope.key, context_);
    std::vector<std::uint8_t>& keep = keeps.emplace_back(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      std::optional<RowKey>& key = keys[i];
      keep[i] = key || (*file.rows)[i].is_delete ? 0 : 1;
      if (key) all.push_back({std::move(*key), (*file.rows)[i], &keep[i]});
    }
  }
  std::ranges::sort(all, [](const Occurrence& a, const Occurrence& b) {
    return a.key.values == b.key.values ? a.origin.number > b.origin.number : key_precedes(a.key.values, b.key.values);
  });
  for (Occurrence& each : all) {
    if (!keys_.empty() && keys_.back().values == each.key.values && is_uploaded(each.key)) continue;
    *each.keep = each.origin.is_delete ? 0 : 1;
    keys_.push_back(std::move(each.key));
  }
  std::vector<std::string> filtered(files.size());  // a failure must leave all bodies as they are
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (std::ranges::count(keeps[i], 0) > 0) filtered[i] = parquet::filter_rows(*files[i].body, keeps[i], settings_.parquet);
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (!filtered[i].empty()) *files[i].body = std::move(filtered[i]);
    if (std::ranges::count(keeps[i], 1) == 0) files[i].rows->clear();
  }
}

bool Upserter::is_uploaded(const RowKey& key) const {
  return std::ranges::any_of(std::ranges::equal_range(keys_, key.values, key_precedes, &RowKey::values),
                             [&](const RowKey& uploaded) { return uploaded.matches(key); });
}

bool Upserter::may_have_uploaded_key(const std::string& file) const {
  const auto known = ranges_.find(file);
  if (known == ranges_.end()) return true;
  const auto first = std::ranges::lower_bound(keys_, known->second.lowest, key_precedes, &RowKey::values);
  return first != keys_.end() && !key_precedes(known->second.highest, first->values);
}

std::optional<Upserter::StoredFile> Upserter::read_file(const Scope& scope, const std::string& file) {
  std::optional<std::string> body = store_.read(file);
  if (!body) return std::nullopt;
  StoredFile stored{.body = std::move(*body)};
  try {
    stored.keys = read_row_keys(file, stored.body, scope.key, context_);
  } catch (const CancelledError&) {
    throw;
  } catch (const std::runtime_error& error) {
    throw ConnectorError("s3.corrupt_file", fmt::format("cannot read {} to replace its rows: {}", file, error.what()),
                         {.hint = "restore the file, or delete it and read the source again"});
  }
  KeyRange range;
  for (const std::optional<RowKey>& key : stored.keys) {
    if (key && (range.lowest.empty() || key_precedes(key->values, range.lowest))) range.lowest = key->values;
    if (key && key_precedes(range.highest, key->values)) range.highest = key->values;
  }
  ranges_[file] = std::move(range);
  return stored;
}

// Each worker uploads before it lists the directory, so of two that write a key at once, at least one finds the other's file.
void Upserter::check_sibling(const Scope& scope, const std::string& file) {
  const std::optional<StoredFile> stored = may_have_uploaded_key(file) ? read_file(scope, file) : std::nullopt;
  if (!stored || std::ranges::none_of(stored->keys, [&](const auto& key) { return key && is_uploaded(*key); })) return;
  throw FatalError("s3.cannot_upsert",
                   fmt::format("partition {} of {}/{} has a key that another partition wrote to {}, so the newer row is unknown",
                               scope.partition, scope.stream, scope.topic, file),
                   {.hint = "use a topic with one partition, or with the row's key as the record's key, and a new directory"});
}

bool Upserter::remove_rows(const Scope& scope, const std::string& file, Census* census) {
  if (!may_have_uploaded_key(file)) return true;
  const std::optional<StoredFile> stored = read_file(scope, file);
  if (!stored) return false;
  std::vector<std::uint8_t> keep;
  keep.reserve(stored->keys.size());
  for (const std::optional<RowKey>& key : stored->keys) {
    keep.push_back(key && is_uploaded(*key) ? 0 : 1);
    if (census == nullptr || keep.back() == 0) continue;
    if (key) {
      std::string text = key->values + key->spellings;
      std::erase(text, '"');  // 7 and "7" are one key
      census->hashes.push_back(std::hash<std::string>()(text));
    } else {
      ++census->keyless;
    }
  }
  const auto kept = std::ranges::count(keep, 1);
  if (kept == 0) {
    store_.remove(file);
    return false;
  }
  if (kept < std::ssize(keep)) {
    const std::string filtered = parquet::filter_rows(stored->body, keep, settings_.parquet);
    rewrite_ = store_.create_upload(file);
    store_.complete_upload(*rewrite_, filtered);
    rewrite_.reset();
  }
  return true;
}

void Upserter::report(const Scope& scope, Census& census) {
  std::ranges::sort(census.hashes);
  const std::size_t repeated = std::ranges::unique(census.hashes).size();
  const std::string subject = stale_rows_subject(scope.directory, scope.partition);
  if (repeated + census.keyless == 0) return context_.resolve_condition(kStaleRows, subject);
  context_.raise_condition({.code = kStaleRows,
                            .subject = subject,
                            .text = fmt::format("{} has rows from append mode or from another key: {} repeat a key, and {} lack it",
                                                subject, repeated, census.keyless),
                            .hint = "Load the table again into a new directory."});
  context_.sync_conditions();
}

bool Upserter::remove_earlier_rows(const Scope& scope, const std::map<std::string, bool>& uploaded) {
  if (scope.key.empty()) return false;
  if (rewrite_) store_.abort_upload(*rewrite_);
  rewrite_.reset();
  const bool reads_all = ranges_scope_ != scope;
  if (reads_all) {
    ranges_scope_.reset();
    ranges_.clear();
  }
  // The caller learns nothing about the table from a reload's files.
  TableDirectory::Files files = scope.is_staged ? TableDirectory::Files{.own = staged_files(scope.directory), .has_others = true}
                                                : tables_.files_of(scope.directory, scope.location());
  for (const std::string& file : files.siblings) check_sibling(scope, file);
  std::vector<std::string> columns_files;
  std::ranges::copy_if(files.own, std::back_inserter(columns_files), is_columns_file);
  std::erase_if(files.own, is_columns_file);
  Census census;
  Census* const wanted = reads_all && !scope.is_staged ? &census : nullptr;
  std::erase_if(files.own, [&](const std::string& file) { return uploaded.contains(file) || !remove_rows(scope, file, wanted); });
  if (wanted != nullptr) report(scope, census);
  ranges_scope_ = scope;
  std::set<std::string_view> present(files.own.begin(), files.own.end());
  present.insert(files.siblings.begin(), files.siblings.end());
  std::erase_if(ranges_, [&](const auto& entry) { return !present.contains(entry.first); });
  // Readers need one file for the columns of an empty table.
  const bool has_rows = !files.own.empty() || std::ranges::any_of(uploaded, [](const auto& file) { return file.second; });
  for (const auto& [file, is_filled] : uploaded) {
    if (has_rows && !is_filled) {
      store_.remove(file);
    } else {
      present.insert(file);
    }
  }
  for (const std::string& file : columns_files) {
    if (!present.contains(data_file_of(file))) store_.remove(file);
  }
  return files.own.empty() && !files.has_others;
}

bool Upserter::begin_reload(const NameTemplate::Input& input) {
  tables_.forget_owners();
  const std::string directory = tables_.own_directory(input, {});
  const std::string version = reload_version(*input.record);
  const std::string key = tables_.state_key(directory, "reload");
  // Without the object, a replayed `end` marker of the previous reload cannot publish a part of its files.
  store_.remove(key);
  reloads_.erase(directory);
  for (const std::string& file : staged_files(directory)) store_.remove(file);
  store_.put(key, version + '\n');
  return !tables_.files_of(directory, input.location).has_others;
}

void Upserter::end_reload(const NameTemplate::Input& input) {
  tables_.forget_owners();
  const std::string directory = tables_.own_directory(input, {});
  const std::string key = tables_.state_key(directory, "reload");
  const std::string first_line = reload_version(*input.record) + '\n';
  std::string state = store_.get(key).value_or("");
  if (first_line.size() == 1 || !state.starts_with(first_line)) return;
  if (state == first_line) {
    const TableDirectory::Files files = tables_.files_of(directory, input.location);
    if (!files.siblings.empty()) {
      throw FatalError("s3.cannot_upsert",
                       fmt::format("a full refresh cannot replace {}, which is from another topic or partition", files.siblings.front()),
                       {.hint = "move such files away, or choose a new directory"});
    }
    state += json_array_line(files.own);
    store_.put(key, state);
  }
  const std::size_t prefix = staging_directory().size();
  for (const std::string& file : staged_files(directory))
    store_.move(file, file.substr(prefix, file.size() - prefix - kStagedSuffix.size()));
  JsonDocument document;
  for (const JsonValue file : document.parse(std::string_view(state).substr(first_line.size()))) store_.remove(std::string(file.text()));
  context_.resolve_condition(kStaleRows, stale_rows_subject(directory, input.location.partition));
  store_.remove(key);
  reloads_.erase(directory);
}

}  // namespace sluice::s3
