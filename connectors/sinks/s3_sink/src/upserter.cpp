// SPDX-License-Identifier: Apache-2.0
#include "upserter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/file_reader.hpp"
#include "connectors/lib/parquet/row_filter.hpp"
#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr std::string_view kStagedSuffix = ".staged";  // a reader's pattern for Parquet files does not match it
constexpr std::size_t kRowsBetweenStopChecks = 1 << 16;

// Shorter keys come first, so that ascending numbers give files whose ranges do not overlap.
bool key_precedes(const std::string& a, const std::string& b) {
  return a.size() != b.size() ? a.size() < b.size() : a < b;
}

// A column that `path_template` holds is only in the path.
std::string_view value_in_path(std::string_view path, const std::string& name) {
  for (const std::string_view level : path_levels(path)) {
    if (level.starts_with(name + '=')) return level.substr(name.size() + 1);
  }
  return {};
}

std::string json_array_line(const std::vector<std::string>& texts) {
  std::string line = "[";
  for (const std::string& text : texts) append_json_string(text, line.size() > 1 ? line += ',' : line);
  return line + "]\n";
}

// The key of each row. New and earlier rows are both read from files, so equal values have the same text however a record wrote them.
std::vector<std::string> read_row_keys(std::string_view path, std::string_view body, const std::vector<std::string>& columns,
                                       Context& context) {
  parquet::FileReader reader([&](std::uint64_t offset, char* out, std::size_t size) { body.copy(out, size, offset); }, body.size(), 0, {});
  std::vector<std::string> keys;
  while (reader.load()) {
    for (; reader.has_row(); reader.advance()) {
      if (keys.size() % kRowsBetweenStopChecks == 0) context.throw_if_cancelled();
      std::string& key = keys.emplace_back();
      for (const std::string& column : columns) {
        std::string_view value = reader.field_json(column).value_or(std::string_view());
        if (value.empty()) value = value_in_path(path, column);
        // 7 and "7" are one key, because a column can become text.
        if (value.starts_with('"')) value = value.substr(1, value.size() - 2);
        key.append(value).push_back('\0');
      }
    }
  }
  return keys;
}

}  // namespace

std::string Upserter::staging_directory() const {
  return fmt::format("{}{}/reload/", settings_.state_directory(), key_segment(context_.connector_key()));
}

std::string Upserter::upload_key(const Scope& scope, const std::string& key) const {
  return scope.is_staged ? fmt::format("{}{}{}", staging_directory(), key, kStagedSuffix) : key;
}

std::vector<std::string> Upserter::staged_files(const std::string& directory) {
  std::vector<std::string> files = store_.list_table(staging_directory() + directory);
  std::erase_if(files, [](const std::string& file) { return !file.ends_with(kStagedSuffix); });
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
  const std::string version = reload_version(*input.record);
  scope_.is_staged = !version.empty() && version == open_reload(scope_.directory);
  scope_.key.clear();
  const TableSchema* table = schemas_.read(*input.record);
  if (table == nullptr) {
    throw RecordError("s3.no_key", "mode = \"upsert\" needs a description of the record's table, which names its key",
                      {.hint = R"(end the transforms with add_fields, and set "$headers.sluice.schema" = "key(id) struct<id: auto>")"});
  }
  for (const TableColumn& column : table->columns) {
    if (!column.key) continue;
    if (const JsonValue value = row[column.name]; row.kind() == JsonKind::kObject && (!value.exists() || value.is_null())) {
      throw RecordError("s3.no_key", fmt::format("the row has no value in its key field {:.200}", column.name),
                        {.hint = "choose another key at the source, or in the header sluice.schema"});
    }
    scope_.key.push_back(column.name);
  }
  return scope_;
}

void Upserter::keep_last_rows(const Scope& scope, std::span<const NewFile> files) {
  keys_.clear();
  if (scope.key.empty()) return;
  struct Occurrence {
    std::string key;
    RowOrigin origin;
    std::uint8_t* keep;
  };
  std::vector<std::vector<std::uint8_t>> keeps;
  std::vector<Occurrence> all;
  for (const NewFile& file : files) {
    std::vector<std::string> keys = read_row_keys(file.directory, *file.body, scope.key, context_);
    std::vector<std::uint8_t>& keep = keeps.emplace_back(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) all.push_back({std::move(keys[i]), (*file.rows)[i], &keep[i]});
  }
  std::ranges::sort(all, [](const Occurrence& a, const Occurrence& b) {
    return a.key == b.key ? a.origin.number > b.origin.number : key_precedes(a.key, b.key);
  });
  for (Occurrence& each : all) {
    if (!keys_.empty() && keys_.back() == each.key) continue;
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

bool Upserter::remove_rows(const Scope& scope, const std::string& file) {
  if (const auto known = ranges_.find(file); known != ranges_.end()) {
    const auto first = std::ranges::lower_bound(keys_, known->second.lowest, key_precedes);
    if (first == keys_.end() || key_precedes(known->second.highest, *first)) return true;
  }
  const std::optional<std::string> body = store_.read(file);
  if (!body) return false;
  std::vector<std::string> keys;
  try {
    keys = read_row_keys(file, *body, scope.key, context_);
  } catch (const CancelledError&) {
    throw;
  } catch (const std::runtime_error& error) {
    throw ConnectorError("s3.corrupt_file", fmt::format("cannot read {} to replace its rows: {}", file, error.what()),
                         {.hint = "restore the file, or delete it and read the source again"});
  }
  std::vector<std::uint8_t> keep;
  keep.reserve(keys.size());
  for (const std::string& key : keys) keep.push_back(std::ranges::binary_search(keys_, key, key_precedes) ? 0 : 1);
  const auto kept = std::ranges::count(keep, 1);
  if (kept == 0) {
    store_.remove(file);
    return false;
  }
  if (kept < std::ssize(keep)) {
    const std::string filtered = parquet::filter_rows(*body, keep, settings_.parquet);
    rewrite_ = store_.create_upload(file);
    store_.complete_upload(*rewrite_, filtered);
    rewrite_.reset();
  }
  const auto [lowest, highest] = std::ranges::minmax_element(keys, key_precedes);
  ranges_[file] = {*lowest, *highest};
  return true;
}

bool Upserter::remove_earlier_rows(const Scope& scope, const std::map<std::string, bool>& uploaded) {
  if (scope.key.empty()) return false;
  if (rewrite_) store_.abort_upload(*rewrite_);
  rewrite_.reset();
  if (std::exchange(ranges_scope_, scope) != scope) ranges_.clear();
  // The caller learns nothing about the table from a reload's files.
  TableDirectory::Files files = scope.is_staged ? TableDirectory::Files{.own = staged_files(scope.directory), .has_others = true}
                                                : tables_.files_of_job(scope.directory);
  std::erase_if(files.own, [&](const std::string& file) { return uploaded.contains(file) || !remove_rows(scope, file); });
  std::ranges::sort(files.own);
  std::erase_if(ranges_, [&](const auto& entry) { return !std::ranges::binary_search(files.own, entry.first); });
  // Readers need one file for the columns of an empty table.
  const bool has_rows = !files.own.empty() || std::ranges::any_of(uploaded, [](const auto& file) { return file.second; });
  for (const auto& [file, is_filled] : uploaded) {
    if (has_rows && !is_filled) store_.remove(file);
  }
  return files.own.empty() && !files.has_others;
}

bool Upserter::begin_reload(const NameTemplate::Input& input) {
  const std::string directory = tables_.own_directory(input, {});
  const std::string version = reload_version(*input.record);
  const std::string key = tables_.state_key(directory, "reload");
  // Without the object, a replayed `end` marker of the previous reload cannot publish a part of its files.
  store_.remove(key);
  reloads_.erase(directory);
  for (const std::string& file : staged_files(directory)) store_.remove(file);
  store_.put(key, version + '\n');
  return !tables_.files_of_job(directory).has_others;
}

void Upserter::end_reload(const NameTemplate::Input& input) {
  const std::string directory = tables_.own_directory(input, {});
  const std::string key = tables_.state_key(directory, "reload");
  const std::string first_line = reload_version(*input.record) + '\n';
  std::string state = store_.get(key).value_or("");
  if (first_line.size() == 1 || !state.starts_with(first_line)) return;
  if (state == first_line) {
    state += json_array_line(tables_.files_of_job(directory).own);
    store_.put(key, state);
  }
  const std::size_t prefix = staging_directory().size();
  for (const std::string& file : staged_files(directory))
    store_.move(file, file.substr(prefix, file.size() - prefix - kStagedSuffix.size()));
  JsonDocument document;
  for (const JsonValue file : document.parse(std::string_view(state).substr(first_line.size()))) store_.remove(std::string(file.text()));
  store_.remove(key);
  reloads_.erase(directory);
}

}  // namespace sluice::s3
